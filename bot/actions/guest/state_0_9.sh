## QUICK_STATE as 0.9.0 released it, for the readers of that release. It must never change.
##
## Arguments: TOOL VMID CONFIG_FILE
## Exit codes: 0 printed; 2 the guest is not on this node.
##
set -eu
id=$2 file=$3
is_ct() { [ -e "/etc/pve/local/lxc/$1.conf" ]; }
is_vm() { [ -e "/etc/pve/local/qemu-server/$1.conf" ]; }
vm_runs() { read -r pid <"/run/qemu-server/$1.pid" && grep -qzx ".*/qemu-server/$1.pid" "/proc/$pid/cmdline"; } 2>/dev/null
ct_runs() { grep -q " @.var.lib.lxc.$1.command$" /proc/net/unix; }
is_stopped() { if is_ct "$1"; then ! ct_runs "$1"; else is_vm "$1" && ! vm_runs "$1"; fi; }
run_state() {
  perl -MIO::Socket::UNIX -e '$SIG{ALRM} = sub { exit }; alarm 5; $qmp = IO::Socket::UNIX->new(shift) or exit; <$qmp>;
    for $command ("qmp_capabilities", "query-status") {
      print $qmp qq({"execute": "$command"}\n); do { $_ = <$qmp> // exit } until /^[{]"(return|error)"/ }
    print /"status": "([\w-]+)"/' "/run/qemu-server/$1.qmp" || :
}
guest_status() {
  if is_stopped "$1"; then echo stopped
  elif is_ct "$1"; then echo running
  elif is_vm "$1"; then qmp_status=$(run_state "$1"); echo "${qmp_status:-running}"
  else echo "guest $1 is not on this node" >&2; return 2; fi
}
guest_pid() {
  if is_ct "$1"; then lxc-info -n "$1" -p | sed -n 's/^PID: *//p'; elif vm_runs "$1"; then echo "$pid"; fi
}
last_reset() {
  grep -hs "^UPID:[^ ]*:qmreset:$1:.* OK\$" /var/log/pve/tasks/index.1 /var/log/pve/tasks/index | tail -n 1 | cut -d: -f3-5
}
is_stopped "$id" || guest_pid "$id" | sed 's/^/pid: /'
printf 'status: '
guest_status "$id"
[ -n "${qmp_status-unasked}" ] || echo 'monitor: silent'
last_reset "$id" | sed 's/^/reset: /'
awk '/^\[/ { on = tolower($0) ~ /^\[(pve:)?pending\]/; next }
  on && $1 == "delete:" { print "pending: " $2; next }
  on && /^[a-z][a-z0-9._-]*:/ { sub(/:.*/, ""); print "pending: " $0 }' "$file"
