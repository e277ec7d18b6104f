// Read a modal's inputs in the format of view.state.values, and restore them after re-rendering.

const ticked = (node) => [...node.querySelectorAll("input:checked")].map((input) => input.value);
const selected = (node) => [...node.selectedOptions].map((option) => option.value);
const options = (values) => values.map((value) => ({ value }));
const one = (values) => options(values.filter(Boolean))[0] ?? null;

const READ = {
  static_select: (node) => ({ selected_option: one(selected(node)) }),
  multi_static_select: (node) => ({ selected_options: options(selected(node)) }),
  radio_buttons: (node) => ({ selected_option: one(ticked(node)) }),
  checkboxes: (node) => ({ selected_options: options(ticked(node)) }),
  users_select: (node) => ({ selected_user: node.value || null }),
  multi_users_select: (node) => ({ selected_users: selected(node) }),
  channels_select: (node) => ({ selected_channel: node.value || null }),
  conversations_select: (node) => ({ selected_conversation: node.value || null }),
  datepicker: (node) => ({ selected_date: node.value || null }),
  timepicker: (node) => ({ selected_time: node.value || null }),
  datetimepicker: (node) => ({ selected_date_time: node.value ? Date.parse(node.value) / 1000 : null }),
};
const typed = (node) => ({ value: node.value || null });
const NOT_FILLED = ["button", "overflow", "external_select"];
const filled = (form) => [...form.querySelectorAll("[data-action]")].filter((node) => !NOT_FILLED.includes(node.dataset.type));

export function values(form) {
  const found = {};
  for (const node of filled(form)) {
    const { block, action, type } = node.dataset;
    (found[block] ??= {})[action] = { type, ...(READ[type] ?? typed)(node) };
  }
  return found;
}

// Slack keeps the values of inputs whose block_id and action_id are unchanged.
export function carryOver(old, form) {
  const before = new Map(filled(old).map((node) => [`${node.dataset.block} ${node.dataset.action}`, node]));
  for (const node of filled(form)) {
    const was = before.get(`${node.dataset.block} ${node.dataset.action}`);
    if (was?.dataset.type === node.dataset.type) put(was, node);
  }
}

function put(was, node) {
  if (node.matches("select")) return [...node.options].forEach((option) => (option.selected = selected(was).includes(option.value)));
  if (node.matches(".ticks")) return node.querySelectorAll("input").forEach((input) => (input.checked = ticked(was).includes(input.value)));
  return (node.value = was.value);
}
