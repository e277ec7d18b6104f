// Fault injection switches. See bot/demo/slack/faults.py.

import { element, keep } from "./dom.js";
import { language, say } from "./language.js";
import { doing, onChange, state } from "./sim.js";

const LASTING = {
  lost_ack: () => say("Lost acknowledgements", "Accusés de réception perdus"),
  duplicate_delivery: () => say("Duplicate deliveries", "Messages reçus en double"),
  cut_before_answer: () => say("Lost API responses", "Réponses de l'API perdues"),
  rate_limited: () => say("Rate limiting", "Limitation de débit"),
  silent_socket: () => say("Stalled connection", "Connexion figée"),
  refuse_upgrade: () => say("Slack refuses connections", "Slack refuse les connexions"),
  web_api_down: () => say("Slack's Web API is down", "L'API Web de Slack est en panne"),
  slow: () => say("Slow responses (2 s)", "Réponses lentes (2 s)"),
};
const MOMENTARY = {
  bot_killed: () => say("Kill and restart the bot", "Tuer et relancer le bot"),
  cut_sockets: () => say("Drop the connection", "Couper la connexion"),
  disconnect_warning: () => say("Send a disconnect warning", "Annoncer une déconnexion"),
  disconnect_refresh_requested: () => say("Request a reconnect", "Demander une reconnexion"),
  disconnect_link_disabled: () => say("Disable Socket Mode", "Désactiver le Socket Mode"),
};

function drawTrouble() {
  const known = Object.entries(state.faults ?? {});
  const row = ([name, isOn]) => ({ key: name, what: [isOn, language()], draw: () => element("li", {}, name in MOMENTARY ? moment(name) : lasting(name, isOn)) });
  keep(document.getElementById("faults"), known.map(row));
}

function lasting(name, isOn) {
  const label = LASTING[name]?.() ?? name;
  const tick = element("input", { type: "checkbox", checked: isOn });
  tick.dataset.action = name;
  tick.addEventListener("change", () => doing(label, "/sim/fault", { name, on: tick.checked }));
  return element("label", {}, tick, ` ${label}`);
}

function moment(name) {
  const button = element("button", { type: "button", textContent: MOMENTARY[name]() });
  button.dataset.action = name;
  button.addEventListener("click", () => doing(button.textContent, "/sim/fault", { name, on: true }));
  return button;
}

onChange(drawTrouble);
