// Block Kit as DOM nodes. Unknown types are shown by name, never silently dropped.

import { element } from "./dom.js";
import { control } from "./elements.js";
import { say } from "./language.js";
import { mrkdwn } from "./mrkdwn.js";
import { picture, pictureBlock } from "./picture.js";
import { rich } from "./rich.js";

// `context`: {place, names(id) → string, act(action_id, value), suggest(action_id, text), confirm(object) → whether it was confirmed}
export function blocks(list, context) {
  return (list ?? []).map((block) => {
    const draw = BLOCKS[block.type] ?? unknown;
    const drawn = draw(block, context);
    drawn.classList.add("block", block.type);
    return drawn;
  });
}

const text = (object, context) =>
  object.type === "plain_text" ? [document.createTextNode(object.text)] : mrkdwn(object.text, context.names);

const unknown = (block) => element("p", { textContent: `[${block.type}]` });

const BLOCKS = {
  header: (block, context) => element("h3", {}, ...text(block.text, context)),
  divider: () => element("hr"),
  markdown: (block, context) => element("div", {}, ...mrkdwn(block.text.replaceAll("**", "*"), context.names)),
  section,
  context: (block, context) => element("div", {}, ...block.elements.map((one) => (one.text ? element("span", {}, ...text(one, context)) : picture(one)))),
  actions: (block, context) => element("div", {}, ...block.elements.map((one) => control(one, block.block_id, context))),
  input,
  image: pictureBlock,
  alert: (block, context) => element("div", { role: "note", className: block.level ?? "" }, ...text(block.text, context)),
  rich_text: (block, context) => element("div", {}, ...block.elements.map((one) => rich(one, context))),
  table,
};

function section(block, context) {
  return element(
    "div",
    {},
    block.text && element("div", { className: "text" }, ...text(block.text, context)),
    block.fields && element("div", { className: "fields" }, ...block.fields.map((field) => element("div", {}, ...text(field, context)))),
    block.accessory && element("div", { className: "accessory" }, block.accessory.type === "image" ? picture(block.accessory) : control(block.accessory, block.block_id, context)),
  );
}

// Checkboxes and radio buttons have their own labels, so the group gets a legend.
function input(block, context) {
  const isGroup = ["checkboxes", "radio_buttons"].includes(block.element.type);
  const field = control(block.element, block.block_id, block.dispatch_action ? context : { ...context, act: undefined });
  if (field.matches("select")) field.ariaLabel = block.label.text; // or its options would be read as part of it
  return element(
    isGroup ? "fieldset" : "label",
    {},
    element(isGroup ? "legend" : "span", { textContent: block.label.text + (block.optional ? say(" (optional)", " (facultatif)") : "") }),
    field,
    block.hint && element("small", { textContent: block.hint.text }),
    element("small", { className: "error" }),
  );
}

function table(block, context) {
  const cell = (one, row, column) => {
    const inside = one.type === "rich_text" ? one.elements.map((part) => rich(part, context)) : [String(one.text ?? one.value)];
    const settings = block.column_settings?.[column];
    const className = [settings?.align, !settings?.is_wrapped && "unwrapped"].filter(Boolean).join(" ");
    return element(row === 0 ? "th" : "td", { className }, ...inside);
  };
  const rows = block.rows.map((row, number) => element("tr", {}, ...row.map((one, column) => cell(one, number, column))));
  return element("div", { tabIndex: 0, role: "group", ariaLabel: say("Table", "Tableau") }, element("table", {}, ...rows));
}
