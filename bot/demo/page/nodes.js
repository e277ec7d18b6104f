// The simulated clusters, and the switches that break them.

import { element, keep } from "./dom.js";
import { language, say } from "./language.js";
import { doing, onChange, state } from "./sim.js";

const POWER = {
  on: () => say("on", "allumé"),
  slow: () => say("slow", "lent"),
  hang: () => say("hung", "figé"),
  freeze: () => say("frozen", "planté"),
  off: () => say("off", "éteint"),
};

function drawNodes() {
  const clusters = Object.entries(Object.groupBy(state.cluster?.nodes ?? [], (node) => node.cluster));
  document.getElementById("clusters").hidden = clusters.length === 0;
  const rows = clusters.flatMap(([name, nodes]) => [
    { key: name, what: [name, nodes, language()], draw: () => heading(name, nodes) },
    ...nodes.map((node) => ({ key: node.name, what: [node, language()], draw: () => row(node) })),
  ]);
  keep(document.getElementById("nodes"), rows);
}

function row(node) {
  const power = choice(say(`Power of ${node.name}`, `Alimentation de ${node.name}`), node.power, Object.entries(POWER).map(([word, label]) => [word, label()]));
  power.addEventListener("change", () => doing(`${node.name} ${power.value}`, "/sim/node", { node: node.name, power: power.value }));
  const links = Object.entries(node.links).map(([number, isUp]) => link(node.name, Number(number), isUp));
  return element("li", { className: `node ${node.power}` }, element("span", { textContent: node.name }), power, ...links);
}

function link(node, number, isUp) {
  const tick = element("input", { type: "checkbox", checked: isUp, ariaLabel: say(`Link ${number} of ${node}`, `Lien ${number} de ${node}`) });
  tick.dataset.action = `link ${number}`;
  tick.addEventListener("change", () => switchLink(node, number, tick.checked));
  return element("label", { title: tick.ariaLabel }, tick, `L${number}`);
}

const switchLink = (node, number, up) => doing(say(`link ${number} of ${node}`, `lien ${number} de ${node}`), "/sim/link", { node, link: number, up });

// A partition cuts all links of one node.
function heading(name, nodes) {
  const wired = nodes.filter((node) => Object.keys(node.links).length);
  const isAlone = (node) => Object.values(node.links).every((isUp) => !isUp);
  const whole = ["", say("no partition", "aucune partition")];
  const cuts = wired.map((node) => [node.name, say(`${node.name} isolated`, `${node.name} isolé`)]);
  const network = choice(say(`Network of ${name}`, `Réseau de ${name}`), wired.find(isAlone)?.name ?? "", [whole, ...cuts]);
  network.addEventListener("change", () => partition(wired, network.value));
  return element("li", { className: "cluster" }, element("h3", { textContent: name }), network);
}

async function partition(nodes, alone) {
  const cables = nodes.flatMap((node) => Object.entries(node.links).map(([number, isUp]) => [node.name, Number(number), isUp]));
  for (const [node, number, isUp] of cables) if (isUp === (node === alone)) await switchLink(node, number, !isUp);
}

function choice(ariaLabel, value, words) {
  const drawn = element("select", { ariaLabel }, ...words.map(([word, label]) => element("option", { value: word, textContent: label })));
  drawn.dataset.action = ariaLabel;
  drawn.value = value;
  return drawn;
}

document.getElementById("clusters").open = matchMedia("(min-width: 641px)").matches; // collapsed on small screens, which it would fill
onChange(drawNodes);
