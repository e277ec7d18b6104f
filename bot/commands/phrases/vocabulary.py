"""The English, French and shell words for each concept that the rules use.

Words are lowercase, singular and without accents. `_` joins the words of an expression, which hides the meanings of
its parts. A final `*` matches any ending. A word may stand for several concepts.
"""

from collections.abc import Mapping

# What to do. Only an obvious typo of these words counts.
VERBS: Mapping[str, str] = {
    "restart": "restart* reboot* bounce kick cycle power_cycle recycle redemarr* relanc* reamorc*",
    "start": "wake_on_lan start boot boot_up bring_up spin_up fire_up power_on power_up poweron turn_on switch_on wake launch "
    "demarrer demarre demarrez demarrage allum* rallum* lancer lance",
    "stop": "stop shutdown shut shut_down shutting_down halt poweroff power_off power_down turn_off switch_off kill "
    "shutting take_down bring_down arreter arrete arretez arret eteindre eteins eteignez couper coupe stopper stoppe tuer tuez "
    "tue_la tue_le",
    "migrate": "migrat* live_migrate move moving moved relocate send migrer migre migrez deplac* bouge* bascul* transfer*",
    "drain": "out_of_service hors_service drain* evacu* empty vacate migrateall clear_out vider vide videz liberer",
    "update": "update updated updating upgrade upgraded upgrading patch patched patching patcher patche dist_upgrade "
    "full_upgrade pveupgrade mettre_a_jour mets_a_jour met_a_jour mettez_a_jour mis_a_jour upgrader updater",
    "install": "install apply setup set_up deploy configure installer installe appliqu* configurer",
    "refresh": "refresh apt_update apt_get_update pveupdate rafraich* actualis* updatecerts",
    "reload": "reload recharg*",
    "renew": "renew* regenerat* reissue rotate renouvel* regener*",
    "unlock": "clear_lock clear_the_lock clear_the_backup_lock unlock* unstick deverrouill* debloqu*",
    "remove": "remove removed delete deleted destroy drop delnode decommission* decom retire evict kick_out rm purge "
    "get_rid delsnapshot retirer supprim* enlev* detrui* virer vire efface*",
    "reset": "reset hard_reset reinitialis*",
    "power_cycle": "power_cycle powercycle hard_reset cold_boot cold_reboot cold_reset cycle_power cycle_the_power",
    "power_cut": "cut_power cut_the_power kill_power kill_the_power pull_the_plug pull_the_power force_off "
    "force_power_off hard_power_off coupe_le_courant couper_le_courant coupez_le_courant coupe_l_alimentation "
    "couper_l_alimentation coupez_l_alimentation coupe_l_alim couper_l_alim force_l_arret "
    "forcer_l_arret forcez_l_arret",
    "fence": "fence stonith fencer",
    "add": "add added ajout*",
    "join": "join joined joining rejoin* addnode",
    "create": "create make build provision new clone creer cree creez nouveau nouvel nouvelle cloner construire",
    "edit": "more_ram more_memory more_cpu more_core more_disk plus_de_ram plus_de_disque edit change set resize "
    "grow expand extend increase raise lower bump decrease modify rename attach tune "
    "modifi* editer changer agrandi* augment* redimensionn* renomm* regler",
    "enter": "enter enable put begin place activate entrer activer active mettre mets met passer passe",
    "leave": "leave exit lift disable end finish done out out_of deactivate quitter sortir sors sort fin terminer "
    "desactiv* enleve*",
    "return": "return bring_back put_back back_in_service back_into_service in_service undrain uncordon rapatri* "
    "en_service ramen* remettre remets",
    "recover": "recover* rescue failover fail_over recuper*",
    "restore": "restore* restoring qmrestore restaur*",
    "rollback": "rollback roll_back rolling_back revert reviens_a revenir_a revenez_a reviens_au revenir_au "
    "retour_arriere",
    "repair": "repair fix resume dpkg_configure repar* corrig*",
    "disarm": "disarm* pause suspend freeze desarm* suspendre geler",
    "resume": "resume unpause reprendre",
    "arm": "arm rearm* resume unpause unfreeze armer",
    "cancel": "cancel* abort withdraw undo never_mind nevermind annul* abandon*",
    "deny": "deny reject decline refuser refuse rejet*",
    "approve": "approve lgtm sign_off approuver approuve valider valide",
    "ack": "ack acked unack* acknowledg* on_it im_on_it looking_into acquitt* je_m_en_occupe je_prends pris_en_compte",
    "snooze": "snooz* mute muted muting silenced silencing silence quiet shut_up hush ignore ignoring suppress stop_alerting stop_spamming sourdine taire "
    "silencieux ignorer",
    "unsnooze": "unsnooze unmute unsilence unignore",
    "test": "test tester teste",
    "export": "export* extract extrais extraire csv download telecharg*",
    "copy": "cp tar copy archive copier",
    "verify": "verify validate lint integrity tamper* valid verifi* integrite syntax",
    "run": "run take trigger do_a prends prendre prenez faire fais fait_une back_up sauvegarder",
}
# What it is about.
TOPICS: Mapping[str, str] = {
    "status": "rien_a_signaler status state health healthy ok okay fine good alive overview summary sitrep dashboard look looking "
    "doing going up_and_running green vert stat st online info information detail describe etat statut sante ca_va va "
    "vont resume_du bilan apercu en_ligne roule marche fonctionne operational happy succeed* success* reussi* situation how_are how_is hows",
    "problem": "problem issue wrong broken broke error fail* trouble* diagnos* diag debug doctor investigate warning "
    "on_its_own red loop looping boucle outage fire happening going_on matter sick unhealthy degraded slow weird bad critical healthcheck health_check "
    "not_working probleme souci erreur panne echec echou* casse cloche ne_va_pas va_pas marche_pas se_passe anomalie "
    "lent rame depann* avertissement rouge ko",
    "down": "down dead die died dying offline gone lost lose losing loss missing stopped off grey "
    "gray question_mark not_running fenced mort meurt hors_ligne hs tomb* perd* perte en_panne eteint eteinte arretee ko",
    "hung": "unreachable crash* not_responding unresponsive hung hang* frozen locked_up wedged freezes gele no_ssh no_ping "
    "injoignable plant* froze fige* repond_pas repond_plus",
    "reach": "reach reachable ping pinging responding responsive respond joignable repond repondent",
    "error": "error erreur",
    "outage": "outage blackout coupure",
    "alert": "alert alarm incident notification page paged paging alerte alarme",
    "node": "node every_cluster_node each_cluster_node any_cluster_node which_cluster_node which_node which_host what_node host server member membership hypervisor box noeud hote serveur membre hyperviseur",
    "load": "usage load cpu ram memory mem free top htop busy utilization utilisation resource charge memoire "
    "ressource overloaded",
    "uptime": "uptime how_long combien_de_temps",
    "swap": "swap swapping",
    "address": "ip address addresses adresse",
    "clock": "time_sync time_synced time_in_sync time_drift ntp clock clocks_in_sync clock_sync clocks_synced chrony* "
    "timedatectl horloge horloges_synchro*",
    "host_fault": "nic bond bonding lacp carte_reseau ecc mce oom out_of_memory panic oops mdadm mdstat multipath",
    "sensor": "hardware materiel materielle raid megaraid perc hba sensor capteur overheat* surchauff*",
    "slow": "slow* sluggish lag laggy lagging crawl* overload* busy busiest hog* perf performance bottleneck pressure psi "
    "iowait io io_wait io_delay i_o swapping thrash* under_load lent lente lenteur lentement rame ralenti* surcharg* "
    "pression performant",
    "compute": "cpu vcpu core processor ram memory mem processeur coeur memoire",
    "memory": "ram memory mem memoire more_ram more_memory plus_de_ram",
    "spare": "free available spare unused remaining headroom room capacity enough libre dispo disponible capacite assez",
    "fleet": "clusters grappes every_cluster each_cluster any_cluster which_cluster what_cluster other_cluster fleet "
    "all_site every_site chaque_cluster quel_cluster autre_cluster parc flotte tous_les_sites",
    "dashboard": "overview dashboard everywhere big_picture morning_check apercu vue_d_ensemble vue_globale "
    "tableau_de_bord partout",
    "scheduled": "scheduled planned upcoming coming_up agenda calendar planning prevu prevue planifiee planifies "
    "programmee programmes a_venir calendrier",
    "work": "travaux intervention operation prochain prochaine",
    "cluster": "cluster mon_cluster grappe datacenter pvecm prod production infra",
    "guest": "guest vm ct lxc container qemu kvm vmid virtual_machine machine qm pct workload instance invite "
    "conteneur machine_virtuelle",
    "where": "where which_node which_host what_node what_host locate location find hosted hosting live running runs "
    "whats_on what_is_on ou_est ou_sont ou_se ou_tourne quel_noeud tourne tournent trouve* heberg*",
    "storage": "storage datastore zfs zpool lvm thin nfs iscsi cifs pvesm filesystem mount mounted stockage",
    "space": "space full capacity df room out_of_space out_of_disk espace plein pleine sature* capacite de_place "
    "de_la_place la_place",
    "size": "size big large taille",
    "pool": "pool",
    "drive": "disk drive hard_drive ssd nvme hdd disque disque_dur",
    "smart": "smart smartctl smartd s_m_a_r_t wear wearout wear_level worn sector bad_sector reallocated usure secteur",
    "scrub": "scrub scrubbed scrubbing resilver*",
    "volume": "volume lvs vgs pvs lsblk partition",
    "ceph": "slow_ops ceph osd pg mon mgr mds rbd rados cephfs pveceph noout placement_group rebalanc* backfill*",
    "backup": "backup backed backed_up back_up vzdump dump proxmox_backup_client unprotected sauvegard* restore_point",
    "backup_server": "pbs backup_server serveur_de_sauvegarde",
    "backup_sync": "offsite_sync off_site_sync remote_sync pbs_sync backup_sync synchro_hors_site synchro_pbs "
    "synchronisation_hors_site synchronisation_pbs",
    "restorable": "restorable restaurable verified verification verifiee",
    "next_backup": "next_backup backup_schedule prochaine_sauvegarde",
    "replication": "replica* repl pvesr sync synced repliq* synchro* rpo",
    "zsync": "zsync",
    "task": "task job tache upid",
    "updates": "package_list updates upgrades patches package upgradable upgradeable outdated out_of_date up_to_date apt apt_get "
    "dpkg repo repository mise_a_jour mises_a_jour maj a_jour paquet correctif depot pveupdate "
    "apt_update apt_get_update",
    "security": "security secure securite securise",
    "cve": "cve vuln* faille",
    "needrestart": "needrestart",
    "version": "version",
    "pve_version": "version pveversion release",
    "same_version": "same_version versions_match meme_version",
    "kernel": "kernel kernel_version uname noyau version_du_noyau",
    "cert": "cert certificate ssl tls x509 expir* openssl https certif* updatecerts",
    "acme": "acme letsencrypt lets_encrypt",
    "ca": "root_ca cluster_ca the_ca autorite",
    "ha": "ha armed high_availability ha_manager crm lrm watchdog fencing haute_dispo* pve_ha_lrm pve_ha_crm master",
    "quorum": "quorum quorate inquorate vote split_brain splitbrain quorumtool",
    "read_only": "read_only readonly lecture_seule",
    "expected": "expected attendu",
    "qdevice": "qdevice qdev qnetd q_device witness tiebreaker tie_breaker arbiter arbitre temoin corosync_qdevice",
    "corosync": "corosync totem token cmapctl",
    "link": "link ring ring0 ring1 link0 link1 knet network networking latency mtu flap* connectivity cfgtool "
    "lien anneau reseau latence",
    "traffic": "packet packet_loss bandwidth throughput traffic trafic bande_passante debit perte_de_paquet",
    "dmesg": "dmesg",
    "log": "log journal journalctl journaux syslog dmesg tail",
    "config": "config conf configuration setting parametre onboot autostart start_at_boot start_on_boot",
    "pmxcfs": "pmxcfs etc_pve config_db cluster_config cluster_configuration config_du_cluster",
    "maintenance": "maintenance maint cordon node_maintenance",
    "daemon": "daemon service systemctl demon chrony chronyd",
    "webui": "gui ui webui web_ui web_interface webgui web_gui interface_web interface 8006 proxy",
    "request": "request my_approval my_review sign_off_on approval pending waiting awaiting queue queued outstanding open_request to_approve approver "
    "demande approbation attente validation a_valider a_approuver",
    "history": "whats_new what_is_new quoi_de_neuf history changed changes happened recent recently activity timeline changelog touched did_what "
    "historique changement s_est_passe s_est_il_passe activite fait_quoi dernieres_action last_action",
    "outside": "outside_the_bot outside_of_the_bot outside_bot outside_change bypassed_the_bot bypassing_the_bot "
    "hors_du_bot hors_bot dehors_du_bot contourne_le_bot contournant_le_bot",
    "audit": "audit ledger audit_log audit_trail trail registre journal_d_audit",
    "impact": "impact what_if blast_radius survive tolerate afford redundan* spof n_1 consequence what_happens "
    "happens_if would_happen what_breaks se_passe_t_il_si se_passe_si et_si surviv* risk risque",
    "help": "help command usage manual doc documentation what_can_you_do what_can_i_do what_do_you_do who_are_you "
    "hello hi hey menu option aide commande bonjour salut sais_tu_faire peux_tu_faire tu_sais_faire",
    "mains": "power electricity blackout courant electricite coupure power_supply psu ups onduleur",
    "postpone": "postpon* reschedul* defer push_back put_off reporte reporter reportez repouss* decal* replanifi*",
    "rollout": "rollout deploiement",
    "lock": "lock locked stuck verrou* bloque* coince*",
    "config_lock": "lock locked verrou*",
    "bmc": "ipmi ipmitool idrac drac ilo bmc redfish",
    "power_state": "powered power_state power_status sous_tension hors_tension alimente alimentation",
    "switched": "turned switched cycled fenced killed unplugged pulled_the_plug cut booted stopped eteint",
    "elsewhere": "elsewhere somewhere_else on_another_node on_another_host on_other_node on_the_other_node "
    "to_another_node to_another_host to_other_node to_the_other_node ailleurs autre_part sur_un_autre_noeud "
    "sur_les_autres_noeuds sur_d_autres_noeuds vers_un_autre_noeud",
    "hostname": "hostname hostnamectl",
    "wizard": "wizard assistant",
    "picture": "picture diagram topology map graph draw schema topologie dessin",
    "graph": "graph chart plot graphe graphique courbe",
    "consumes": "eat eating consum* hog* busy busiest top hungry overload* filling what_is_using whats_using consomm* "
    "bouffe* mange* gourmand* utilise* surcharg* remplit",
    "tag": "tag tagged etiquette",
    "valid": "valid integrity integrite",
    "snapshot": "snapshot snapshotted snap listsnapshot delsnapshot instantane cliche",
    "rolled_back": "rolled_back reverted",
    # Outside the bot's scope.
    "console": "console pct_enter shell ssh vnc novnc terminal spice exec",
    "user": "user password passwd permission acl role pveum 2fa tfa ldap api_token account utilisateur mot_de_passe "
    "droit compte",
    "change_freeze": "change_freeze freeze_changes freeze_all_changes block_changes block_all_changes "
    "gel_des_changements gele_les_changements geler_les_changements gele_tous_les_changements geler_tous_les_changements",
    "firewall": "firewall iptables nftables port vlan bridge sdn pare_feu parefeu",
    "hardware": "temperature fan bios firmware iso template subscription license licence",
}
# How it is said.
MOODS: Mapping[str, str] = {
    "ask": "what_is_using whats_using how_long combien_de_temps qu_est_ce_qui ce_qui migrations progress in_progress en_cours what whats which where wheres why is are isnt arent does any anything anyone show list display view see get "
    "check tell how_many how_much has have status state needed required available quel quelle quoi ou_est "
    "pourquoi combien est_il est_elle est_ce_que est_ce_qu y_a_t_il il_y_a affich* montr* liste lister voir etat "
    "statut dispo disponible",
    "progress": "progress in_progress ongoing underway finished en_cours avancement termine terminee fini finie",
    "why": "why how_come cause reason pourquoi",
    "past": "happened s_est_passe s_est_il_passe who when did was were last yesterday ago rebooted restarted updated upgraded patched migrated moved removed "
    "deleted added joined approved denied requested qui quand hier dernier derniere mis_a_jour",
    "when": "when last quand dernier derniere",
    "who": "who whom qui",
    "approvers": "who_can_approve who_may_approve who_approves qui_peut_approuver qui_peut_valider",
    "whatif": "what_would can_i can_we could_i could_we should_i should_we may_i safe safely ok_to okay_to ready possible dry_run "
    "dryrun simulate preview plan what_if if_i if_we happens_if what_happens would_happen puis_je peut_on on_peut "
    "je_peux est_ce_que_je_peux sans_risque simul* si_je si_on si_j et_si se_passe_t_il_si pret prete",
    "safe": "safe safely ready sans_risque pret prete",
    "howto": "how_do how_to how_can how_would explain syntax help comment_faire comment_on comment_je explique* aide",
    "polite": "please pls plz can_you could_you would_you will_you peux_tu pouvez_vous tu_peux stp svp kindly go_ahead "
    "have_to time_to veuillez s_il_te_plait s_il_vous_plait pourrais_tu pourriez_vous j_aimerais je_dois je_souhaite",
    "need": "need needing needed require* pending besoin doit doivent necessaire faut_il requis",
    "not": "dont do_not never cant cannot wont not doesnt didnt unable ne pas jamais impossible",
    "subset": "running stopped paused started container ct lxc conteneur tourne tournent arretee eteinte en_marche",
    "stopped": "stopped not_running arent_running off offline down arretee arretes eteint eteinte a_l_arret tournent_pas",
    "running": "running started tournent en_marche demarree allumee",
    "in_turn": "one_at_a_time one_by_one un_par_un in_turn rolling un_a_la_fois",
    "condition": "if unless first other only because si seulement autre car parce_que parce_qu",
    "all": "all every_cluster_node everything every everyone whole entire everywhere tout tous toute partout",
    "everything": "everything tout rien_a_signaler all_good all_ok all_okay all_fine all_green all_well all_is_well all_clear all_systems",
    "least": "least lowest moins",
    "mine": "my mine mes ma mon_dernier",
    "back": "back revenu revenue de_retour retabli*",
    "force_if_hung": "reset_it_if_it_hangs force_it_if_it_hangs kill_it_if_it_hangs reset_if_it_hangs force_if_it_hangs "
    "force_it_if_needed force_if_needed force_it_if_necessary force_if_necessary force_si_besoin force_si_necessaire",
    "force": "force forced forcibly forcefully by_force hard kill forcer tuer tuez tue_la tue_le brutalement",
}
# Concepts that lead to the report of a broader one. Whether that report answers them is for `_coverage` to say.
RELATED: Mapping[str, str] = {
    **dict.fromkeys(("space", "pool", "drive", "smart", "scrub", "volume"), "storage"),
    **dict.fromkeys(("uptime", "swap", "address", "clock"), "load"),
    **dict.fromkeys(("security", "cve", "needrestart"), "updates"),
    **dict.fromkeys(("pve_version", "same_version", "kernel"), "version"),
    "hung": "down",
    "reach": "status",
    "read_only": "quorum",
    **dict.fromkeys(("next_backup", "backup_server", "backup_sync"), "backup"),
    "zsync": "replication",
    "traffic": "link",
}
# Words that carry no meaning here, and so are neither names nor typos.
FILLER = (
    "via a an the of on in at to for from into onto with without and or but so as by about be been being am it its this "
    "that these those there theres here i im me we us our you your they them do doing now right currently current just "
    "still again yet too very really some someone something much many more most how up over than then no yes can "
    "could should would will want wanna like let lets go give got gimme thanks thank quick quickly "
    "schedule planifie planifier programme programmer both standalone gracefully cleanly proprement vite must try alors puis oui peut left used use using mode sudo pve proxmox bot one each per "
    "pull anymore guys between entre wtf toujours vraiment actually damn stupid bloody open next long old latest work working worked seem keep away live_migration "
    "le la les l un une des du de d au aux en sur dans pour par avec sans et ou mais donc ce cet cette ces c ca cela "
    "est sont suis a ai as ont ete il elle ils elles on je j tu nous vous me moi te t se s y n qu que qui comment "
    "son sa ses notre nos votre vers depuis bien plus encore deja actuel* merci veux voudrais faut reste "
    "restant* jour cours peu trop tres quelque chose"
)
ARTICLES = frozenset({"the", "le", "la", "les", "l"})
NOW = (
    "now right_now right_away immediately asap at_once as_soon_as_possible maintenant immediatement tout_de_suite "
    "des_maintenant des_que_possible"
)
# Words that put a change off without giving a time.
LATER = (
    "later soon first_thing sometime eventually afterwards overnight nightly daily weekly monthly weekend week_end morning "
    "afternoon evening night tonite tmrw tmr eod off_hours off_peak out_of_hours maintenance_window in_a_bit "
    "in_a_while plus_tard bientot tout_a_l_heure ensuite matin matinee apres_midi soir soiree nuit heures_creuses "
    "fenetre_de_maintenance dawn a_l_aube"
)
# Words that make a change wait for the event that follows them.
UNTIL_EVENT = (
    "after before until till til when whenever once while during as_soon_as apres avant jusqu_a jusqu_au quand "
    "lorsque une_fois des_que pendant durant"
)
EXCEPTIONS = (
    "except excepting excluding exclude without minus skip skipping besides apart_from aside_from other_than but_not "
    "sauf excepte hormis sans a_part mais_pas instead_of rather_than au_lieu_de plutot_que a_la_place_de"
)
