## List each guest's last task, failed start and unexpected exit. Kept for installed readers that lack guest_exits.pl.
##
## Arguments: none.
## Output: one record per line, then "end". "failed" marks a failed query.
## Exit codes: 0, unless awk fails.
##
## --lines bounds each query, which --grep would not.
log() { journalctl -b -q --no-pager --output=short-unix "$@" || echo failed; }
found=$({ grep -ahs ^UPID: @DIRECTORY@/index.1 @DIRECTORY@/index @DIRECTORY@/active
  log -t systemd --priority=warning --lines=2000; log -t qmeventd --lines=2000; } | awk '
/^failed$/ { print }
## Task times are hexadecimal and of equal length, so they compare as strings.
/^UPID:/ { split($1, upid, ":"); id = upid[7]; key = upid[5] "-" upid[4]; end = ($2 ~ /^[01]$/) ? 3 : 2
  if (upid[6] == "startall" && NF < end) print "startall", upid[5]
  if (upid[6] !~ /^(qm|vz)(start|stop|shutdown|suspend|reboot|m?igrate|create|restore|rollback|destroy)$/) next
  if (/already running/ || key < last[id]) next
  last[id] = key; starts[id] = upid[6] ~ /start$/; task[id] = $0
  fails[id] = starts[id] && NF > end && $(end + 1) !~ /^(OK|WARNINGS:)$/
  until[id] = "x" (starts[id] ? upid[5] : NF < end ? "FFFFFFFF" : $end); next }
$4 ~ /^([0-9]+[.]scope|pve-container@[0-9]+[.]service):$/ && /Failed with result .(oom-kill|signal|core-dump)/ {
  id = $4; gsub(/[^0-9]/, "", id); unit[id] = $0 }
## The exit of a VM is the first one after its last task, because a backup also starts and ends QEMU.
/ Starting cleanup for [0-9]+$/ { id = $NF
  if (!(id in task) || (!(id in gone) && sprintf("x%08X", $1 - (starts[id] ? 0 : @SETTLE_S@)) > until[id]))
    gone[id] = substr($1, 1, index($1, ".") - 1) }
END { for (id in task) print "task", id, starts[id] ? "start" : "other", substr(until[id], 2)
  for (id in task) if (fails[id]) print "start", id, substr(task[id], 1, 500)
  for (id in unit) print "unit", id, unit[id]
  for (id in gone) print "exit", starts[id] + 0, gone[id], id }') || exit
printf '%s\n' "$found"
printf '%s\n' "$found" | sed -n 's/^start \([0-9][0-9]*\) .*/\1/p' | while read -r id; do
  cat /etc/pve/local/qemu-server/$id.conf /etc/pve/local/lxc/$id.conf 2>/dev/null |
    sed -n "/^\[/q; s/^onboot: *\(1\|on\|yes\|true\) *$/onboot $id/p"
done
printf '%s\n' "$found" | grep ^exit | sort -r | head -n 8 | while read -r _ _ at _; do
  log --since=@$((at - @WINDOW_S@)) --until=@$((at + 1)) --lines=1000 | grep -aE '^failed$|@CRASH@' |
    tail -n 5 | cut -c -400 | sed '/^failed$/!s/^/crash /'
done
echo end
