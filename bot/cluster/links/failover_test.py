"""MERGED

What cuts one link of one node for a while and watches, as one script on that node: corosync's own ports, and nothing else.

corosync binds one UDP socket for each link, to the node's address and port 5405 + link, and sends from it to the same port
of the others (seen with ss(8)): so source and destination port are the same, and both addresses are known.

What is cut ends three times over, whoever dies: the script takes its table away; a timer of systemd, seen active before,
does; and in the kernel the addresses leave the table's set by themselves.

What the last link test on a node wrote down while it ran: `/var/lib/pve-cluster-bot/link-test`.

The tables of nftables on a node: whether one of a link test is among them, and whether there is an nft at all.

The timer on a node that ends a link test there: whether it is armed, and when it comes.
"""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address
from typing import ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.core.action import CommandResult, ParseError
from bot.core.step_ticket import NODE_STATE_DIR

TABLE = UNIT = "pve-cluster-bot-link-test"
RECORD = f"{NODE_STATE_DIR}/link-test"
QUORUM_HELD = "the quorum held"
MARKER = "pve-cluster-bot: link test cuts link {link} for {seconds} s to node IDs {peers}"
DELETE = f"nft delete table inet {TABLE}"
GRACE_S = 5  # the script takes its table away itself; the timer comes this much later
STABLE_S = 15  # for so long all links stood, and the ring, before one is cut
RECONNECT_S = 40  # a link comes back after some answered pings, each a fraction of the token apart
# Both in one transaction: deleting what is not there does no harm (`destroy` is newer than Debian 12).
DROP_TABLE = f"add table inet {TABLE}; delete table inet {TABLE}"

# Comments would be shown on the card as commands; why each line stands here:
# now       hundredths of a second since the boot: a clock that nobody sets
# look      to how many nodes the link is connected, how many any other one reaches, and the data packets over both
# standing  a ring's number changes with every change of its members, also between two looks
# CALM_S    of a link that came up, knet takes ten times as long to see that it is down, and a second less with each second
#           (seen): in that time a member would be lost before another link carries. And which links carry is seen meanwhile:
#           where others do anyway, as with link_mode rr or active, the first packet over them is no switch-over
# AccuracySec  else a timer may be a minute late (systemd.timer(5))
# is-active    before the rule, and after it: whoever was stopped in between for long must not cut without a timer
# '' TERM   systemd tells every process of the unit to end, those that take the table away too (seen)
# whole     once more right before the rule: the looks above take seconds
# logger    `journalctl --unit` also shows root's entries with OBJECT_SYSTEMD_UNIT (systemd 252). `link_test_log` reads the marker
# placed    before it is: a program that is told to end in the midst may have done its work
_SCRIPT = f"""set -eu
umask 077
rules=$1 link=$2 seconds=$3 socket=$4
shift 4
peers=" $* " count=$#
at="looking; nothing was cut" armed="" placed=""
say() {{ echo "pve-cluster-bot: $*"; }}
keep() {{ echo "$*" >>{RECORD}; }}
stop() {{ say "$*" >&2; exit 1; }}
lost() {{ keep "lost=$1"; shift; stop "$*"; }}
now() {{ read -r up _ </proc/uptime; echo "${{up%.*}}${{up#*.}}"; }}
since() {{ echo "$(( $(now) - $1 ))0"; }}
standing() {{ corosync-quorumtool -s 2>/dev/null | sed -n 's/^Ring ID: *//p; s/^Quorate: *//p' | xargs echo; }}
ended() {{
  code=$?
  trap - EXIT
  trap '' TERM
  if [ -n "$placed" ] && ! nft '{DROP_TABLE}'; then
    say "the table {TABLE} is still there: its timer takes it away, or: {DELETE}" >&2
  elif [ -n "$armed" ]; then
    systemctl stop {UNIT}.timer || :
  fi
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}}
trap ended EXIT
trap 'exit 143' TERM
look() {{
  corosync-cmapctl -m stats stats.knet 2>/dev/null | awk -v link="$link" -v peers="$peers" '
    $1 !~ /^stats\\.knet\\.node[0-9]+\\.link[0-9]+\\.(connected|[rt]x_data_packets)$/ {{ next }}
    {{ split($1, part, "."); node = substr(part[3], 5); own = substr(part[4], 5) == link }}
    !index(peers, " " node " ") {{ next }}
    part[5] == "connected" {{ if ($NF == 1 && own) up++; if ($NF == 1 && !own) reached[node] = 1; next }}
    own {{ through += $NF; next }}
    {{ beside += $NF }}
    END {{ for (node in reached) n++; printf "%d %d %.0f %.0f\\n", up, n, through, beside }}'
}}
see() {{
  read -r connected reached through beside <<SEEN
$(look)
SEEN
}}
whole() {{
  [ "$connected" -eq "$count" ] || stop "link $link is not connected to every node"
  [ "$reached" -eq "$count" ] || stop "no other link is connected to every node"
}}

see
whole
ss -Huan | awk '{{ print $4 }}' | grep -qxF -e "$socket" || stop "corosync does not use $socket"
if nft list table inet {TABLE} >/dev/null 2>&1; then stop "the table {TABLE} of another test is there"; fi
before=$(standing)
carried=no own=$through shared=no others=$beside
calm=$(now)
while [ "$(since "$calm")" -lt {STABLE_S}000 ]; do
  sleep 1
  see
  whole
  [ "$(standing)" = "$before" ] || stop "a member came or went just now"
  [ "$own" = "$through" ] || carried=yes
  [ "$others" = "$beside" ] || shared=yes
done
: >{RECORD}
keep "link=$link"
keep "ring=${{before%% *}}"
keep "carried=$carried"
keep "shared=$shared"

at="arming the timer; nothing was cut"
systemd-run --quiet --collect --unit={UNIT} --on-active="$((seconds + {GRACE_S}))s" \\
  --timer-property=AccuracySec=100ms nft '{DROP_TABLE}'
armed=yes
systemctl is-active --quiet {UNIT}.timer
say "armed: what is cut ends in $((seconds + {GRACE_S})) s, whatever happens"

at="looking again; nothing was cut"
[ "$(standing)" = "$before" ] || stop "the ring is another, or the quorum is lost"
see
whole
at="cutting"
was=$beside down="" switched=""
printf '%s\\n' OBJECT_SYSTEMD_UNIT=corosync.service \\
  "MESSAGE={MARKER.format(link="$link", seconds="$seconds", peers="$*")}" | logger --journald || :
keep "cut_us=$(date +%s%6N)"
placed=yes
cut=$(now)
printf '%s' "$rules" | nft -f -
systemctl is-active --quiet {UNIT}.timer
at="watching"
while [ "$(( $(now) - cut ))" -lt "$((seconds * 100))" ]; do
  see
  [ "$(standing)" = "$before" ] || lost ring "the ring is another, or the quorum is lost"
  [ "$reached" -eq "$count" ] || lost unreached "no other link reaches every node"
  if [ -z "$down" ] && [ "$connected" -eq 0 ]; then down=$(since "$cut"); keep "down_ms=$down"; fi
  if [ -z "$switched" ] && [ "$was" != "$beside" ]; then switched=$(since "$cut"); keep "switched_ms=$switched"; fi
  sleep 0.1
done
[ -n "$down" ] || lost never-down "the link was not seen down within $seconds s"
[ -n "$switched" ] || lost not-carried "nothing went over another link within $seconds s"

at="ending the cut"
nft '{DROP_TABLE}'
placed=""
lifted=$(now)
systemctl stop {UNIT}.timer
armed=""
at="waiting for the link to come back; nothing is cut any more"
while see; [ "$connected" -ne "$count" ]; do
  [ "$(since "$lifted")" -lt {RECONNECT_S}000 ] || lost not-back "the link is not connected again after {RECONNECT_S} s"
  sleep 0.1
done
back=$(since "$lifted")
keep "back_ms=$back"
[ "$(standing)" = "$before" ] || lost ring-after "the ring is another, or the quorum is lost"
keep "held=yes"
how="others carried all the while"
[ "$carried$shared" != yesno ] || how="another one carried after $switched ms"
say "link $link: down after $down ms, $how, back $back ms after the end of the cut"
say "{QUORUM_HELD}"
"""


@dataclass(frozen=True)
class FailoverTest:
    """*own*, *others*: the addresses of the link, all of one family. *peers*: the ids of the others in the ring."""

    link: int
    seconds: int
    own: str
    others: tuple[str, ...]
    port: int
    peers: tuple[int, ...]

    @property
    def rules(self) -> str:
        """One transaction of nft(8), which fails where the table is there already."""
        ip, type_ = ("ip", "ipv4_addr") if ip_address(self.own).version == 4 else ("ip6", "ipv6_addr")
        ports = f"udp sport {self.port} udp dport {self.port} drop"
        return (
            f"create table inet {TABLE}\n"
            f"table inet {TABLE} {{\n"
            f"  set others {{ type {type_}; timeout {self.seconds + GRACE_S}s; elements = {{ {', '.join(self.others)} }}; }}\n"
            f"  chain in {{ type filter hook input priority -300; {ip} daddr {self.own} {ip} saddr @others {ports}; }}\n"
            f"  chain out {{ type filter hook output priority -300; {ip} saddr {self.own} {ip} daddr @others {ports}; }}\n"
            "}\n"
        )

    @property
    def socket(self) -> str:
        """As ss(8) shows corosync's."""
        address = ip_address(self.own)
        return f"{address if address.version == 4 else f'[{address}]'}:{self.port}"

    @property
    def timeout_s(self) -> int:
        return self.seconds + GRACE_S + STABLE_S + RECONNECT_S + 30  # and what its commands take

    @property
    def argv(self) -> tuple[str, ...]:
        numbers = (str(self.link), str(self.seconds), self.socket, *map(str, self.peers))
        return ("sh", "-c", _SCRIPT, "link-test", self.rules, *numbers)


_NUMBER_KEYS = ("link", "cut_us", "down_ms", "switched_ms", "back_ms")
_TEXT_KEYS = ("ring", "carried", "shared", "lost", "held")


@dataclass(frozen=True)
class LinkRecord:
    """As far as it came; all is None or empty where no test ever was.

    *ring*: its number before. *carried*: whether the link carried traffic before. *shared*: whether others did then too. *cut_us*: Unix time by the node's
    clock. *down_ms*, *switched_ms*: from then until the link was down to every node, until another one carried; *back_ms*:
    from the end of the cut until it was connected again. *lost*: why it was given up, in a word. *held*: it came to its end.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", RECORD)

    link: int | None = None
    ring: str = ""
    carried: bool = False
    cut_us: int | None = None
    down_ms: int | None = None
    switched_ms: int | None = None
    back_ms: int | None = None
    lost: str = ""
    held: bool = False
    shared: bool = False

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            if "No such file or directory" in output.stderr:
                return cls()
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        said = dict(_parse_record_line(number, line) for number, line in enumerate(output.stdout.splitlines(), start=1))
        return cls(
            **{name: int(said[name]) for name in _NUMBER_KEYS if name in said},
            ring=said.get("ring", ""),
            carried=said.get("carried") == "yes",
            shared=said.get("shared") == "yes",
            lost=said.get("lost", ""),
            held=said.get("held") == "yes",
        )


def _parse_record_line(number: int, line: str) -> tuple[str, str]:
    key, _, value = line.partition("=")
    if key not in (*_NUMBER_KEYS, *_TEXT_KEYS) or (key in _NUMBER_KEYS and not (value.isascii() and value.isdecimal())):
        raise ParseError(f"line {number}: {line[:80]!r}")
    return key, value


_NOT_FOUND = 127


@dataclass(frozen=True)
class NftTables:
    """*names*: with their family, as in `inet filter`; None: nft is not installed."""

    ARGV: ClassVar[tuple[str, ...]] = ("nft", "-j", "list", "tables")

    names: tuple[str, ...] | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_FOUND:
            return cls(None)
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        try:
            found = [one["table"] for one in read_json(output.stdout)["nftables"] if "table" in one]
            return cls(tuple(sorted(f"{table['family']} {table['name']}" for table in found)))
        except (KeyError, TypeError) as error:
            raise ParseError(f"line 1: not a list of tables: {error}") from error

    @property
    def has_test(self) -> bool:
        return f"inet {TABLE}" in (self.names or ())


@dataclass(frozen=True)
class RevertTimer:
    """*at_us*: Unix time in microseconds by the node's clock; None: it is not armed."""

    ARGV: ClassVar[tuple[str, ...]] = ("systemctl", "list-timers", "--output=json", f"{UNIT}.timer")

    at_us: int | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        timers = read_json(output.stdout)
        try:
            return cls(next((int(timer["next"]) for timer in timers if timer["unit"] == f"{UNIT}.timer"), None))
        except (KeyError, TypeError, ValueError) as error:
            raise ParseError(f"line 1: not a list of timers: {error}") from error
