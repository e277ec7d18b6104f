"""Messages shared by the `certs acme` subcommands."""

from __future__ import annotations

from bot.core.i18n import Text

REGISTER = Text(
    en="/pve-cluster certs acme account register {name} YOU@EXAMPLE.COM",
    fr="/pve-cluster certs acme account register {name} VOUS@EXAMPLE.COM",
)
ADD_PLUGIN = Text(
    en="/pve-cluster certs acme plugin add {name} --api PROVIDER",
    fr="/pve-cluster certs acme plugin add {name} --api FOURNISSEUR",
)
SEE_LIST = Text(
    code="acme.check-list", en="Look at /pve-cluster certs acme list", fr="Regardez /pve-cluster certs acme list"
)
FACT_ACCOUNTS = Text(en="which ACME accounts there are", fr="quels comptes ACME il y a")
FACT_PLUGINS = Text(en="which ACME plugins there are", fr="quels plugins ACME il y a")
FACT_NAMES = Text(en="which domains it has", fr="quels domaines il a")
NO_ANSWER = Text(
    en="{node} does not say what became of it: /pve-cluster certs acme list, as soon as it answers. Nothing is done twice",
    fr="{node} ne dit pas ce qu'il en est advenu : /pve-cluster certs acme list, dès qu'il répond. Rien n'est fait deux fois",
)
NOT_DONE = Text(
    en="Nothing was changed: the output of the step says why. Ask again once the reason is out of the way",
    fr="Rien n'a été changé : la sortie de l'étape dit pourquoi. Redemandez une fois la cause écartée",
)
DONE_MARKER = "Task OK"
"""The last line that pvenode prints for a successful task (pvenode.pm, upid_exit)."""
