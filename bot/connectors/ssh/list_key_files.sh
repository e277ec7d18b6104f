## Print the files in which sshd looks for root's keys on this connection, and change nothing.
##
## Arguments: none. It runs in a login of root, which sets SSH_CONNECTION.
## Exit codes: 0 listed; 3 sshd names no key files; otherwise sshd's settings or a file cannot be read.
##
## After "client ADDRESS" and "authority FILE", each file is a line "KIND PATH", followed by "key LINE" for its lines:
##   shared   Proxmox VE manages it
##   absent   the same, but it is missing and /etc/pve is not mounted
##   local    it can take a copy
##   other    it also admits other users, is a pattern, or applies only to some clients
##   ignored  StrictModes rejects it
set -euf
PATH=$PATH:/usr/sbin
read -r client _ address port <<END
${SSH_CONNECTION:?}
END
settings=$(sshd -T -C "user=root,host=$client,addr=$client,laddr=$address,lport=$port")
## inspect_login.sh asks in this way, and must find every copy in order to remove it.
general=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1 | sed -n 's/^authorizedkeysfile //Ip')
## OpenSSH prints the names in lower case before 10.4, and in mixed case since.
setting() { printf '%s\n' "$settings" | sed -n "s/^$1 //Ip"; }
if [ -z "$general" ] || [ -z "$(setting authorizedkeysfile)" ]; then
  echo "sshd -T lists no AuthorizedKeysFile" >&2
  exit 3
fi
is_exposed() {
  part=$1
  while [ -n "$part" ]; do
    if [ -e "$part" ] && [ -n "$(find "$part" -maxdepth 0 ! -user "$(id -u)" -o -perm /022)" ]; then return 0; fi
    [ "$part" != /root ] || break
    part=${part%/*}
  done
  return 1
}
echo "client $client"
echo "authority $(setting trustedusercakeys)"
for pattern in $(setting authorizedkeysfile); do
  [ "$pattern" != none ] || continue
  file=$(readlink -m "$(printf %s "$pattern" | sed 's|%h|/root|; s|%u|root|; s|%U|0|; s|^[^/]|/root/&|')")
  case $pattern in *%[huU]* | /root/* | [!/]*) kind=local ;; *) kind=other ;; esac
  case " $general " in *" $pattern "*) ;; *) kind=other ;; esac
  case $file in
    ## pvecm updatecerts merges the last two into /etc/pve, even if they are plain files (PVE::Cluster::Setup).
    /etc/pve/* | /root/.ssh/authorized_keys | /root/.ssh/authorized_keys.org)
      if [ -f "$file" ] || [ -e /etc/pve/.members ]; then kind=shared; else kind=absent; fi ;;
    *[!A-Za-z0-9_./-]*) kind=other ;;
    *) if [ "$(setting strictmodes)" = yes ] && is_exposed "$file"; then kind=ignored; fi ;;
  esac
  echo "$kind $file"
  [ ! -f "$file" ] || awk '{ print "key " $0 }' "$file"
done
