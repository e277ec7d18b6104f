## Run restore.pl. With "stop", which the bot adds only after a person pressed Stop, tell that ticket's restore to end.
##
## Arguments: qemu|lxc VMID ARCHIVE STORAGE copy|return [stop TICKET_ID]
## Exit codes: those of restore.pl. With stop: 0 the restore has been told.
##
set -eu
if [ "${6-}" = @STOP@ ]; then
  : >"@RUNTIME_DIR@/$7.stop"
  exit 0
fi
exec perl -e '@RESTORE@' "$@" "@RUNTIME_DIR@/${@TICKET_VARIABLE@-}.stop"
