// A menu with an external data source: each change of its text asks the bot for the options.

import { element } from "./dom.js";
import { say } from "./language.js";

const menus = new Map(); // by place and block ID, so that an open menu survives an update of its view

export function searchMenu(one, context, blockId) {
  const key = `${context.place} ${blockId} ${one.action_id}`;
  if (!menus.has(key)) menus.set(key, build(one, context));
  const menu = menus.get(key);
  const focused = document.activeElement;
  if (menu.contains(focused)) queueMicrotask(() => focused.focus()); // moving a node takes its focus away
  return menu;
}

function build(one, context) {
  const label = one.placeholder?.text ?? one.action_id;
  const input = element("input", { type: "search", placeholder: label, ariaLabel: label, autocomplete: "off" });
  const results = element("div", { className: "results" });
  const menu = element("div", { className: "search" }, input, results);
  let latest = 0;

  function result(option) {
    const button = element("button", { type: "button", textContent: option.text.text });
    button.addEventListener("click", () => {
      latest += 1;
      input.value = "";
      results.replaceChildren();
      context.act(one.action_id, option);
    });
    return button;
  }

  async function search() {
    const mine = ++latest;
    if (input.value.length < (one.min_query_length ?? 3)) return results.replaceChildren();
    const { options = [] } = await context.suggest(one.action_id, input.value).catch(() => ({}));
    if (mine !== latest) return;
    results.replaceChildren(...(options.length ? options.map(result) : [element("small", { textContent: say("No results", "Aucun résultat") })]));
    results.scrollIntoView({ block: "nearest" });
  }

  input.addEventListener("click", search);
  input.addEventListener("input", search);
  return menu;
}
