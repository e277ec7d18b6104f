// The switches for the faults of one simulated guest. See bot/demo/guest_faults.py.

import { element, keep } from "./dom.js";
import { language, say } from "./language.js";
import { doing, onChange, state } from "./sim.js";

const chooser = document.getElementById("faulty-guest");
const FAULTS = {
  hung: () => say("Hung: ignores a shutdown", "Figé : ignore l'arrêt"),
  unstartable: () => say("Fails to start", "Ne démarre pas"),
  slow: () => say("Slow: changes wait until unticked", "Lent : les modifications attendent tant que la case est cochée"),
  down: () => say("Down: tick to kill its process", "Arrêté : cochez pour tuer son processus"),
  frozen: () => say("Left frozen by a backup", "Laissé gelé par une sauvegarde"),
  paused: () => say("Paused without a task", "En pause sans tâche"),
  edited: () => say("Edited outside the bot", "Modifié en dehors du bot"),
};

function drawGuests() {
  const guests = state.cluster?.guests ?? [];
  document.getElementById("guests").hidden = guests.length === 0;
  const option = ({ vmid, name, cluster }) => element("option", { value: vmid, textContent: `${vmid} ${name} (${cluster})` });
  keep(chooser, guests.map((guest) => ({ key: String(guest.vmid), what: guest.name, draw: () => option(guest) })));
  const guest = guests.find(({ vmid }) => vmid === Number(chooser.value));
  const rows = Object.entries(guest?.faults ?? {}).map(([name, isOn]) => ({ key: name, what: [guest.vmid, isOn, language()], draw: () => row(guest.vmid, name, isOn) }));
  keep(document.getElementById("guest-faults"), rows);
}

function row(vmid, name, isOn) {
  const tick = element("input", { type: "checkbox", checked: isOn });
  tick.dataset.action = name;
  tick.addEventListener("change", () => switchGuestFault(vmid, name, tick.checked));
  return element("li", {}, element("label", {}, tick, ` ${FAULTS[name]()}`));
}

export function switchGuestFault(vmid, name, on) {
  chooser.value = vmid; // shows the guest that a tour breaks
  return doing(`${vmid} ${name}`, "/sim/guest_fault", { vmid, name, on });
}

chooser.addEventListener("change", drawGuests);
onChange(drawGuests);
