"""The grammar's words as French speakers type them, with or without accents: `statut`, `liens ajouter`. Pure."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping, Sequence

ACTIONS: Mapping[str, str] = {
    **dict.fromkeys(("statut", "etat"), "status"),
    **dict.fromkeys(("noeud", "noeuds", "membres"), "nodes"),
    **dict.fromkeys(("attendu", "attendus"), "expected"),
    **dict.fromkeys(("lien", "liens"), "links"),
    **dict.fromkeys(("certificat", "certificats"), "certs"),
    "creer": "create",
    "construire": "build",
    **dict.fromkeys(("rejoindre", "ajouter"), "join"),
    **dict.fromkeys(("retirer", "supprimer", "enlever"), "remove"),
    "reinitialiser": "reset",
    "evacuer": "evacuate",
    **dict.fromkeys(("diagnostic", "diagnostiquer"), "diagnose"),
    **dict.fromkeys(("demande", "demandes"), "requests"),
    **dict.fromkeys(("registre", "historique"), "audit"),
    **dict.fromkeys(("assistant", "--assistant"), "wizard"),
}
# By the word of the verb: one French word may stand for several, of which each action has one.
VERBS: Mapping[str, frozenset[str]] = {
    "status": frozenset({"statut", "etat"}),
    "show": frozenset({"montrer", "afficher", "voir"}),
    "list": frozenset({"liste", "lister"}),
    "log": frozenset({"journal"}),
    "lint": frozenset({"verifier"}),
    "verify": frozenset({"verifier"}),
    "add": frozenset({"ajouter"}),
    "remove": frozenset({"retirer", "supprimer", "enlever"}),
    "set": frozenset({"regler", "changer"}),
    "edit": frozenset({"modifier", "editer"}),
    "reload": frozenset({"recharger"}),
    "restart": frozenset({"redemarrer"}),
    "start": frozenset({"demarrer"}),
    "stop": frozenset({"arreter"}),
    "priority": frozenset({"priorite"}),
    "test": frozenset({"tester"}),
    "restore": frozenset({"retablir"}),
    "setup": frozenset({"installer"}),
    "update": frozenset({"actualiser"}),
    "renew": frozenset({"renouveler"}),
    "renew-ca": frozenset({"renouveler-ca"}),
    "backup": frozenset({"sauvegarder", "sauvegarde"}),
    "account": frozenset({"compte"}),
    "register": frozenset({"enregistrer"}),
    "domain": frozenset({"domaine"}),
    "order": frozenset({"commander"}),
    "enter": frozenset({"entrer", "commencer"}),
    "leave": frozenset({"quitter", "sortir", "terminer"}),
    "arm": frozenset({"armer"}),
    "disarm": frozenset({"desarmer"}),
    "join": frozenset({"rejoindre"}),
    "certs": frozenset({"certificats"}),
    "request": frozenset({"demande"}),
    "chart": frozenset({"graphique", "dessiner"}),
    "export": frozenset({"exporter"}),
    "cancel": frozenset({"annuler"}),
    "deny": frozenset({"refuser"}),
}

_KNOWN = frozenset(ACTIONS).union(*VERBS.values())
_WORD = re.compile(r"(?<!\S)[^\W\d_]+(?:-[^\W\d_]+)*(?!\S)")


def unaccented(line: str) -> str:
    """*line*, its French words of the grammar in plain letters; any other word stays as it was typed."""
    return _WORD.sub(lambda word: _folded(word[0]) if _folded(word[0]) in _KNOWN else word[0], line)


def with_action(words: Sequence[str]) -> list[str]:
    """*words* with the first, if it is French for an action, as the grammar has it."""
    return [ACTIONS.get(_folded(words[0]), words[0]), *words[1:]] if words else []


def says(typed: str, word: str) -> bool:
    """Whether *typed* is *word* of a verb's name, or French for it."""
    folded = _folded(typed)
    return folded == word or folded in VERBS.get(word, ())


def _folded(word: str) -> str:
    """Without capitals and accents, as phones and hurry leave it."""
    letters = unicodedata.normalize("NFKD", word.lower().replace("œ", "oe"))
    return "".join(letter for letter in letters if not unicodedata.combining(letter))
