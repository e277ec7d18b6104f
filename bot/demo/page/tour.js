// A five-step tour for the first visit. Each step explains an action and can perform it.

import { send } from "./composer.js";
import { element } from "./dom.js";
import { say } from "./language.js";
import { become, doing, go, onChange } from "./sim.js";

const panel = document.getElementById("tour");
const [ASKS, APPROVES, OPS] = ["U0ALICE", "U0CAROL", "C0OPS"];
const press = (action) => [...document.querySelectorAll(`#messages [data-action="${action}"]`)].at(-1)?.click();

const STEPS = [
  {
    title: () => say("How is the cluster?", "Comment va le cluster ?"),
    text: () => say("The bot asks every node at once and says what the quorum would survive. One node of four is off.", "Le bot interroge tous les nœuds à la fois et dit à quoi le quorum survivrait. Un nœud sur quatre est éteint."),
    label: () => say("Ask for the status", "Demander l'état"),
    act: () => send("/pve-cluster status"),
  },
  {
    title: () => say("Ask for a change", "Demander un changement"),
    text: () => say("pve04 never comes back. Taking it out of the cluster is first a request: the card shows every command, and the votes before and after.", "pve04 ne reviendra pas. Le retirer du cluster est d'abord une demande : la carte montre chaque commande, et les voix avant et après."),
    label: () => say("Ask to remove pve04", "Demander le retrait de pve04"),
    act: () => send("/pve-cluster remove pve04"),
  },
  {
    title: () => say("Approve it yourself?", "L'approuver vous-même ?"),
    text: () => say("You are alice, who asked. Whatever her rights are, she is refused.", "Vous êtes alice, qui a demandé. Quels que soient ses droits, elle est refusée."),
    label: () => say("Try to approve", "Essayer d'approuver"),
    act: () => press("form/approve"),
  },
  {
    title: () => say("A second person approves", "Une deuxième personne approuve"),
    text: () => say("Become carol. The form has the very bytes that will run; type the node's name, say how you know that it is off, and approve.", "Devenez carol. Le formulaire contient exactement ce qui sera exécuté ; tapez le nom du nœud, dites comment vous savez qu'il est éteint, et approuvez."),
    label: () => say("Be carol, open the form", "Être carol, ouvrir le formulaire"),
    act: async () => {
      await become(APPROVES);
      press("form/approve");
    },
  },
  {
    title: () => say("Now break something", "Maintenant, cassez quelque chose"),
    text: () => say("Pull the plug of pve03 and ask again. All switches are under Nodes and Trouble; Wire shows what Slack and the bot say to each other.", "Débranchez pve03 et redemandez. Tous les interrupteurs sont sous Nœuds et Pannes ; Échanges montre ce que Slack et le bot se disent."),
    label: () => say("Switch pve03 off, ask again", "Éteindre pve03, redemander"),
    act: async () => {
      await doing("pve03 off", "/sim/node", { node: "pve03", power: "off" });
      await send("/pve-cluster status");
    },
  },
];

function drawTour() {
  const at = Number(localStorage.tour ?? 0);
  const step = STEPS[at];
  panel.hidden = !step;
  const print = step ? at + step.title() : "";
  if (panel.dataset.drawn === print) return;
  panel.dataset.drawn = print;
  if (step) panel.replaceChildren(element("h2", { textContent: step.title() }), element("p", { textContent: step.text() }), footer(step, at));
}

function footer(step, at) {
  const button = (textContent, act, className = "") => {
    const drawn = element("button", { type: "button", textContent, className });
    drawn.addEventListener("click", act);
    return drawn;
  };
  return element(
    "footer",
    {},
    button(step.label(), () => take(step, at), "primary"),
    button(say("End the tour", "Terminer la visite"), () => turnTo(STEPS.length)),
    element("small", { textContent: `${at + 1} / ${STEPS.length}` }),
  );
}

async function take(step, at) {
  panel.inert = true;
  if (at < 3) await become(ASKS);
  await go(OPS);
  await step.act();
  panel.inert = false;
  turnTo(at + 1);
}

function turnTo(step) {
  localStorage.tour = step;
  drawTour();
  document.getElementById("line").focus();
}

document.getElementById("again").addEventListener("click", () => turnTo(0));
onChange(drawTour);
