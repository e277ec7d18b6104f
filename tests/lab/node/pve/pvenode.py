"""pvenode: this node's configuration, guests, certificates and ACME accounts."""

from .command import CommandError, echo, echo_json
from .files import NODE, PVE, read, write
from .members import require_quorum
from .options import split

CONF = f"{PVE}/nodes/{NODE}/config"


def run(args: list[str]) -> int | None:
    words, options = split(args)
    match words:
        case ["cert", "info", *_]:
            from .certificate_list import own_certificates

            echo_json(own_certificates(), options.get("output-format"))
        case ["startall" | "stopall" as verb]:
            from .guest_startup import start_all, stop_all

            (start_all if verb == "startall" else stop_all)()
        case ["config", "get", *_]:
            echo(read(CONF), end="")
        case ["config", "set", *_]:
            _configure(options)
        case ["acme", "account", verb, *rest]:
            from . import acme_accounts

            acme_accounts.run(verb, rest, options)
        case ["acme", "plugin", verb, *rest]:
            from . import acme_plugins

            acme_plugins.run(verb, rest, options)
        case ["acme", "cert", verb, *_]:
            from . import acme_certificate

            return acme_certificate.run(verb, options)
        case _:
            raise CommandError(f"ERROR: unknown command 'pvenode {' '.join(words[:3])}'")
    return 0


def _configure(options: dict[str, str]) -> None:
    require_quorum()
    conf = dict(line.split(": ", 1) for line in read(CONF).splitlines() if ": " in line)
    for key in options.pop("delete", "").split(","):
        conf.pop(key, None)
    write(CONF, "".join(f"{key}: {value}\n" for key, value in sorted({**conf, **options}.items())))
