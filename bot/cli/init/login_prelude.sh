## The start of every script that inspects, installs or removes the read-only login.
##
## Arguments: USER BLOB RULE [ARGUMENT...]
##   BLOB      the base64 part of the login's public key
##   RULE      the login's sudoers lines
##   ARGUMENT  left in "$@" for the script that follows
## Exit codes: 1 USER has the user ID or the home of root; otherwise the script continues.
##
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
umask 022
cd /
export user="$1" blob="$2" rule="$3" reader=@READER_PATH@
shift 3
home=$(getent passwd "$user" | cut -d : -f 6)
keys="$home/.ssh/authorized_keys"
rule_file=/etc/sudoers.d/pve-cluster-bot-"$(printf %s "$user" | tr -c 'A-Za-z0-9_-' _)"
export rule_file
fail() { echo "$*" >&2; exit 1; }
if [ -n "$home" ] && { [ "$(id -u "$user")" = 0 ] || [ "$home" = /root ]; }; then
  fail "$user has the user ID or the home of root"
fi
# Print the first part of a path that root does not own, or that the user or everyone can write.
exposed() {
  for part in "$1" "$(readlink -m "$1")"; do
    while [ "$part" != . ]; do
      if [ -e "$part" ] && { [ -n "$(find -H "$part" -maxdepth 0 ! -user 0 -o -perm -002)" ] ||
        { [ -n "$home" ] && runuser -u "$user" -- test -w "$part"; }; }; then
        echo "$part"
        return 0
      fi
      [ "$part" != / ] || break
      part=$(dirname "$part")
    done
  done
  return 1
}
## The user may control its home, so root follows no path there.
as_owner() { if exposed "$keys" >/dev/null; then runuser -u "$user" -- "$@"; else "$@"; fi; }
# The per-command rules of releases up to 0.4.0.
old_rule() { printf '^%s ALL=(root) NOPASSWD: /usr/bin/timeout -k [0-9]* [0-9]* env LC_ALL\\\\=C ' "$user"; }
