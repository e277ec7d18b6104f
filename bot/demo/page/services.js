// The switches that stop and start the services of one simulated node.

import { element, keep } from "./dom.js";
import { doing, onChange, state } from "./sim.js";

const chooser = document.getElementById("service-node");

function drawServices() {
  const nodes = (state.cluster?.nodes ?? []).filter((node) => node.services);
  document.getElementById("services").hidden = nodes.length === 0;
  keep(chooser, nodes.map(({ name }) => ({ key: name, what: name, draw: () => element("option", { textContent: name }) })));
  const node = nodes.find(({ name }) => name === chooser.value);
  const rows = Object.entries(node?.services ?? {}).map(([name, runs]) => ({ key: name, what: [node.name, runs], draw: () => row(node.name, name, runs) }));
  keep(document.getElementById("service-switches"), rows);
}

function row(node, name, runs) {
  const tick = element("input", { type: "checkbox", checked: runs });
  tick.dataset.action = name;
  tick.addEventListener("change", () => switchService(node, name, tick.checked));
  return element("li", {}, element("label", {}, tick, ` ${name}`));
}

export const switchService = (node, name, runs) => doing(`${node} ${name}`, "/sim/service", { node, name, runs });

chooser.addEventListener("change", drawServices);
onChange(drawServices);
