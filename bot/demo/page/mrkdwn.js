// Slack's mrkdwn as DOM nodes.

import { element } from "./dom.js";
import { language } from "./language.js";

const INLINE = /```([\s\S]+?)```|`([^`\n]+)`|<([^<>\n]+)>|(?<![\w*])\*(?!\s)([^*\n]+?)\*(?!\w)|(?<![\w_])_(?!\s)([^_\n]+?)_(?!\w)|(?<![\w~])~(?!\s)([^~\n]+?)~(?!\w)/g;
const ENTITIES = { "&lt;": "<", "&gt;": ">", "&amp;": "&" };

export const unescaped = (text) => text.replace(/&(lt|gt|amp);/g, (entity) => ENTITIES[entity]);

// `names` maps a user or channel ID to its display name.
export function mrkdwn(text, names) {
  const out = [];
  let end = 0;
  for (const match of text.matchAll(INLINE)) {
    out.push(unescaped(text.slice(end, match.index)));
    out.push(styled(match, names));
    end = match.index + match[0].length;
  }
  return [...out, unescaped(text.slice(end))].filter((part) => part !== "");
}

function styled([, block, code, reference, bold, italic, struck], names) {
  if (block !== undefined) return element("pre", { textContent: unescaped(block.replace(/^\n/, "")) });
  if (code !== undefined) return element("code", { textContent: unescaped(code) });
  if (bold !== undefined) return element("strong", {}, ...mrkdwn(bold, names));
  if (italic !== undefined) return element("em", {}, ...mrkdwn(italic, names));
  if (struck !== undefined) return element("s", {}, ...mrkdwn(struck, names));
  return linked(reference, names);
}

function linked(reference, names) {
  const [target, label] = reference.split("|");
  if (/^[@#]/.test(target)) return mention(target[0] + (names(target.slice(1)) ?? target.slice(1)));
  if (target.startsWith("!date^")) return dated(...target.split("^").slice(1));
  if (target.startsWith("!")) return mention("@" + (label ?? target.slice(1)).replace(/^@/, ""));
  return link(unescaped(target), unescaped(label ?? target));
}

export const mention = (textContent) => element("span", { className: "mention", textContent });

export function link(href, textContent) {
  const safe = /^(https?|mailto):/.test(href);
  return safe ? element("a", { href, textContent, rel: "noreferrer", target: "_blank" }) : document.createTextNode(textContent);
}

export function dated(seconds, format) {
  const when = new Date(Number(seconds) * 1000);
  const time = when.toLocaleTimeString(language(), { hour: "2-digit", minute: "2-digit", second: format.includes("{time_secs") ? "2-digit" : undefined });
  return document.createTextNode(format.replace("{ago}", () => ago(when)).replace(/\{time[^}]*\}/, time).replace(/\{date[^}]*\}/, when.toLocaleDateString(language())));
}

function ago(when) {
  const minutes = Math.max(0, Math.round((Date.now() - when) / 60_000));
  const [count, unit] = minutes < 60 ? [minutes, "minute"] : minutes < 1440 ? [minutes / 60, "hour"] : [minutes / 1440, "day"];
  return new Intl.RelativeTimeFormat(language()).format(-Math.round(count), unit);
}
