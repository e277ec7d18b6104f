## Summarize the kernel's recent faults and OOM kills. Kept for installed readers that lack kernel_log.pl.
##
## Arguments: none.
## Output: one record per line, then "end". "failed" marks a failed query, and "partial" a limit that was reached.
## Exit codes: 0, unless awk fails.
##
## --lines bounds the cost of a flood, which --grep would not.
log() { journalctl -k -b --no-pager --all --output=short-unix --lines=10000 "$@" || echo failed; echo end; }
echo "now $(date +%s) $(cat /proc/uptime)"
## Errors and warnings have a limit each. A corrected machine check is logged as information, so it is looked up by
## text.
found=$({ log @SINCE@ --priority=err; log @SINCE@ --priority=warning..warning
  log @SINCE@ 'MESSAGE=mce: [Hardware Error]: Machine check events logged'; } | awk '
/^failed$/ { print }
/^end$/ { if (lines >= 10000) print "partial"; lines = 0 }
!/^[0-9]/ { next }
{ lines++; text = $0 }
!sub(/^[^ ]+ [^ ]+ kernel: /, "", text) || /critical target error.*(DISCARD|WRITE_ZEROES)/ { next }
text ~ /^(Memory cgroup out|Out) of memory.*: Killed process/ {
  k = text ~ /^Out|[(]kvm[)]/; kill[k, kills[k]++ % 20] = $0; next }
{ @VOLATILE@ }
match(text, "^(@WANTED@)") { key = substr(text, 1, RLENGTH)
  if (!(key in count) && ++keys > 100) { if (keys == 101) print "partial"; next }
  count[key]++; last[key] = $0 }
END { for (key in count) print "fault", count[key], substr(last[key], 1, 300)
  for (k = 0; k < 2; k++) if (kills[k]) { from = ""
    for (i = kills[k] > 20 ? kills[k] - 20 : 0; i < kills[k]; i++) {
      print "kill", substr(kill[k, i % 20], 1, 160); split(kill[k, i % 20], at, "."); if (from == "") from = at[1] }
    print "kills", from, at[1], k ? kills[k] : 0 } }') || exit
printf '%s\n' "$found"
printf '%s\n' "$found" | while read -r word from to _; do
  ## The cgroup of a killed process is also logged as information, so it is looked up by time.
  [ "$word" = kills ] && log --since="@$((from - 10))" --until="@$((to + 1))" |
    grep -a '^[0-9.]* [^ ]* kernel: oom-kill:' | tail -n 20 | sed 's/^/victim /'
done
## Map the kernel's device names to disks and volumes.
case $found in *fault*)
  for disk in /sys/class/ata_port/*/device/host*/target*/*/block/*; do [ -e "$disk" ] && echo "ata $disk"; done
  for map in $(grep -ls ^mpath- /sys/block/dm-*/dm/uuid); do echo paths $(ls "${map%/dm/uuid}/slaves"); done
  for dm in $(printf '%s\n' "$found" | grep -aoE 'dm-[0-9]+' | sort -u); do
    echo "name $dm $(cat "/sys/block/$dm/dm/name" 2>/dev/null)"
  done
esac
echo end
