## A faster move_conditions.sh. The API derives nearly all of its answer from files that the placement model reads too.
## So this asks only about a few VMs with devices, where the rules change between versions, and loads the API once.
##
## Arguments: NODE
## Output: as move_conditions.sh, with "-" or "runs" for the exit code if the API was not asked.
## Exit codes: 0, even if the API fails; otherwise the failed command's, as for an unknown node.
##
@SETUP@
## A VM's PID file shows a start that pvestatd has not published yet.
runs() { read -r pid <"/run/qemu-server/$1.pid" && grep -qzx "$1" "/proc/$pid/cmdline"; } 2>/dev/null
count=0 doubt='@HAS_DEVICES@|@HAS_CLIPBOARD@'
## The arguments become the VMs to ask about.
set --
for file in qemu-server/*.conf lxc/*.conf; do
  [ -e "$file" ] || continue
  id=${file##*/}
  id=${id%.conf}
  count=$((count + 1))
  if [ "${file%%/*}" = @LXC@ ]; then
    echo "guest @LXC@ $id @NOT_ASKED@"
  elif grep -qE "$doubt" "$file"; then
    set -- "$@" "$id"
    ## Always ask about the VNC clipboard: it depends on the running VM's machine version, which no file shows.
    [ "$#" -lt @CONCURRENCY@ ] || doubt='@HAS_CLIPBOARD@'
  elif runs "$id"; then
    echo "guest @QEMU@ $id @RUNS@"
  else
    echo "guest @QEMU@ $id @NOT_ASKED@"
  fi
done
[ "$#" -eq 0 ] || perl -e '@ASK_API@' "$all" "$node" "$@" >/dev/null 2>&1 || :
for id; do
  file=qemu-server/$id.conf
  if [ -s "$all/$id" ]; then
    cat "$all/$id"
    grep -E '@KEYS@' "$file" | sed 's/^/|/'
  else
    ## Perl could not load the API, whose modules are not a stable interface.
    one @QEMU@ "$id" "$file"
    cat "$all/@QEMU@-$id.told"
  fi
done
echo "all $count"
