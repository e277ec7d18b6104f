## Move a removed node's directory from /etc/pve/nodes into an archive.
##
## Arguments: NODE
## Exit codes: 0 archived and removed; 143 terminated; otherwise the failed command's. A failure names its stage.
##
set -eu
## The directory holds the node's private keys.
umask 077
node=$1
archive=@ARCHIVES@$node-$(date -u +%Y%m%dT%H%M%SZ).tar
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
cd @NODES_DIR@
tar -cf "$archive.part" -- "$node"
## Compare the archive with the directory, byte for byte, before anything is deleted.
tar -df "$archive.part"
## An archive without the .part suffix is complete, even after a power failure.
sync "$archive.part"
mv "$archive.part" "$archive"
sync @NODE_STATE_DIR@
echo "pve-cluster-bot: archive $archive"
at="removing; all of it is in $archive"
rm -rf -- "@NODES_DIR@/$node"
echo "pve-cluster-bot: removed @NODES_DIR@/$node"
