## A faster move_conditions.sh. The API derives nearly all of its answer from files that the placement model reads too.
## So this asks only about VMs with devices, where the rules change between versions, and only about as many as can be
## asked at once.
##
## Arguments: NODE
## Output: as move_conditions.sh, with "-" or "runs" for the exit code if the API was not asked.
## Exit codes: 0, even if pvesh fails; otherwise the failed command's, as for an unknown node.
##
@SETUP@
## A VM's PID file shows a start that pvestatd has not published yet.
runs() { read -r pid <"/run/qemu-server/$1.pid" && grep -qzx "$1" "/proc/$pid/cmdline"; } 2>/dev/null
count=0 asked=0 doubt='@HAS_DEVICES@|@HAS_CLIPBOARD@'
for file in qemu-server/*.conf lxc/*.conf; do
  [ -e "$file" ] || continue
  id=${file##*/}
  id=${id%.conf}
  count=$((count + 1))
  if [ "${file%%/*}" = @LXC@ ]; then
    echo "guest @LXC@ $id @NOT_ASKED@"
  elif grep -qE "$doubt" "$file"; then
    [ $((asked % @CONCURRENCY@)) -ne 0 ] || wait
    one @QEMU@ "$id" "$file" &
    asked=$((asked + 1))
    ## Always ask about the VNC clipboard: it depends on the running VM's machine version, which no file shows.
    [ "$asked" -lt @CONCURRENCY@ ] || doubt='@HAS_CLIPBOARD@'
  elif runs "$id"; then
    echo "guest @QEMU@ $id @RUNS@"
  else
    echo "guest @QEMU@ $id @NOT_ASKED@"
  fi
done
wait
[ "$asked" -eq 0 ] || cat "$all"/*.told
echo "all $count"
