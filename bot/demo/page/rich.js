// Block Kit's rich text.

import { element } from "./dom.js";
import { dated, link, mention } from "./mrkdwn.js";

export function rich(part, context) {
  const inside = () => part.elements.map((one) => inline(one, context));
  switch (part.type) {
    case "rich_text_preformatted":
      return element("pre", {}, ...inside());
    case "rich_text_quote":
      return element("blockquote", {}, ...inside());
    case "rich_text_list":
      return element(part.style === "ordered" ? "ol" : "ul", {}, ...part.elements.map((one) => element("li", {}, rich(one, context))));
    default:
      return element("span", { className: "rich" }, ...inside());
  }
}

function inline(one, context) {
  switch (one.type) {
    case "link":
      return link(one.url, one.text ?? one.url);
    case "user":
      return mention("@" + (context.names(one.user_id) ?? one.user_id));
    case "usergroup":
      return mention("@" + one.usergroup_id);
    case "channel":
      return mention("#" + (context.names(one.channel_id) ?? one.channel_id));
    case "emoji":
      return document.createTextNode(one.unicode ? String.fromCodePoint(...one.unicode.split("-").map((code) => parseInt(code, 16))) : `:${one.name}:`);
    case "date":
      return one.style?.bold ? element("b", {}, dated(one.timestamp, one.format)) : dated(one.timestamp, one.format);
    default:
      return styledText(one);
  }
}

function styledText({ text: words = "", style = {} }) {
  let node = document.createTextNode(words);
  for (const [name, tag] of [["code", "code"], ["bold", "strong"], ["italic", "em"], ["strike", "s"]]) {
    if (style[name]) node = element(tag, {}, node);
  }
  return node;
}
