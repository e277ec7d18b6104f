"""Record changes made outside the bot, as the watch does."""

from bot.core.events import Event
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US
from bot.ledger.outside import OutsideEdit, OutsideTask
from bot.services.outside.progress import NodeProgress
from bot.store.ledger.outside_progress import SqlOutsideProgress


def task(at_s, operation="stop", vmid=101, account="dana@pve", node="pve01", outcome="succeeded", target=""):
    return OutsideTask(
        node=node,
        at_s=at_s,
        account=account,
        operation=operation,
        title=verbatim(f"{operation.capitalize()} of VM {vmid}"),
        actor=verbatim(account),
        guests=(vmid,),
        upid=f"UPID:{node}:00001234:00005678:{at_s:08X}:qm{operation}:{vmid}:{account}:",
        outcome=outcome,
        target=target,
    )


def edit(at_s, keys=("cores", "memory"), vmid=101, account="ci@pve!deploy"):
    title = verbatim(f"Config edit of VM {vmid} ({', '.join(keys)})")
    return OutsideEdit(
        node="pve01", at_s=at_s, account=account, title=title, actor=verbatim(account), guests=(vmid,), keys=keys
    )


def as_event(cluster, record):
    return Event(record.KIND, "bot", cluster, outcome=record.outcome, detail=record.to_detail())


def mark_read(engine, cluster, nodes, at_us):
    repository = SqlOutsideProgress(engine, lambda: at_us)
    progress = {NodeName(node): NodeProgress(recorded_s=at_us // SECOND_US) for node in nodes}
    repository.store(repository.take(cluster, 1), progress, [])
