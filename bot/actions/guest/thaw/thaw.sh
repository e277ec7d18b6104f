## Thaw a VM, unless an operation still needs its freeze.
##
## Arguments: VMID
## Exit codes: 0 its agent reports that it is thawed; 1 it does not, or was not asked; otherwise a read failed.
##
set -eu
id=$1
## `qm guest cmd` would release the agent between the test for a running freeze and the thaw.
fsfreeze_thaw() {
  perl -le @PERL@ "$1"
}
## Another client, such as the bot's own monitoring, has the agent only for a moment.
for _ in 1 2 3; do
  state=$(fsfreeze_thaw "$id")
  case $state in busy | no-answer) sleep 1 ;; *) break ;; esac
done
case $state in
  thawed) echo "@THAWED@"; exit 0 ;;
  backup | snapshot | clone | replication | import) why="a running $state may need the freeze" ;;
  frozen*) why="it is still frozen. Its guest agent answered:${state#frozen}" ;;
  stuck) why="its guest agent has not finished the thaw in @THAW_S@ s" ;;
  stopped) why="it is not running" ;;
  *) why="its guest agent cannot be asked ($state)" ;;
esac
echo "ERROR: VM $id was not thawed: $why" >&2
exit 1
