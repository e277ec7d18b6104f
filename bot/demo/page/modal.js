// The user's topmost modal, and the confirmation dialog for dangerous buttons.

import { blocks } from "./blocks.js";
import { element } from "./dom.js";
import { say } from "./language.js";
import { mrkdwn } from "./mrkdwn.js";
import { ask, doing, here, names, onChange, refresh, state } from "./sim.js";
import { carryOver, values } from "./values.js";

const modal = document.getElementById("modal");

export function confirmed({ title, text, confirm, deny, style }) {
  const dialog = document.getElementById("confirm");
  const answer = (returnValue, label, className = "") => element("button", { value: returnValue, textContent: label, className });
  const buttons = element("form", { method: "dialog" }, answer("", deny.text), answer("yes", confirm.text, style ?? "primary"));
  dialog.replaceChildren(element("h2", { id: "confirm-title", textContent: title.text }), element("p", {}, ...mrkdwn(text.text, names)), buttons);
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => done(dialog.returnValue === "yes"), { once: true }));
}

function drawModal() {
  const view = state.views.filter((one) => one.type === "modal" && one.user === here.user).at(-1);
  const print = JSON.stringify(view ? { ...view, state: null } : null); // unsubmitted input lives only in the form
  if (modal.dataset.drawn === print) return;
  modal.dataset.drawn = print;
  if (!view) return modal.close();
  const form = formOf(view);
  if (modal.dataset.view === view.id) carryOver(modal, form);
  modal.dataset.view = view.id;
  modal.replaceChildren(form);
  if (!modal.open) modal.showModal();
}

function formOf(view) {
  const act = (action_id, value) => doing(say("Click", "Clic"), "/sim/click", { user: here.user, view_id: view.id, action_id, value });
  const suggest = (action_id, value) => ask("/sim/suggest", { user: here.user, view_id: view.id, action_id, value });
  const form = element(
    "form",
    { noValidate: true },
    element("h2", { id: "modal-title", textContent: view.title.text, tabIndex: -1, autofocus: true }), // focus the title, so that the content is read before the buttons
    element("div", { className: "body", tabIndex: 0 }, ...blocks(view.blocks, { place: view.id, names, act, suggest, confirm: confirmed })),
    element("p", { className: "error", role: "alert" }),
    element("footer", {}, closing(view), view.submit && element("button", { className: "primary", textContent: view.submit.text })),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    submit(form, view);
  });
  return form;
}

function closing(view) {
  const button = element("button", { type: "button", textContent: view.close?.text ?? say("Close", "Fermer") });
  button.addEventListener("click", () => doing(button.textContent, "/sim/close", { user: here.user, view_id: view.id }));
  return button;
}

async function submit(form, view) {
  if (form.ariaBusy) return;
  form.ariaBusy = true;
  const answer = await ask("/sim/submit", { user: here.user, view_id: view.id, values: values(form) }).catch((error) => ({ ack: { error: error.message } }));
  form.ariaBusy = null;
  const errors = answer.errors ?? {};
  for (const block of form.querySelectorAll(".block.input")) tell(block, errors[block.querySelector("[data-block]").dataset.block] ?? "");
  form.querySelector("p.error").textContent = answer.ack?.error ? `Slack: ${answer.ack.error}` : "";
  form.querySelector("[aria-invalid=true]")?.focus();
  await refresh();
}

function tell(block, wrong) {
  const field = block.querySelector("[data-block]");
  block.querySelector(".error").textContent = wrong;
  (field.matches(".ticks") ? field.querySelector("input") : field).ariaInvalid = Boolean(wrong);
}

// Escape clicks the form's close button, so that Slack and the bot are notified.
modal.addEventListener("cancel", (event) => {
  event.preventDefault();
  modal.querySelector("footer button").click();
});
onChange(drawModal);
