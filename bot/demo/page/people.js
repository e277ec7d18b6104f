// The user selector and the current user's channel list.

import { element, keep } from "./dom.js";
import { say } from "./language.js";
import { HOME, become, go, here, names, onChange, places, state, withToken } from "./sim.js";

const BOT = "U0PVEBOT";
const $ = (id) => document.getElementById(id);
const read = new Map(); // channel → how many of its messages were on the screen

function drawPeople() {
  const people = state.users.filter((user) => !user.is_bot && user.name !== "slackbot");
  const label = (user) => user.name + (user.about ? ` (${say(user.about, ABOUT[user.about] ?? user.about)})` : "");
  const option = (user) => ({ key: user.id, what: label(user), draw: () => element("option", { value: user.id, textContent: label(user) }) });
  keep($("person"), people.map(option));
  $("person").value = here.user;
  const other = people.find((user) => user.id !== here.user);
  $("window").textContent = say(`Open a window as ${other?.name}\u00a0↗`, `Ouvrir une fenêtre pour ${other?.name}\u00a0↗`);
  $("window").href = withToken("/", { as: other?.id });
}

const ABOUT = {
  "reads French": "lit le français",
  "not in #ops": "hors de #ops",
  guest: "invité",
  "single-channel guest": "invité d'un seul canal",
  "another organisation": "autre organisation",
  deactivated: "désactivé",
};

function drawPlaces() {
  const row = (place) => ({ key: place.id, what: shown(place), draw: () => button(shown(place)) });
  keep($("channels"), [{ id: HOME }, ...places()].map(row));
  const isDirect = here.channel.startsWith("D");
  $("title").textContent = here.channel === HOME ? say("App Home", "Accueil de l'application") : isDirect ? "✉ pve-cluster-bot" : `# ${names(here.channel) ?? ""}`;
  $("composer").hidden = here.channel === HOME;
}

function shown({ id, name, is_im: isDirect, members = [] }) {
  const label = id === HOME ? say("App Home", "Accueil de l'application") : isDirect ? "✉ pve-cluster-bot" : `# ${name}`;
  const isEmpty = id !== HOME && !isDirect && !members.includes(BOT);
  return { id, label, isHere: id === here.channel, isNew: isUnread(id), note: isEmpty ? say("no bot", "sans bot") : "" };
}

function isUnread(id) {
  const count = state.messages.filter((one) => one.channel === id && (one.ephemeral_to ?? here.user) === here.user).length;
  const key = `${here.user} ${id}`;
  if (id === here.channel || !read.has(key)) read.set(key, count);
  return count > read.get(key);
}

function button({ id, label, isHere, isNew, note }) {
  const drawn = element("button", { type: "button", className: isNew ? "new" : "" }, label, note && element("small", { textContent: note }), isNew && element("small", { textContent: say("new", "nouveau") }));
  drawn.setAttribute("aria-current", isHere);
  drawn.dataset.action = id;
  drawn.addEventListener("click", () => go(id));
  return element("li", {}, drawn);
}

$("person").addEventListener("change", (event) => become(event.target.value));
onChange(drawPeople);
onChange(drawPlaces);
