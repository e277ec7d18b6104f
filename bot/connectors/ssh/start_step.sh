## Store a step's guard, command and secret, which arrive in that order on stdin, then start its systemd unit.
## Also delete the expired output of earlier steps.
##
## Arguments: TICKET_ID GUARD_BYTES COMMAND_BYTES SECRET_BYTES systemd-run ARGUMENT...
## Exit codes: 1 a part is incomplete or differs from its existing file, and nothing was started; otherwise
##   systemd-run's.
##
set -eu
umask 077
mkdir -p @NODE_STATE_DIR@ @SECRETS_DIR@
## take FILE BYTES: an existing file is never replaced, as a unit may be about to read it.
take() {
  new="$1.$$"
  head -c "$2" > "$new" && [ "$(wc -c < "$new")" -eq "$2" ] || { rm -f "$new"; exit 1; }
  failed=0
  ln -T "$new" "$1" 2>/dev/null || cmp "$new" "$1" >&2 || failed=1
  rm -f "$new"
  return "$failed"
}
take "@NODE_STATE_DIR@/$1.guard" "$2"
take "@NODE_STATE_DIR@/$1.run" "$3"
[ "$4" -eq 0 ] || take "@SECRETS_DIR@/$1.in" "$4"
## The unit runs this when it ends. The result is linked into place, so that it appears complete and the first one
## stays.
cat > "@NODE_STATE_DIR@/$1.$$" <<'END'
rm -f "@SECRETS_DIR@/$1.in"
result="@NODE_STATE_DIR@/$1.result"
echo $SERVICE_RESULT $EXIT_CODE $EXIT_STATUS > "$result.$$" && ln -T "$result.$$" "$result" 2>/dev/null
rm -f "$result.$$"
sync "$result" @NODE_STATE_DIR@
END
mv -f "@NODE_STATE_DIR@/$1.$$" @NODE_STATE_DIR@/ended
## Output is not redacted, so it expires. Tickets and results stay, and a failure here must not cost the step.
list_expired_output() {
  find @NODE_STATE_DIR@ -maxdepth 1 -type f -mmin +@OUTPUT_KEPT_MIN@ -regex '.*/[a-z0-9-]+\.\(out\|err\)' |
    while read -r file; do
      step=${file%.*}
      ## A step that its node's crash has ended has no result.
      [ -s "$step.result" ] ||
        [ "$(systemctl show --property=ActiveState "pve-cluster-bot-${step##*/}.service")" = ActiveState=inactive ] ||
        continue
      echo "$file"
    done
}
{ list_expired_output | xargs -r rm -f; } 2>/dev/null || :
shift 4
exec "$@"
