## Move the cluster's CA certificate and key from /etc/pve into an archive, or a node's files if CA_FILES is empty.
##
## Arguments: the node's files, relative to /etc/pve.
## Exit codes: 0 archived and removed; 143 terminated; otherwise the failed command's. A failure names its stage.
##
set -eu
## The archive holds the CA's private key.
umask 077
archive=@ARCHIVE_PREFIX@$(date -u +%Y%m%dT%H%M%SZ).tar
at="archiving; nothing was removed"
ended() {
  code=$?
  trap - EXIT
  ## systemd signals every process of the unit, including the cleanup commands.
  trap '' TERM
  rm -f "$archive.part"
  [ "$code" -eq 0 ] || echo "pve-cluster-bot: STOPPED with exit code $code while $at" >&2
  exit "$code"
}
trap ended EXIT
trap 'exit 143' TERM
cd /etc/pve
for file in @CA_FILES@; do
  [ ! -e "$file" ] || set -- "$@" "$file"
done
tar -cf "$archive.part" -- "$@"
## Verify the archive byte by byte before anything is removed.
tar -df "$archive.part"
## An archive without the .part suffix is complete, even after a power failure.
sync "$archive.part"
mv "$archive.part" "$archive"
sync @NODE_STATE_DIR@
echo "pve-cluster-bot: archive $archive"
at="removing; all of it is in $archive"
rm -f -- "$@"
echo "pve-cluster-bot: removed $*"
