// Fault injection switches. See bot/demo/slack/faults.py.

import { element, keep } from "./dom.js";
import { language, say } from "./language.js";
import { doing, onChange, state } from "./sim.js";

const LASTING = {
  lost_ack: () => say("The bot's ack gets lost", "L'accusé du bot se perd"),
  duplicate_delivery: () => say("Everything is delivered twice", "Tout est livré deux fois"),
  cut_before_answer: () => say("Slack does it, then hangs up", "Slack le fait, puis raccroche"),
  rate_limited: () => say("Slack says: too many calls", "Slack dit : trop d'appels"),
  silent_socket: () => say("The connection goes mute", "La connexion devient muette"),
  refuse_upgrade: () => say("Slack refuses connections", "Slack refuse les connexions"),
  web_api_down: () => say("Slack's Web API is down", "L'API Web de Slack est en panne"),
  slow: () => say("Slack answers 2 s late", "Slack répond 2 s en retard"),
};
const MOMENTARY = {
  bot_killed: () => say("Kill the bot, start it again", "Tuer le bot, le relancer"),
  cut_sockets: () => say("Cut the connection", "Couper la connexion"),
  disconnect_warning: () => say("Slack warns: reconnect soon", "Slack prévient : reconnexion"),
  disconnect_refresh_requested: () => say("Slack has the bot reconnect", "Slack fait reconnecter le bot"),
  disconnect_link_disabled: () => say("Slack switches the socket off", "Slack désactive la connexion"),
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
