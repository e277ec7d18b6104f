// The tour for the first visit, one about guest care, one about routine work, and two about a dead and a frozen node. Each step explains an action and can perform it.

import { send } from "./composer.js";
import { element } from "./dom.js";
import { switchGuestFault } from "./guests.js";
import { say } from "./language.js";
import { switchService } from "./services.js";
import { become, doing, go, onChange, state } from "./sim.js";

const panel = document.getElementById("tour");
const [ASKS, APPROVES, OPS, SPARE] = ["U0ALICE", "U0CAROL", "C0OPS", "C0NEW"];
const PENDING = "🟡"; // a card starts with the icon of its request's state
const UNDER_WAY = ["🔵", "🔄", "▶️"];
const APPROVE = '[data-action="approve"], [data-action="form/approve"]';
const REPAIR = "daemon start --node new02 --cluster pve-new";
const press = (selector) => [...document.getElementById("messages").querySelectorAll(selector)].at(-1)?.click();
const hasBmcs = () => state.cluster?.has_bmcs;
const proofOfPowerOff = () =>
  hasBmcs()
    ? say("The node's BMC confirms that it is powered off.", "Le BMC du nœud confirme qu'il est éteint.")
    : say("The node has no BMC, so the form also asks how you know that it is powered off.", "Le nœud n'a pas de BMC : le formulaire demande donc aussi comment vous savez qu'il est éteint.");

const buttons = (message) => (message.blocks ?? []).filter((block) => block.type === "actions").flatMap((block) => block.elements);
const posts = () => state.messages.filter((message) => message.channel === tour()[position()].channel && !message.ephemeral_to && !message.thread_ts);
const hasCard = (...icons) => posts().some((message) => icons.some((icon) => message.text.startsWith(icon)));

// A step's `waits` returns why it would fail now, if it would.
const untilRequested = () => !hasCard(PENDING) && say("No request is waiting for approval.", "Aucune demande n'attend d'approbation.");
function untilDone() {
  if (hasCard(...UNDER_WAY)) return say("Waiting for the request to finish…", "En attente de la fin de la demande…");
  return hasCard(PENDING) && say("Approve or deny the open request first.", "Approuvez ou refusez d'abord la demande en attente.");
}
// If HA restarted its guest after the request, the plan would change and the request would be superseded.
function untilRecovered() {
  const hasGuests = state.cluster?.nodes.find((node) => node.name === "new03").guests > 0;
  return untilDone() || (hasGuests && say("Waiting until HA has restarted its guest…", "En attente du redémarrage de l'invité par HA…"));
}
const untilConfirmed = () => (hasCard(PENDING) ? say("Confirm the card first.", "Confirmez d'abord la carte.") : untilDone());
function untilAlerted() {
  const isOffered = posts().flatMap(buttons).some((button) => button.value === REPAIR);
  return !isOffered && say("Waiting for the alert…", "En attente de l'alerte…");
}

const request = (title, text, label, line, waits) => ({ title, text, label, waits, act: () => send(`/pve-cluster ${line}`) });
const approval = (text, label = () => say("Review as carol", "Examiner en tant que carol")) => ({
  title: () => say("A second person approves", "Une deuxième personne approuve"),
  text,
  label,
  user: APPROVES,
  waits: untilRequested,
  act: () => press(APPROVE),
});
const oneTapApproval = (text) => approval(text, () => say("Approve as carol", "Approuver en tant que carol"));
const createSampleCluster = (hasBackupOnly = false) => doing("pve-new", "/sim/guests", { cluster: "pve-new", backup_only: hasBackupOnly });
const allowRoutine = () => doing("routine", "/sim/routine", {});

const EVERYDAY = [
  request(
    () => say("Start the day", "Commencer la journée"),
    () => say("One screen shows all your clusters, worst first. The bot can post it every morning.", "Un seul écran montre tous vos clusters, du plus touché au plus sain. Le bot peut le publier chaque matin."),
    () => say("Show the overview", "Afficher la vue d'ensemble"),
    "overview",
  ),
  request(
    () => say("Request a change", "Demander une modification"),
    () => say("Move a container. The bot chooses a node with room for it, and posts the plan with its risks.", "Déplacez un conteneur. Le bot choisit un nœud qui peut l'accueillir et publie le plan avec ses risques."),
    () => say("Migrate CT 202", "Migrer le CT 202"),
    "guest migrate 202",
  ),
  {
    title: () => say("Approve it yourself?", "L'approuver vous-même ?"),
    text: () => say("You are alice, the requester. Whatever your permissions, someone else must approve this request.", "Vous êtes alice, à l'origine de la demande. Quels que soient vos droits, une autre personne doit l'approuver."),
    label: () => say("Try to approve", "Essayer d'approuver"),
    waits: untilRequested,
    act: () => press(APPROVE),
  },
  oneTapApproval(() => say("carol sees the same card. Only the plan that she approves runs.", "carol voit la même carte. Seul le plan qu'elle approuve est exécuté.")),
  request(
    () => say("Who changed what?", "Qui a modifié quoi ?"),
    () => say("The audit log records who asked, who approved and what ran.", "Le journal d'audit indique qui a demandé, qui a approuvé et ce qui a été exécuté."),
    () => say("Show the history", "Afficher l'historique"),
    "history",
    untilDone,
  ),
];

const REPAIR_AND_PATCH = [
  {
    title: () => say("Now break something", "Provoquez une panne"),
    text: () => say("This replaces whatever #pve-new holds with a watched cluster, and stops an HA service on new02. Services and Nodes offer more faults.", "Le contenu de #pve-new est remplacé par un cluster surveillé, puis un service HA est arrêté sur new02. Services et Nœuds proposent d'autres pannes."),
    label: () => say("Stop pve-ha-lrm", "Arrêter pve-ha-lrm"),
    act: async () => {
      await createSampleCluster();
      await switchService("new02", "pve-ha-lrm", false);
    },
  },
  {
    title: () => say("The alert offers the repair", "L'alerte propose la réparation"),
    text: () => say("The alert names the stopped service, and its first button requests the repair.", "L'alerte nomme le service arrêté, et son premier bouton demande la réparation."),
    label: () => say("Press its button", "Cliquer sur son bouton"),
    waits: untilAlerted,
    act: () => hasCard(PENDING) || press(`[value="${REPAIR}"]`), // the visitor may have pressed it already
  },
  oneTapApproval(() => say("The bot starts the service and checks that it runs. The alert then ends by itself.", "Le bot démarre le service et vérifie qu'il fonctionne. L'alerte prend alors fin d'elle-même.")),
  request(
    () => say("Patch day", "Jour des mises à jour"),
    () => say("One request drains, updates and reboots each node in turn. Here it starts on approval. For a real night, add --at 02:00.", "Une seule demande vide, met à jour et redémarre chaque nœud tour à tour. Ici, tout commence dès l'approbation. Pour une vraie nuit, ajoutez --at 02:00."),
    () => say("Update all nodes", "Mettre à jour tous les nœuds"),
    "update --all --soak 5s",
    untilDone,
  ),
  approval(() => say("Check the order, the packages and the guest downtime, then type pve-new. The card follows each node, and a failure ends the rollout.", "Vérifiez l'ordre, les paquets et les interruptions des invités, puis saisissez pve-new. La carte suit chaque nœud, et un échec met fin au déploiement.")),
];

const power = (to) => doing(`new03 ${to}`, "/sim/node", { node: "new03", power: to });

const RETURN = [
  {
    title: () => say("The node is repaired", "Le nœud est réparé"),
    text: () => say("Once the recovery is done, one request returns new03 to service, resumes the database's replication and moves the guests back. Without --accept replication, the database would stay where it is, and new03 would keep its last writes.", "Une fois la récupération terminée, une seule demande remet new03 en service, reprend la réplication de la base et ramène les invités. Sans --accept replication, la base resterait où elle est, et new03 garderait ses dernières écritures."),
    label: () => say("Request the return", "Demander la remise en service"),
    waits: untilRecovered,
    act: async () => {
      if (!hasBmcs()) await power("on"); // otherwise the request boots the node
      await send("/pve-cluster return new03 --accept replication");
    },
  },
  approval(() => say("Replication overwrites the database's last writes on new03. Type pve-new, and state that they are saved or not needed.", "La réplication écrase les dernières écritures de la base sur new03. Saisissez pve-new et indiquez qu'elles sont sauvegardées ou inutiles.")),
  request(
    () => say("Back to normal", "Retour à la normale"),
    () => say("Once the request is done, the recovered guests run on new03 again, the database is replicated, and the alert ends.", "Une fois la demande terminée, les invités récupérés tournent de nouveau sur new03, la base est répliquée et l'alerte prend fin."),
    () => say("Check the result", "Vérifier le résultat"),
    "status",
    untilDone,
  ),
];

const creation = (hasBackupOnly) => ({
  title: () => say("A cluster with guests", "Un cluster avec des invités"),
  text: () => say("This rebuilds the three hosts of #pve-new as a watched cluster with HA, NFS and replication. It replaces whatever you built there.", "Les trois hôtes de #pve-new deviennent un cluster surveillé, avec HA, NFS et réplication. Ce que vous y avez construit est remplacé."),
  label: () => say("Create it and list the guests", "Le créer et lister les invités"),
  act: async () => {
    await createSampleCluster(hasBackupOnly);
    await send("/pve-cluster guests");
  },
});

const RESTORE = [
  request(
    () => say("Restore the file server", "Restaurer le serveur de fichiers"),
    () => say("CT 134 was given up, so its VMID is free. The result and the alert both have a button for its restore.", "Le CT 134 a été abandonné : son VMID est libre. Le résultat et l'alerte ont tous deux un bouton pour sa restauration."),
    () => say("Request the restore", "Demander la restauration"),
    "guest restore 134",
    untilRecovered,
  ),
  approval(() => say("Check the backup's age: everything written since is missing. The old disk stays on new03.", "Vérifiez l'âge de la sauvegarde : tout ce qui a été écrit depuis manquera. L'ancien disque reste sur new03.")),
  request(
    () => say("Start it", "Le démarrer"),
    () => say("A restored guest stays stopped until you start it. After that, every guest of new03 runs again.", "Un invité restauré reste arrêté jusqu'à ce que vous le démarriez. Tous les invités de new03 tourneront alors de nouveau."),
    () => say("Start CT 134", "Démarrer le CT 134"),
    "guest start 134",
    untilDone,
  ),
  {
    title: () => say("Confirm it yourself", "Confirmez vous-même"),
    text: () => say("A start needs no second person. The bot starts the container and checks that it runs.", "Un démarrage n'exige pas de deuxième personne. Le bot démarre le conteneur et vérifie qu'il fonctionne."),
    label: () => say("Review and confirm", "Examiner et confirmer"),
    waits: untilRequested,
    act: () => press(APPROVE),
  },
];

const RECOVERY = [
  creation(true),
  {
    title: () => say("A node loses power", "Un nœud perd son alimentation"),
    text: () => say("new03 runs an HA guest, two guests on NFS, a replicated database and a file server on a local disk. The alert arrives within seconds.", "new03 héberge un invité HA, deux invités sur NFS, une base de données répliquée et un serveur de fichiers sur disque local. L'alerte arrive en quelques secondes."),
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
    () => say("HA restarts its own guest. The bot moves the others to nodes that have their disks or replicas, and starts them. The file server has only a backup, so --abandon gives it up.", "HA redémarre son propre invité. Le bot déplace les autres vers des nœuds qui ont leurs disques ou leurs répliques, puis les démarre. Le serveur de fichiers n'a qu'une sauvegarde : --abandon l'abandonne."),
    () => say("Request recovery", "Demander la récupération"),
    "recover new03 --abandon 134",
  ),
  approval(() => `${say("Check the replica's age, then type new03 and approve.", "Vérifiez l'âge de la réplique, puis saisissez new03 et approuvez.")} ${proofOfPowerOff()}`),
  ...RESTORE,
  ...RETURN,
];

const FENCING = [
  creation(false),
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
    "recover new03 --fence",
  ),
  approval(() => say("Type new03 and approve. Nobody has to state that it is off, because the BMC confirms it.", "Saisissez new03 et approuvez. Personne n'a à attester qu'il est éteint, car le BMC le confirme.")),
  ...RETURN,
];

const ROUTINE = [
  {
    title: () => say("Routine changes", "Modifications courantes"),
    text: () => say("A policy can let an operator confirm routine changes alone, such as a live migration. This adds such a rule for alice, bob and carol.", "Une politique peut autoriser un opérateur à confirmer seul les modifications courantes, comme une migration à chaud. Ceci ajoute une telle règle pour alice, bob et carol."),
    label: () => say("Switch it on", "L'activer"),
    act: allowRoutine,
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
  request(
    () => say("Before an upgrade", "Avant une mise à jour"),
    () => say("A backup that pauses no guest and displaces no other is routine too, as are most snapshots. A rollback always needs a second person.", "Une sauvegarde qui ne suspend aucun invité et n'en évince aucune autre est aussi courante, comme la plupart des instantanés. Un retour à un instantané exige toujours une deuxième personne."),
    () => say("Back up VM 100", "Sauvegarder la VM 100"),
    "guest backup 100",
  ),
];

const GUEST_CARE = [
  request(
    () => say("Find any guest", "Trouver un invité"),
    () => say("The overview, the guest list and the Home tab have a menu that searches all your clusters. Try it with 200.", "La vue d'ensemble, la liste des invités et l'onglet Accueil ont un menu qui cherche dans tous vos clusters. Essayez avec 200."),
    () => say("Show the overview", "Afficher la vue d'ensemble"),
    "overview",
  ),
  {
    title: () => say("Before an upgrade", "Avant une mise à jour"),
    text: () => say("Take a snapshot of VM 200. This also adds a rule that lets alice, bob and carol confirm such routine changes alone.", "Prenez un instantané de la VM 200. Ceci ajoute aussi une règle qui permet à alice, bob et carol de confirmer seuls ces modifications courantes."),
    label: () => say("Take a snapshot", "Prendre un instantané"),
    act: async () => {
      await allowRoutine();
      await send("/pve-cluster guest snapshot 200");
    },
  },
  request(
    () => say("Back it up too", "Sauvegardez-la aussi"),
    () => say("A snapshot shares its guest's storage. A backup goes elsewhere, and its card shows the progress.", "Un instantané partage le stockage de son invité. Une sauvegarde part ailleurs, et sa carte en montre la progression."),
    () => say("Back up VM 200", "Sauvegarder la VM 200"),
    "guest backup 200",
    untilConfirmed,
  ),
  request(
    () => say("The guest at a glance", "L'invité en un coup d'œil"),
    () => say("Its details show its last good backup and its snapshots, with a button for each change.", "Ses détails montrent sa dernière sauvegarde valide et ses instantanés, avec un bouton pour chaque modification."),
    () => say("Show VM 200", "Afficher la VM 200"),
    "guests 200",
    untilConfirmed,
  ),
  {
    title: () => say("The VM hangs", "La VM se fige"),
    text: () => say("A hung VM ignores a clean reboot, so tick Force in the form. The Guests panel offers more faults.", "Une VM figée ignore un redémarrage normal : cochez donc Forcer dans le formulaire. Le panneau Invités propose d'autres pannes."),
    label: () => say("Hang it and press Reboot…", "La figer et cliquer sur Redémarrer…"),
    act: async () => {
      await switchGuestFault(200, "hung", true);
      press('[value*="guest reboot 200"]');
    },
  },
  approval(() => say("A reset loses unsaved data, so it is never routine. One approval is enough.", "Une réinitialisation fait perdre les données non enregistrées : elle n'est donc jamais courante. Une approbation suffit.")),
  {
    title: () => say("Undo the upgrade", "Annuler la mise à jour"),
    text: () => say("The form lists the VM's snapshots. The card then says which writes are lost, and how old the last backup is.", "Le formulaire liste les instantanés de la VM. La carte indique ensuite quelles écritures sont perdues, et l'âge de la dernière sauvegarde."),
    label: () => say("Press Roll back…", "Cliquer sur Retour arrière…"),
    waits: untilDone,
    act: () => press('[value*="guest rollback 200"]'),
  },
  approval(() => say("The bot stops the VM, rolls it back, starts it and checks that it runs.", "Le bot arrête la VM, la ramène à l'instantané, la démarre et vérifie qu'elle fonctionne.")),
];

const inChannel = (channel, steps) => steps.map((step) => ({ ...step, channel }));
const TOURS = {
  basics: [...inChannel(OPS, EVERYDAY), ...inChannel(SPARE, REPAIR_AND_PATCH)],
  care: inChannel(OPS, GUEST_CARE),
  routine: inChannel(OPS, ROUTINE),
  recovery: inChannel(SPARE, RECOVERY),
  fencing: inChannel(SPARE, FENCING),
};
const tour = () => TOURS[localStorage.tourName] ?? TOURS.basics;
const position = () => Number(localStorage.tour ?? 0);

function drawTour() {
  const at = position();
  const step = tour()[at];
  panel.hidden = !step;
  const obstacle = step?.waits?.() || "";
  const print = step ? at + step.text() + obstacle : "";
  if (panel.dataset.drawn === print) return;
  panel.dataset.drawn = print;
  if (!step) return;
  const text = element("p", {}, `${step.text()} `, element("em", { textContent: obstacle }));
  panel.replaceChildren(element("h2", { textContent: step.title() }), text, footer(step, at, Boolean(obstacle)));
}

function footer(step, at, isWaiting) {
  const button = (textContent, act, className = "") => {
    const drawn = element("button", { type: "button", textContent, className });
    drawn.addEventListener("click", act);
    return drawn;
  };
  return element(
    "footer",
    {},
    Object.assign(button(step.label(), () => take(step, at), "primary"), { disabled: isWaiting }),
    isWaiting && button(say("Skip", "Passer"), () => turnTo(at + 1)),
    ...(step === TOURS.basics[0] ? [button(say("Or recover a dead node", "Ou récupérer un nœud en panne"), () => begin("recovery"))] : []),
    button(say("End the tour", "Terminer la visite"), () => turnTo(tour().length)),
    element("small", { textContent: `${at + 1} / ${tour().length}` }),
  );
}

async function take(step, at) {
  panel.inert = true;
  await become(step.user ?? ASKS);
  await go(step.channel);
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
document.getElementById("care").addEventListener("click", () => begin("care"));
document.getElementById("routine").addEventListener("click", () => begin("routine"));
document.getElementById("recovery").addEventListener("click", () => begin("recovery"));
document.getElementById("fencing").addEventListener("click", () => begin("fencing"));
onChange(() => (document.getElementById("fencing").hidden = !hasBmcs()));
onChange(drawTour);
