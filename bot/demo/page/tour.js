// The tour for the first visit, one about routine work, and two about a dead and a frozen node. Each step explains an action and can perform it.

import { send } from "./composer.js";
import { element } from "./dom.js";
import { say } from "./language.js";
import { become, doing, go, onChange, state } from "./sim.js";

const panel = document.getElementById("tour");
const [ASKS, APPROVES, OPS, SPARE] = ["U0ALICE", "U0CAROL", "C0OPS", "C0NEW"];
const press = (action) => [...document.querySelectorAll(`#messages [data-action="${action}"]`)].at(-1)?.click();
const hasBmcs = () => state.cluster?.has_bmcs;
const proofOfPowerOff = () =>
  hasBmcs()
    ? say("The node's BMC confirms that it is powered off.", "Le BMC du nœud confirme qu'il est éteint.")
    : say("The node has no BMC, so the form also asks how you know that it is powered off.", "Le nœud n'a pas de BMC : le formulaire demande donc aussi comment vous savez qu'il est éteint.");

const BASICS = [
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
    text: () => `${say("As carol, review the plan, type pve04 and approve.", "En tant que carol, relisez le plan, saisissez pve04 et approuvez.")} ${proofOfPowerOff()}`,
    label: () => say("Review as carol", "Examiner en tant que carol"),
    user: APPROVES,
    act: () => press("form/approve"),
  },
  {
    title: () => say("Now break something", "Provoquez une panne"),
    text: () => say("Once pve04 is removed, power off pve03 and check the status again. Nodes and Faults simulate more failures. Traffic shows the messages between Slack and the bot.", "Une fois pve04 retiré, éteignez pve03 et revérifiez l'état. Nœuds et Pannes simulent d'autres incidents. Trafic montre les messages entre Slack et le bot."),
    label: () => say("Power off pve03", "Éteindre pve03"),
    act: async () => {
      await doing("pve03 off", "/sim/node", { node: "pve03", power: "off" });
      await send("/pve-cluster status");
    },
  },
  {
    title: () => say("Patch day", "Jour des mises à jour"),
    text: () => say("An offline node cannot be updated. Power pve03 back on and see which packages are pending.", "Un nœud hors ligne ne peut pas être mis à jour. Rallumez pve03 et consultez les paquets en attente."),
    label: () => say("Power on and list updates", "Rallumer et lister les mises à jour"),
    act: async () => {
      await doing("pve03 on", "/sim/node", { node: "pve03", power: "on" });
      await send("/pve-cluster updates");
    },
  },
  {
    title: () => say("One request for all nodes", "Une demande pour tous les nœuds"),
    text: () => say("Each node in turn is drained, updated, rebooted and watched for a while before the next. This starts on approval and watches for 5 seconds. For a real night, add --at 02:00.", "Chaque nœud est tour à tour vidé, mis à jour, redémarré puis observé avant de passer au suivant. Ici, tout commence dès l'approbation, avec 5 secondes d'observation. Pour une vraie nuit, ajoutez --at 02:00."),
    label: () => say("Request update of all nodes", "Demander la mise à jour de tous les nœuds"),
    act: () => send("/pve-cluster update --all --soak 5s"),
  },
  {
    title: () => say("Approve once", "Approuver une seule fois"),
    text: () => say("Check the order, the packages and the guest downtime, then type pve-prod. The card follows each node, and the report arrives in its thread. A failure or Stop ends the rollout, and the bot offers one request for the rest.", "Vérifiez l'ordre, les paquets et les interruptions des invités, puis saisissez pve-prod. La carte suit chaque nœud et le rapport arrive dans son fil. Un échec ou Arrêter met fin au déploiement, et le bot propose une demande pour le reste."),
    label: () => say("Review as carol", "Examiner en tant que carol"),
    user: APPROVES,
    act: () => press("form/approve"),
  },
];

const request = (title, text, label, line) => ({ title, text, label, act: () => send(`/pve-cluster ${line}`) });
const approval = (text) => ({
  title: () => say("A second person approves", "Une deuxième personne approuve"),
  text,
  label: () => say("Review as carol", "Examiner en tant que carol"),
  user: APPROVES,
  act: () => press("form/approve"),
});
const power = (to) => doing(`new03 ${to}`, "/sim/node", { node: "new03", power: to });

const RETURN = [
  {
    title: () => say("The node is repaired", "Le nœud est réparé"),
    text: () => say("Once the recovery is done, one request returns new03 to service, resumes the database's replication and moves the guests back. The alert stays open until then, and has a button for this.", "Une fois la récupération terminée, une seule demande remet new03 en service, reprend la réplication de la base et ramène les invités. L'alerte reste ouverte jusque-là et a un bouton pour cela."),
    label: () => say("Request the return", "Demander la remise en service"),
    act: async () => {
      if (!hasBmcs()) await power("on"); // otherwise the request boots the node
      await send("/pve-cluster return new03");
    },
  },
  approval(() => say("Replication overwrites the database's last writes on new03. Type pve-new, and state that they are saved or not needed.", "La réplication écrase les dernières écritures de la base sur new03. Saisissez pve-new et indiquez qu'elles sont sauvegardées ou inutiles.")),
  request(
    () => say("Back to normal", "Retour à la normale"),
    () => say("Once the request is done, the guests run on new03 again, the database is replicated, and the alert ends.", "Une fois la demande terminée, les invités tournent de nouveau sur new03, la base est répliquée et l'alerte prend fin."),
    () => say("Check the result", "Vérifier le résultat"),
    "status",
  ),
];

const RECOVERY = [
  {
    title: () => say("A cluster with guests", "Un cluster avec des invités"),
    text: () => say("This rebuilds the three hosts of #pve-new as a watched cluster with HA, NFS and replication. It replaces whatever you built there.", "Les trois hôtes de #pve-new deviennent un cluster surveillé, avec HA, NFS et réplication. Ce que vous y avez construit est remplacé."),
    label: () => say("Create it and list the guests", "Le créer et lister les invités"),
    act: async () => {
      await doing("pve-new", "/sim/guests", { cluster: "pve-new" });
      await send("/pve-cluster guests");
    },
  },
  {
    title: () => say("A node loses power", "Un nœud perd son alimentation"),
    text: () => say("new03 runs an HA guest, two guests on NFS and a replicated database. The alert arrives within seconds.", "new03 héberge un invité HA, deux invités sur NFS et une base de données répliquée. L'alerte arrive en quelques secondes."),
    label: () => say("Power off new03", "Éteindre new03"),
    act: () => power("off"),
  },
  request(
    () => say("What does it cost?", "Quelles conséquences ?"),
    () => say("Each guest gets a verdict, with the age of its surviving data. The alert has a button for this.", "Chaque invité reçoit un verdict, avec l'âge des données restantes. L'alerte a un bouton pour cela."),
    () => say("Show the impact", "Afficher l'impact"),
    "impact new03",
  ),
  request(
    () => say("Recover the guests", "Récupérer les invités"),
    () => say("HA restarts its own guest. The bot moves the others to nodes that have their disks or replicas, and starts them.", "HA redémarre son propre invité. Le bot déplace les autres vers des nœuds qui ont leurs disques ou leurs répliques, puis les démarre."),
    () => say("Request recovery", "Demander la récupération"),
    "recover new03 --disable-replication",
  ),
  approval(() => `${say("Check the replica's age, then type new03 and approve.", "Vérifiez l'âge de la réplique, puis saisissez new03 et approuvez.")} ${proofOfPowerOff()}`),
  ...RETURN,
];

const FENCING = [
  RECOVERY[0],
  {
    title: () => say("A node freezes", "Un nœud plante"),
    text: () => say("A memory error stops new03. To the other nodes, it looks like a power loss. The alert arrives within seconds.", "Une erreur mémoire bloque new03. Pour les autres nœuds, cela ressemble à une coupure de courant. L'alerte arrive en quelques secondes."),
    label: () => say("Freeze new03", "Faire planter new03"),
    act: () => power("freeze"),
  },
  request(
    () => say("Off or frozen?", "Éteint ou planté ?"),
    () => say("The bot asks the node's BMC for its power state and hardware faults.", "Le bot demande au BMC du nœud l'état de son alimentation et ses pannes matérielles."),
    () => say("Show the status", "Afficher l'état"),
    "status",
  ),
  request(
    () => say("Fence it and recover the guests", "L'isoler et récupérer les invités"),
    () => say("A node that is on may still write to shared storage. The bot cuts its power, verifies that, and only then moves the guests.", "Un nœud allumé peut encore écrire sur le stockage partagé. Le bot coupe son alimentation, le vérifie, puis déplace les invités."),
    () => say("Request fencing and recovery", "Demander l'isolement et la récupération"),
    "recover new03 --fence --disable-replication",
  ),
  approval(() => say("Type new03 and approve. Nobody has to state that it is off, because the BMC confirms it.", "Saisissez new03 et approuvez. Personne n'a à attester qu'il est éteint, car le BMC le confirme.")),
  ...RETURN,
];

const ROUTINE = [
  {
    title: () => say("Routine changes", "Modifications courantes"),
    text: () => say("A policy can let an operator confirm routine changes alone, such as a live migration. This adds such a rule for alice, bob and carol.", "Une politique peut autoriser un opérateur à confirmer seul les modifications courantes, comme une migration à chaud. Ceci ajoute une telle règle pour alice, bob et carol."),
    label: () => say("Switch it on", "L'activer"),
    act: () => doing("routine", "/sim/routine", {}),
  },
  request(
    () => say("One line and one tap", "Une ligne et un clic"),
    () => say("VM 100 keeps running while it migrates, so you confirm the card yourself. The checks and the audit log still apply.", "La VM 100 continue de tourner pendant sa migration : vous confirmez donc la carte vous-même. Les vérifications et le journal d'audit s'appliquent toujours."),
    () => say("Migrate VM 100", "Migrer la VM 100"),
    "guest migrate 100",
  ),
  request(
    () => say("The plan decides", "Le plan décide"),
    () => say("Confirm the card, then try a container. It restarts when it migrates, so the same command needs a second person.", "Confirmez la carte, puis essayez avec un conteneur. Il redémarre lors de sa migration : la même commande exige donc une deuxième personne."),
    () => say("Migrate CT 102", "Migrer le CT 102"),
    "guest migrate 102",
  ),
];

const TOURS = { routine: { steps: ROUTINE, channel: OPS }, basics: { steps: BASICS, channel: OPS }, recovery: { steps: RECOVERY, channel: SPARE }, fencing: { steps: FENCING, channel: SPARE } };
const tour = () => TOURS[localStorage.tourName] ?? TOURS.basics;

function drawTour() {
  const at = Number(localStorage.tour ?? 0);
  const step = tour().steps[at];
  panel.hidden = !step;
  const print = step ? at + step.text() : "";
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
    ...(step === BASICS[0] ? [button(say("Or recover a dead node", "Ou récupérer un nœud en panne"), () => begin("recovery"))] : []),
    button(say("End the tour", "Terminer la visite"), () => turnTo(tour().steps.length)),
    element("small", { textContent: `${at + 1} / ${tour().steps.length}` }),
  );
}

async function take(step, at) {
  panel.inert = true;
  await become(step.user ?? ASKS);
  await go(tour().channel);
  await step.act();
  panel.inert = false;
  turnTo(at + 1);
}

function turnTo(step) {
  localStorage.tour = step;
  drawTour();
  document.getElementById("line").focus();
}

function begin(name) {
  localStorage.tourName = name;
  turnTo(0);
}

document.getElementById("again").addEventListener("click", () => begin("basics"));
document.getElementById("routine").addEventListener("click", () => begin("routine"));
document.getElementById("recovery").addEventListener("click", () => begin("recovery"));
document.getElementById("fencing").addEventListener("click", () => begin("fencing"));
onChange(() => (document.getElementById("fencing").hidden = !hasBmcs()));
onChange(drawTour);
