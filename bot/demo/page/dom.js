// DOM helpers. Text is only ever assigned to textContent, so input cannot become markup.

export const element = (name, properties = {}, ...children) => {
  const node = Object.assign(document.createElement(name), properties);
  node.append(...children.filter((child) => child !== null && child !== undefined && child !== false));
  return node;
};

// Render `rows` ({key, what, draw}) into `parent`. Nodes whose `what` is unchanged are kept, so open menus, the selection
// and the focus survive updates.
export function keep(parent, rows) {
  const keys = new Set(rows.map((row) => row.key));
  for (const old of [...parent.children]) if (!keys.has(old.dataset.key)) old.remove();
  const known = new Map([...parent.children].map((node) => [node.dataset.key, node]));
  rows.forEach((row, at) => {
    const node = current(known.get(row.key), row);
    if (parent.children[at] !== node) parent.insertBefore(node, parent.children[at] ?? null);
  });
}

function current(old, { key, what, draw }) {
  const print = JSON.stringify(what);
  if (old?.print === print) return old;
  const node = Object.assign(draw(), { print });
  node.dataset.key = key;
  if (old) exchange(old, node);
  return node;
}

// Restore focus to the same button, or at least to its message.
function exchange(old, node) {
  const focused = old.contains(document.activeElement) ? document.activeElement : null;
  old.replaceWith(node);
  if (!focused) return;
  const same = [...node.querySelectorAll("[data-action]")].find((one) => one.dataset.action === focused.dataset.action);
  node.tabIndex = -1;
  (same ?? node).focus({ preventScroll: true });
}
