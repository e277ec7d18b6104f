// A tour for the first visit. Each step explains an action and can perform it.

import { send } from "./composer.js";
import { element } from "./dom.js";
import { say } from "./language.js";
import { become, doing, go, onChange } from "./sim.js";

const panel = document.getElementById("tour");
const [ASKS, APPROVES, OPS] = ["U0ALICE", "U0CAROL", "C0OPS"];
const press = (action) => [...document.querySelectorAll(`#messages [data-action="${action}"]`)].at(-1)?.click();

const STEPS = [
  {
    title: () => say("Check the cluster", "Vérifier le cluster"),
    text: () => say("The bot queries all nodes and reports how many more failures the cluster tolerates. One of the four nodes is offline.", "Le bot interroge tous les nœuds et indique combien de pannes le cluster tolère encore. Un des quatre nœuds est hors ligne."),
    label: () => say("Show the status", "Afficher l'état"),
    act: () => send("/pve-cluster status"),
  },
  {
    title: () => say("Request a change", "Demander une modification"),
    text: () => say("pve04 is dead, and removing it needs approval. The card shows the risks, the effect on quorum and the main commands. The scripts are under Full plan.", "pve04 est hors service et son retrait doit être approuvé. La carte montre les risques, l'effet sur le quorum et les commandes principales. Les scripts sont dans Plan complet."),
    label: () => say("Request removal of pve04", "Demander le retrait de pve04"),
    act: () => send("/pve-cluster remove pve04"),
  },
  {
    title: () => say("Approve it yourself?", "L'approuver vous-même ?"),
    text: () => say("You are alice, the requester. Whatever your permissions, someone else must approve this request.", "Vous êtes alice, à l'origine de la demande. Quels que soient vos droits, une autre personne doit l'approuver."),
    label: () => say("Try to approve", "Essayer d'approuver"),
    act: () => press("form/approve"),
  },
  {
    title: () => say("A second person approves", "Une deuxième personne approuve"),
    text: () => say("Switch to carol and review the plan. Type the node's name, state how you know it is powered off, and approve.", "Passez sur le compte de carol et relisez le plan. Saisissez le nom du nœud, indiquez comment vous savez qu'il est éteint, puis approuvez."),
    label: () => say("Review as carol", "Examiner en tant que carol"),
    user: APPROVES,
    act: () => press("form/approve"),
  },
  {
    title: () => say("Now break something", "Provoquez une panne"),
    text: () => say("Power off pve03 and check the status again. Nodes and Faults simulate more failures. Traffic shows the messages between Slack and the bot.", "Éteignez pve03 et revérifiez l'état. Nœuds et Pannes simulent d'autres incidents. Trafic montre les messages entre Slack et le bot."),
    label: () => say("Power off pve03", "Éteindre pve03"),
    act: async () => {
      await doing("pve03 off", "/sim/node", { node: "pve03", power: "off" });
      await send("/pve-cluster status");
    },
  },
  {
    title: () => say("Patch day", "Jour des mises à jour"),
    text: () => say("Updating a node needs every member online. Power pve03 back on and see which packages are pending.", "Pour mettre un nœud à jour, tous les membres doivent être en ligne. Rallumez pve03 et consultez les paquets en attente."),
    label: () => say("Power on and list updates", "Rallumer et lister les mises à jour"),
    act: async () => {
      await doing("pve03 on", "/sim/node", { node: "pve03", power: "on" });
      await send("/pve-cluster updates");
    },
  },
  {
    title: () => say("Update one node", "Mettre un nœud à jour"),
    text: () => say("One request drains pve01, installs the approved versions, reboots it and brings its guests back.", "Une seule demande vide pve01, installe les versions approuvées, le redémarre et rapatrie ses invités."),
    label: () => say("Request update of pve01", "Demander la mise à jour de pve01"),
    act: () => send("/pve-cluster update pve01"),
  },
  {
    title: () => say("Approve and follow the run", "Approuver et suivre l'exécution"),
    text: () => say("The card shows each phase, and the result has a button for the next node. Try Stop on that one: the bot lists what is left and offers to finish or undo it.", "La carte montre chaque phase et le résultat propose le nœud suivant. Essayez alors Arrêter : le bot indique ce qui reste et propose de terminer ou d'annuler."),
    label: () => say("Review as carol", "Examiner en tant que carol"),
    user: APPROVES,
    act: () => press("form/approve"),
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
  await become(step.user ?? ASKS);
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
