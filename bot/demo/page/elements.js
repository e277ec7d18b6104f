// Block Kit's interactive elements. In a message or home each change is an action; in a modal values.js reads them.

import { element } from "./dom.js";
import { searchMenu } from "./search.js";
import { state } from "./sim.js";

export function control(one, blockId, context) {
  const drawn = (ELEMENTS[one.type] ?? unknown)(one, context, blockId);
  Object.assign(drawn.dataset, { block: blockId ?? "", action: one.action_id ?? "", type: one.type });
  if (one.focus_on_load) drawn.autofocus = true;
  return drawn;
}

const unknown = (one) => element("span", { textContent: `[${one.type}]` });
const choice = (option) => element("option", { value: option.value, textContent: option.text.text });
const group = ({ label, options }) => element("optgroup", { label: label.text }, ...options.map(choice));

async function chosen(one, context, value) {
  const isMeant = !one.confirm || (await context.confirm(one.confirm));
  if (isMeant) context.act?.(one.action_id, value);
  return isMeant;
}

// Slack accepts 75 characters, but a label "may truncate with ~30 characters" (@slack/types, Button.text).
const LABEL_MAX = 30;

function shortened(label) {
  const characters = [...label];
  return characters.length > LABEL_MAX ? `${characters.slice(0, LABEL_MAX - 1).join("")}…` : label;
}

function button(one, context) {
  const drawn = element("button", { type: "button", value: one.value ?? "", textContent: shortened(one.text.text), className: one.style ?? "", ariaLabel: one.accessibility_label ?? null });
  drawn.addEventListener("click", () => chosen(one, context, one.value));
  return drawn;
}

// A menu that reverts to its previous value if the user declines the confirmation.
function menu(one, context, options, initial) {
  const isMulti = one.type.startsWith("multi_");
  const empty = isMulti ? [] : [element("option", { value: "", textContent: one.placeholder?.text ?? (one.type === "overflow" ? "⋯" : "—") })];
  const drawn = element("select", { multiple: isMulti, ariaLabel: context.act ? (one.placeholder?.text ?? one.action_id) : null }, ...empty, ...options);
  const put = (values) => [...drawn.options].forEach((option) => (option.selected = values.includes(option.value)));
  put(initial.length || isMulti ? initial : [""]);
  let before = initial;
  drawn.addEventListener("change", async () => {
    const now = [...drawn.selectedOptions].map((option) => option.value);
    if (await chosen(one, context, isMulti ? now : now[0])) before = now;
    else put(before);
    if (one.type === "overflow") put([""]);
  });
  return drawn;
}

const several = (...found) => found.flat().filter(Boolean);

function staticMenu(one, context) {
  const options = one.option_groups?.map(group) ?? one.options.map(choice);
  return menu(one, context, options, several(one.initial_options, one.initial_option).map((option) => option.value));
}

const listed = (list, ...initial) => (one, context) => {
  const options = list().map(({ id, name }) => element("option", { value: id, textContent: name }));
  return menu(one, context, options, several(...initial.map((key) => one[key])));
};
const people = () => state.users.filter((user) => !user.deleted);
const channels = () => state.channels.filter((channel) => !channel.is_im && !channel.is_archived);

function ticks(kind) {
  return (one, context) => {
    const initial = new Set(several(one.initial_options, one.initial_option).map((option) => option.value));
    const row = (option) =>
      element("label", {}, element("input", { type: kind, name: one.action_id, value: option.value, checked: initial.has(option.value) }), ` ${option.text.text}`, option.description && element("small", { textContent: option.description.text }));
    const drawn = element("div", { className: "ticks" }, ...one.options.map(row));
    drawn.addEventListener("change", () => {
      const now = [...drawn.querySelectorAll("input:checked")].map((input) => input.value);
      chosen(one, context, kind === "radio" ? now[0] : now);
    });
    return drawn;
  };
}

const field = (type) => (one, context) => {
  const drawn = element(one.multiline ? "textarea" : "input", {
    ...(one.multiline ? {} : { type }),
    value: one.initial_value ?? one.initial_date ?? one.initial_time ?? "",
    placeholder: one.placeholder?.text ?? "",
    maxLength: one.max_length ?? 3000,
  });
  drawn.addEventListener("change", () => chosen(one, context, drawn.value));
  return drawn;
};

function moment(one, context) {
  const drawn = element("input", { type: "datetime-local" });
  const local = (seconds) => new Date((seconds - new Date(seconds * 1000).getTimezoneOffset() * 60) * 1000).toISOString().slice(0, 16);
  if (one.initial_date_time) drawn.value = local(one.initial_date_time);
  drawn.addEventListener("change", () => chosen(one, context, Date.parse(drawn.value) / 1000));
  return drawn;
}

const ELEMENTS = {
  button,
  static_select: staticMenu,
  multi_static_select: staticMenu,
  external_select: searchMenu,
  overflow: staticMenu,
  users_select: listed(people, "initial_user"),
  multi_users_select: listed(people, "initial_users"),
  channels_select: listed(channels, "initial_channel"),
  conversations_select: listed(channels, "initial_conversation"),
  checkboxes: ticks("checkbox"),
  radio_buttons: ticks("radio"),
  plain_text_input: field("text"),
  number_input: field("number"),
  email_text_input: field("email"),
  url_text_input: field("url"),
  datepicker: field("date"),
  timepicker: field("time"),
  datetimepicker: moment,
};
