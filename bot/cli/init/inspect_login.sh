## Print the state of the read-only login as "KIND VALUE" lines, and change nothing.
##
## Arguments: none. It follows login_prelude.sh, and uses its variables and functions.
## Exit codes: 0 inspected; 1 root's key files cannot be listed or read.

if [ -n "$home" ]; then
  echo "description $(getent passwd "$user" | cut -d : -f 5)"
  id -nG "$user" | tr ' ' '\n' | sed '1d; s/^/group /'
  exposed "$keys" | sed 's/^/exposed /'
  as_owner find -L "$keys" -maxdepth 0 -type f -exec head -c 1000000 {} \; 2>/dev/null | awk '{ print "key " $0 }'
  sudo -n -l -U "$user" 2>/dev/null | sed 's/^/listing /'
fi
if command -v visudo >/dev/null; then echo "sudo installed"; fi
## A reader that anyone but root could replace does not count as installed.
if [ -f "$reader" ] && [ "$(stat -c %a "$reader")" = 755 ] && ! exposed "$reader" >/dev/null; then
  echo "reader $(sha256sum <"$reader" | cut -d ' ' -f 1)"
fi
grep -sxF -e "$rule" "$rule_file" | sed 's/^/rule /'
grep -sl -e "$(old_rule)" /etc/sudoers /etc/sudoers.d/* | sed 's/^/old /'
## A QDevice host may have another SSH server.
configured=''
if settings=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1 2>/dev/null); then
  configured=$(printf '%s\n' "$settings" | sed -n 's/^authorizedkeysfile //Ip')
  [ -n "$configured" ] || fail "sshd -T lists no AuthorizedKeysFile"
fi
## Look for the key in every file that could let it log in as root. Proxmox VE merges authorized_keys.org back into the
## shared file (PVE::Cluster::Setup, ssh_merge_keys).
{
  printf '%s\n' /etc/pve/priv/authorized_keys .ssh/authorized_keys .ssh/authorized_keys2 .ssh/authorized_keys.org
  printf %s "$configured" | tr ' ' '\n'
} | sed 's|%h|/root|; s|%u|root|; s|%U|0|; s|^[^/]|/root/&|' | xargs -d '\n' readlink -m | sort -u |
  while read -r file; do
    [ -e "$file" ] || continue
    lines=$(grep -aF -e "$blob" "$file") || [ $? = 1 ] || fail "cannot read $file"
    printf '%s\n' "$lines" | awk -v file="$file" 'NF { print "root " file " " $0 }'
  done
