## Check once how far a reboot or power-off has come. boot.py fills in KERNEL, RUNNING, BOOTED and ACTION for each.
##
## Arguments: NODE OLD_BOOT_ID, and for a reboot the expected KERNEL.
## Exit codes: 0 rebooted; 75 (NOT_YET) ask again; 1 the shutdown did not begin, or the node booted the wrong kernel, or
##   booted after a power-off.
##
set -u
node=$1 old=$2@KERNEL@
@IS_PENDING@
not_yet() { echo "$*"; exit @NOT_YET@; }
## A shutdown may kill any command of this probe, so only a complete answer counts as a failure.
trap 'not_yet "$node is shutting down"' HUP TERM
boot=$(cat @BOOT_ID@)@RUNNING@ || not_yet "cannot read the boot ID"
if [ "$boot" != "$old" ]; then
  @BOOTED@
fi
## This also sets $status.
is_pending && pending=yes || pending=
state=$(@SYSTEM_STATE@ 2>/dev/null)
if [ "$state" = stopping ]; then
  held=$(@LIST_JOBS@ 2>/dev/null | awk '$4 == "running" { printf "%s%s %s", n++ ? ", " : "", $2, $3 }')
  watchdog=$(ls -d @WATCHDOG_MARKER@ 2>/dev/null)
  not_yet "$node is shutting down${watchdog:+ with its HA watchdog armed}${held:+, and waits for: $held}"
fi
[ -z "$pending" ] || not_yet "${status#* }"
case $state in
  running|degraded|starting|maintenance) ;;
  *) not_yet "$node is shutting down" ;;
esac
case ${status#* } in
  "@ARMED@") why="the timer missed its @WINDOW_S@ s deadline" ;;
  "@REQUESTED@") why="systemd did not begin the shutdown within @SHUTDOWN_S@ s" ;;
  *) why=${status#* } ;;
esac
echo "$node did not @ACTION@: $why"
exit 1
