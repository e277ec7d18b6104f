// The traffic log, newest first. It is fetched only while visible.

import { element, keep } from "./dom.js";
import { language, say } from "./language.js";
import { ask, onChange } from "./sim.js";

const panel = document.getElementById("wire");
const MOST = 200;
let seen = [];

async function drawWire() {
  if (!panel.open) return;
  const { wire } = await ask(`/sim/wire?since=${seen[0]?.number ?? 0}`);
  const fresh = wire.filter((one) => one.number > (seen[0]?.number ?? 0));
  seen = [...fresh.reverse(), ...seen].slice(0, MOST);
  const row = (one) => ({ key: String(one.number), what: language(), draw: () => entry(one) });
  keep(document.getElementById("sent"), seen.map(row));
}

function entry({ at, to, what, body, answer, ms }) {
  const when = new Date(at * 1000).toLocaleTimeString(language(), { hourCycle: "h23" });
  const way = to === "bot" ? say("→ bot", "→ bot") : say("→ Slack", "→ Slack");
  const json = (value) => element("pre", { textContent: JSON.stringify(value, null, 1) });
  const head = element("summary", {}, element("span", { textContent: way }), element("code", { textContent: what }), element("small", { textContent: ms ? `${when} · ${ms} ms` : when }));
  return element("li", {}, element("details", { className: to }, head, json(body), element("h3", { textContent: say("Response", "Réponse") }), json(answer)));
}

panel.addEventListener("toggle", drawWire);
onChange(drawWire);
