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
    code="acme.check-list", en="Check /pve-cluster certs acme list", fr="Consultez /pve-cluster certs acme list"
)
FACT_ACCOUNTS = Text(en="the ACME accounts", fr="les comptes ACME")
FACT_PLUGINS = Text(en="the ACME plugins", fr="les plugins ACME")
FACT_NAMES = Text(en="the ACME domains", fr="les domaines ACME")
NO_ANSWER = Text(
    en="Cannot verify the result on {node}. The step is not retried. When the node responds, check /pve-cluster "
    "certs acme list",
    fr="Impossible de vérifier le résultat sur {node}. L'étape ne sera pas relancée. Quand le nœud répondra, "
    "consultez /pve-cluster certs acme list",
)
NOT_DONE = Text(
    en="Nothing was changed. Check the step output, fix the cause and try again",
    fr="Rien n'a été modifié. Consultez la sortie de l'étape, corrigez la cause et réessayez",
)
DONE_MARKER = "Task OK"
"""The last line that pvenode prints for a successful task (pvenode.pm, upid_exit)."""
CONFIG_UNCHANGED = Text(en="the node config is unchanged", fr="la configuration du nœud est inchangée")
