## Ask the API what prevents the migration of each guest of a node.
##
## Arguments: NODE
## Output: for each guest "guest TYPE VMID EXIT_CODE", pvesh's answer after "+" and config lines after "|". Then "all
##   COUNT".
## Exit codes: 0, even if pvesh fails; otherwise the failed command's, as for an unknown node.
##
set -eu
node=$1
cd "/etc/pve/nodes/$node"
all=$(mktemp -d)
trap 'rm -rf "$all"' EXIT
## one TYPE VMID CONFIG: a pvesh call takes about a second, so several run in parallel, each writing to its own file.
one() {
  code=0
  pvesh get "/nodes/$node/$1/$2/migrate" --output-format json >"$all/$1-$2.said" 2>"$all/$1-$2.why" || code=$?
  [ "$code" -eq 0 ] || mv "$all/$1-$2.why" "$all/$1-$2.said"
  {
    echo "guest $1 $2 $code"
    sed 's/^/+/' "$all/$1-$2.said"
    [ -z "$(tail -c 1 "$all/$1-$2.said")" ] || echo
    grep -E '@KEYS@' "$3" | sed 's/^/|/' || true
  } >"$all/$1-$2.told"
}
## Everything above is also the SETUP of shared_move_conditions.sh.
count=0
for file in qemu-server/*.conf lxc/*.conf; do
  [ -e "$file" ] || continue
  ## RANGE_SCRIPT in migration.py inserts its filter after this line.
  id=${file##*/}
  kind=@LXC@
  [ "${file%%/*}" = @LXC@ ] || kind=@QEMU@
  one "$kind" "${id%.conf}" "$file" &
  count=$((count + 1))
  [ $((count % @CONCURRENCY@)) -ne 0 ] || wait
done
wait
[ "$count" -eq 0 ] || cat "$all"/*.told
echo "all $count"
