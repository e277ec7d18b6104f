"""The pages of the wizard, each drawn from the draft and what the hosts said. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.action import Code, Finding, Json, Level, Report
from bot.actions.build import refusals
from bot.actions.build.checklist import Line, checklist
from bot.actions.build.outcome import EVEN, ODD
from bot.answer import Answer
from bot.command_line import SLASH
from bot.slack import parts
from bot.slack.parts import Object, Part, plain
from bot.slack.wizard.draft import Draft, Network, Page
from bot.slack.wizard.inputs import may_be_empty, menu, option, text_input, ticks
from bot.text import Language, Text

ASK, AGAIN, BACK, DEVICE = "wizard/ask", "wizard/again", "wizard/back", "wizard/qdevice"
NAME, HOSTS, FIRST, LINK0, LINK1 = "name", "hosts", "first", "link0", "link1"
REASON, TICKET, ADDRESS = "reason", "ticket", "address"
NAME_MAX, REASON_MAX, TICKET_MAX, ADDRESS_MAX = 15, 300, 64, 45
SHOWN_MAX = 60  # blocks


def looking(language: Language) -> Object:
    return _modal([{"type": "section", "text": plain(LOOKING.to(language))}], language)


def of_hosts(draft: Draft, language: Language) -> Object:
    free = draft.offer.free(draft.name)
    options = [option(host, draft.offer.hosts[host]) for host in free]
    chosen = tuple(host for host in draft.hosts if host in free) or free
    taken = {host: cluster for host, cluster in draft.offer.hosts.items() if host not in free}
    blocks: list[Json] = [
        *_blocks(parts.title(HOSTS_STEP, language)),
        text_input(NAME, NAMED.to(language), draft.name, NAME_MAX),
        ticks(HOSTS, WHICH.to(language), options, chosen),
        menu(FIRST, WHICH_FIRST.to(language), options, chosen[0]),
        *(
            block
            for host, cluster in taken.items()
            for block in _told(TAKEN.fill(host=host, cluster=cluster), language)
        ),
        *(block for host in draft.offer.silent for block in _told(MUTE.fill(host=host), language)),
    ]
    return _page(Page.HOSTS, blocks, NEXT, language)


def of_networks(draft: Draft, language: Language) -> Object:
    """The best are chosen already; which they are is said."""
    shared, chosen = draft.offer.shared(draft.hosts), draft.links or draft.best
    options = [option(each.network, _kind(each).to(language)) for each in shared]
    second = menu(LINK1, SECOND.to(language), options, chosen[1] if len(chosen) > 1 else "")
    blocks: list[Json] = [
        *_blocks(parts.title(NETWORKS_STEP, language)),
        *_blocks(parts.code(Code(WHERE, _ends(draft, shared)), language)),
        menu(LINK0, FIRST_LINK.to(language), options, chosen[0]),
        *([may_be_empty(second, TWO_ARE_BETTER, language)] if len(shared) > 1 else []),
        _back(language, Page.HOSTS),
    ]
    return _page(Page.NETWORKS, blocks, NEXT, language)


def of_checklist(draft: Draft, answer: Answer, language: Language) -> Object:
    """*answer*: of `build … --dry-run`."""
    found = answer.report.findings if answer.report else ()
    if any(each.text.code == refusals.ALL_THERE.code for each in found):
        return _whole(found, language)
    may_ask = answer.report is not None and not answer.blocked
    lines = checklist(found) if answer.report else ()
    blocks: list[Json] = [
        *_blocks(parts.title(CHECKLIST_STEP, language)),
        *_most([part for line in lines for part in _line(line, language)], language),
        *_blocks(_summary(answer, draft, language)),
        may_be_empty(text_input(REASON, WHY.to(language), draft.reason, REASON_MAX), IF_WANTED, language),
        may_be_empty(text_input(TICKET, WHICH_TICKET.to(language), draft.ticket, TICKET_MAX), IF_WANTED, language),
        _back(language, Page.HOSTS, Page.NETWORKS),
    ]
    return _modal(blocks, language) | _submit(ASK if may_ask else AGAIN, SEND if may_ask else LOOK_AGAIN, language)


def _most(drawn: list[Part], language: Language) -> list[Json]:
    """A window holds 250 kB; what does not fit is said to be left out."""
    packed = parts.packed(drawn)
    cut = parts.finding(Finding(Level.WARNING, LEFT_OUT), language) if len(packed) > SHOWN_MAX else []
    return _blocks([*packed[:SHOWN_MAX], *cut])


def _line(line: Line, language: Language) -> Iterator[Part]:
    """Its state in words too: not everybody sees the mark."""
    said = STATES[line.level].fill(line=line.text).with_code("wizard.checklist-item")
    yield from parts.finding(Finding(line.level, said), language)
    for each in line.found:
        yield from parts.finding(each, language)


def _summary(answer: Answer, draft: Draft, language: Language) -> list[Part]:
    """What would be done, by the plan's own words, and what the votes would be; or why it cannot be said."""
    report = answer.report or Report(Level.BAD, answer.refusal or FAILED)
    drawn = parts.headline(report.level, report.headline, language)
    for each in report.findings:
        if each.text.code in {EVEN.code, ODD.code}:
            drawn += parts.finding(replace(each, fix=None), language)
    return [*drawn, *parts.code(Code(TYPED, f"{SLASH} {draft.line}"), language)]


def _whole(found: tuple[Finding, ...], language: Language) -> Object:
    """The cluster stands. Where its votes are an even number, a QDevice comes next."""
    drawn = parts.title(WHOLE_STEP, language)
    for each in found:
        is_good = each.text.code == refusals.ALL_THERE.code
        drawn += parts.finding(Finding(Level.GOOD if is_good else each.level, each.text), language)
    blocks = _blocks(drawn)
    if not any(each.text.code == EVEN.code for each in found):
        return _modal([*blocks, _back(language, Page.HOSTS)], language)
    blocks.append(_back(language, Page.HOSTS))
    blocks.append(text_input(ADDRESS, DEVICE_AT.to(language), "", ADDRESS_MAX))
    return _modal(blocks, language) | _submit(DEVICE, SEND, language)


def _told(text: Text, language: Language) -> list[Json]:
    return _blocks(parts.finding(Finding(Level.NOTE, text.with_code("wizard.notice")), language))


def _blocks(drawn: list[Part]) -> list[Json]:
    return [part.block for part in drawn]


def _kind(each: Network) -> Text:
    return MANAGEMENT if each.is_management else FREE


def _ends(draft: Draft, shared: tuple[Network, ...]) -> str:
    """Where each host is in each network: its address, and the interface that has it."""
    lines = []
    for each in shared:
        lines.append(each.network)
        lines += [f"  {host}  {each.addresses[host]}  {each.interfaces.get(host, '?')}" for host in draft.hosts]
    return "\n".join(lines)


def _page(page: Page, blocks: list[Json], label: Text, language: Language) -> Object:
    return _modal(blocks, language) | _submit(f"wizard/{page}", label, language)


def _submit(callback: str, label: Text, language: Language) -> Object:
    return {"callback_id": callback, "submit": plain(label.to(language))}


def _modal(blocks: list[Json], language: Language) -> Object:
    return {
        "type": "modal",
        "title": plain(TITLE.to(language)),
        "close": plain(CLOSE.to(language)),
        "notify_on_close": True,
        "blocks": [*blocks],
    }


def _back(language: Language, *pages: Page) -> Object:
    buttons: list[Json] = [
        {"type": "button", "action_id": f"{BACK}/{page}", "text": plain(BACKS[page].to(language)), "value": str(page)}
        for page in pages
    ]
    return {"type": "actions", "block_id": "back", "elements": buttons}


def closed(cluster: str, language: Language) -> list[Part]:
    """What is said to who closed the window on the way, with the button that opens it again."""
    return [
        *parts.finding(Finding(Level.NOTE, KEPT.fill(cluster=cluster)), language),
        *parts.ask_for("wizard", cluster, language, GO_ON),
    ]


KEPT = Text(
    code="wizard.draft-saved",
    en="What you chose for a new cluster ({cluster}) is kept",
    fr="Vos choix pour un nouveau cluster ({cluster}) sont gardés",
)
GO_ON = Text(en="Go on with the wizard", fr="Reprendre l'assistant")
TITLE = Text(en="New cluster", fr="Nouveau cluster")
CLOSE = Text(en="Close, and keep it", fr="Fermer et garder")
NEXT = Text(en="Next", fr="Suivant")
SEND = Text(en="Ask for approval", fr="Demander l'accord")
LOOK_AGAIN = Text(en="Look again", fr="Regarder à nouveau")
BACKS: Mapping[Page, Text] = {
    Page.HOSTS: Text(en="Other hosts", fr="Autres hôtes"),
    Page.NETWORKS: Text(en="Other networks", fr="Autres réseaux"),
}
LOOKING = Text(
    en="The hosts are looked at. That takes some seconds…", fr="Les hôtes sont examinés. Cela prend quelques secondes…"
)
HOSTS_STEP = Text(en="1 of 3: the hosts", fr="1 sur 3 : les hôtes")
NETWORKS_STEP = Text(en="2 of 3: the networks", fr="2 sur 3 : les réseaux")
CHECKLIST_STEP = Text(en="3 of 3: what the hosts say", fr="3 sur 3 : ce que disent les hôtes")
WHOLE_STEP = Text(en="The cluster stands", fr="Le cluster est debout")
NAMED = Text(en="Name of the cluster, which can never be changed", fr="Nom du cluster, qui ne pourra plus changer")
WHICH = Text(en="Which hosts?", fr="Quels hôtes ?")
WHICH_FIRST = Text(
    en="Which one first? It keeps its guests; the others must have none",
    fr="Lequel en premier ? Il garde ses machines ; les autres ne doivent pas en avoir",
)
TAKEN = Text(en="{host} is in the cluster {cluster}", fr="{host} est dans le cluster {cluster}")
MUTE = Text(
    en="{host} does not answer now. What you chose is kept: close this, and come back when it does; or go on without it",
    fr="{host} ne répond pas pour l'instant. Vos choix sont gardés : fermez, et revenez quand il répondra ; ou continuez sans lui",
)
WHERE = Text(en="In all of these each host has an address", fr="Dans tous ceux-ci chaque hôte a une adresse")
MANAGEMENT = Text(en="management", fr="gestion")
FREE = Text(en="free for corosync", fr="libre pour corosync")
FIRST_LINK = Text(en="Link 0, which carries the traffic", fr="Lien 0, qui porte le trafic")
SECOND = Text(en="Link 1, for when link 0 fails", fr="Lien 1, pour quand le lien 0 tombe")
TWO_ARE_BETTER = Text(
    en="Two networks are recommended, a dedicated one first; leave it empty for one alone",
    fr="Deux réseaux sont recommandés, un dédié d'abord ; laissez vide pour un seul",
)
STATES: Mapping[Level, Text] = {
    Level.GOOD: Text(en="{line}: yes", fr="{line} : oui"),
    Level.WARNING: Text(en="{line}: not quite", fr="{line} : pas tout à fait"),
    Level.BAD: Text(en="{line}: no", fr="{line} : non"),
    Level.UNKNOWN: Text(en="{line}: unknown", fr="{line} : on ne sait pas"),
}
LEFT_OUT = Text(
    code="wizard.output-truncated",
    en="There is more than fits here: type the line below with --dry-run to see all of it",
    fr="Il y en a plus que la place ici : tapez la ligne ci-dessous avec --dry-run pour tout voir",
)
TYPED = Text(en="The same, typed", fr="La même chose, tapée")
WHY = Text(en="Why?", fr="Pourquoi ?")
WHICH_TICKET = Text(en="For which ticket?", fr="Pour quel ticket ?")
IF_WANTED = Text(en="Where your policy wants it", fr="Si votre politique le veut")
DEVICE_AT = Text(
    en="IP address of a host outside of the cluster for the QDevice",
    fr="Adresse IP d'un hôte hors du cluster pour le QDevice",
)
FAILED = Text(en="There is no answer", fr="Il n'y a pas de réponse")
