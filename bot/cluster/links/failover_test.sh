## Cut one corosync link of this node for a while, and verify that another link takes over.
##
## Arguments: RULES LINK SECONDS SOCKET PEER...
##   RULES   the nft transaction that cuts the link
##   SOCKET  corosync's address and port on the link, as ss prints them
##   PEER    the node ID of another member
## Output: "KEY=VALUE" lines in the file RECORD, which `LinkRecord` parses.
## Exit codes: 0 membership held and the link is back; 1 refused before the cut, or the test failed; 143 terminated;
##   otherwise the failed command's. Every exit ends the cut, or leaves that to the timer.
##
set -eu
umask 077
rules=$1 link=$2 seconds=$3 socket=$4
shift 4
peers=" $* " count=$#
at="looking; nothing was cut" armed="" placed=""
say() { echo "pve-cluster-bot: $*"; }
keep() { echo "$*" >>@RECORD@; }
stop() { say "$*" >&2; exit 1; }
lost() { keep "lost=$1"; shift; stop "$*"; }
## Monotonic time in hundredths of a second. `since` prints milliseconds.
now() { read -r up _ </proc/uptime; echo "${up%.*}${up#*.}"; }
since() { echo "$(( $(now) - $1 ))0"; }
## The ring ID reveals any membership change, even between two polls.
standing() { corosync-quorumtool -s 2>/dev/null | sed -n 's/^Ring ID: *//p; s/^Quorate: *//p' | xargs echo; }
ended() {
  code=$?
  trap - EXIT
  ## systemd signals every process of the unit, including the cleanup commands.
  trap '' TERM
  if [ -n "$placed" ] && ! nft '@DROP_TABLE@'; then
    say "the table @TABLE@ is still there: its timer takes it away, or: @DELETE@" >&2
  elif [ -n "$armed" ]; then
    systemctl stop @UNIT@.timer || :
  fi
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}
trap ended EXIT
trap 'exit 143' TERM
## Count the peers connected on this link and on any other, and the data packets of both.
look() {
  corosync-cmapctl -m stats stats.knet 2>/dev/null | awk -v link="$link" -v peers="$peers" '
    $1 !~ /^stats\.knet\.node[0-9]+\.link[0-9]+\.(connected|[rt]x_data_packets)$/ { next }
    { split($1, part, "."); node = substr(part[3], 5); own = substr(part[4], 5) == link }
    !index(peers, " " node " ") { next }
    part[5] == "connected" { if ($NF == 1 && own) up++; if ($NF == 1 && !own) reached[node] = 1; next }
    own { through += $NF; next }
    { beside += $NF }
    END { for (node in reached) n++; printf "%d %d %.0f %.0f\n", up, n, through, beside }'
}
see() {
  read -r connected reached through beside <<SEEN
$(look)
SEEN
}
whole() {
  [ "$connected" -eq "$count" ] || stop "link $link is not connected to every node"
  [ "$reached" -eq "$count" ] || stop "no other link is connected to every node"
}

see
whole
ss -Huan | awk '{ print $4 }' | grep -qxF -e "$socket" || stop "corosync does not use $socket"
if nft list table inet @TABLE@ >/dev/null 2>&1; then stop "the table @TABLE@ of another test is there"; fi
before=$(standing)
carried=no own=$through shared=no others=$beside
## knet takes ten times longer to detect the failure of a link that just came up, shrinking by a second per second
## (observed), so an early cut would lose a member. The wait also shows which links carry traffic: with link_mode rr or
## active, a packet on another link is not a failover.
calm=$(now)
while [ "$(since "$calm")" -lt @STABLE_S@000 ]; do
  sleep 1
  see
  whole
  [ "$(standing)" = "$before" ] || stop "a member came or went just now"
  [ "$own" = "$through" ] || carried=yes
  [ "$others" = "$beside" ] || shared=yes
done
: >@RECORD@
keep "link=$link"
keep "ring=${before%% *}"
keep "carried=$carried"
keep "shared=$shared"

at="arming the timer; nothing was cut"
## By default a timer may be a minute late (systemd.timer(5)).
systemd-run --quiet --collect --unit=@UNIT@ --on-active="$((seconds + @GRACE_S@))s" \
  --timer-property=AccuracySec=100ms nft '@DROP_TABLE@'
armed=yes
## Checked before and after adding the rules, so that a paused script cannot cut without a timer.
systemctl is-active --quiet @UNIT@.timer
say "armed: what is cut ends in $((seconds + @GRACE_S@)) s, whatever happens"

## Repeat the checks right before the cut, because the earlier ones took seconds.
at="looking again; nothing was cut"
[ "$(standing)" = "$before" ] || stop "the ring is another, or the quorum is lost"
see
whole
at="cutting"
was=$beside down="" switched=""
## `journalctl --unit` shows root's entries with OBJECT_SYSTEMD_UNIT (systemd 252); see failover_log.py.
printf '%s\n' OBJECT_SYSTEMD_UNIT=corosync.service \
  "MESSAGE=@MARKER@" | logger --journald || :
keep "cut_us=$(date +%s%6N)"
## Set in advance, because an interrupted nft may already have applied the rules.
placed=yes
cut=$(now)
printf '%s' "$rules" | nft -f -
systemctl is-active --quiet @UNIT@.timer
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
nft '@DROP_TABLE@'
placed=""
lifted=$(now)
systemctl stop @UNIT@.timer
armed=""
at="waiting for the link to come back; nothing is cut any more"
while see; [ "$connected" -ne "$count" ]; do
  [ "$(since "$lifted")" -lt @RECONNECT_S@000 ] || lost not-back "the link is not connected again after @RECONNECT_S@ s"
  sleep 0.1
done
back=$(since "$lifted")
keep "back_ms=$back"
[ "$(standing)" = "$before" ] || lost ring-after "the ring is another, or the quorum is lost"
keep "held=yes"
how="others carried all the while"
[ "$carried$shared" != yesno ] || how="another one carried after $switched ms"
say "link $link: down after $down ms, $how, back $back ms after the end of the cut"
say "@QUORUM_HELD@"
