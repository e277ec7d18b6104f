## List what /etc/pve says about VMIDs outside the guests' own configurations.
## perl_read() adds its helper functions.
##
## Arguments: none.
## Output: these lines, then "end".
##   next-id OPTIONS
##   used FIRST LAST
##   permissions VMID, firewall VMID or ha-rule VMID
##   abandoned VMID NODE
## Exit codes: 0, unless /etc/pve is not mounted.
## Source: pve-guest-common 6.0.16, GuestID.pm; pve-access-control, AccessControl.pm: parse_user_config.
-e "/etc/pve/.members" or die "/etc/pve is not mounted\n";
/^next-id:\s*([\w=,]+)/ and print "next-id", $1 for file_lines("/etc/pve/datacenter.cfg");
/^(\d+)(?:-(\d+))?$/ and print "used", $1, $2 // $1 for file_lines("/etc/pve/virtual-guest/used-guest-ids");
m{^\s*acl:[^:]*:\s*/+vms/+(\d+)/*\s*:} and print "permissions", $1 for file_lines("/etc/pve/user.cfg");
/^(\d+)[.]fw$/ and print "firewall", $1 for names_in("/etc/pve/firewall");
for (grep /^\s+resources\s/, file_lines("/etc/pve/ha/rules.cfg")) { print "ha-rule", $_ for /(\d+)/g }
for my $node (names_in("/etc/pve/nodes")) {
    /^(\d+)[.]conf[.]abandoned$/ and print "abandoned", $1, $node for map names_in("/etc/pve/nodes/$node/$_"), "qemu-server", "lxc";
}
print "end";
