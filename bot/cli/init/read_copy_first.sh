## Make sshd read the key copy before the file in /etc/pve. On any failure, its configuration stays as it was.
##
## Arguments: none. It runs in a login of root, which sets SSH_CONNECTION.
## Exit codes: 0 sshd has the new order; otherwise nothing has changed.
set -eu
umask 022
PATH=$PATH:/usr/sbin
file=@DROP_IN@
order='.ssh/authorized_keys2 .ssh/authorized_keys'
read -r client _ address port <<END
${SSH_CONNECTION:?}
END
fail() { echo "$*" >&2; exit 1; }
key_files() { sshd -T "$@" | sed -n 's/^authorizedkeysfile //Ip'; }

## The setting applies to every user, so it may only swap the files that all of them already have.
[ "$(key_files)" = '.ssh/authorized_keys .ssh/authorized_keys2' ] || fail "AuthorizedKeysFile is not the default"
[ ! -e "$file" ] || fail "$file already exists"
trap 'rm -f "$file"' EXIT
trap 'exit 1' HUP TERM
echo "AuthorizedKeysFile $order" >"$file"
effective=$(key_files -C "user=root,host=$client,addr=$client,laddr=$address,lport=$port")
[ "$effective" = "$order" ] || fail "sshd does not include $file, or another setting overrides it"
## After a reload, an sshd that a socket unit started may be unable to bind its port. Both keep open connections.
if systemctl is-active --quiet ssh.socket; then systemctl try-restart ssh; else systemctl reload ssh; fi
trap - EXIT
