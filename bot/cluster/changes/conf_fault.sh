## A function of conf_swap.sh that prints why `holds` fails, or nothing if it finds no reason.
##
## Arguments: the links that must be connected. It also reads $version.
## Exit codes: awk's, or 0. The caller rolls back either way.
##
fault() {
  running=$(corosync-cmapctl -g totem.config_version 2>/dev/null) || { echo "corosync did not answer"; return; }
  [ "${running##* }" = "$version" ] || { echo "corosync did not load version $version"; return; }
  ## `corosync-cfgtool -n` lists only the peers that some link reaches, so the node list supplies the others.
  { corosync-cmapctl nodelist.node.; corosync-cfgtool -n; } | awk -v links="$*" '
    function report(subject, link,    i, peers) {
      for (i = 0; i in id; i++) {
        if (id[i] == self) here = name[i]
        else if (!((id[i], link) in up)) peers = peers (peers ? ", " : "") name[i]
      }
      if (peers) faults = faults (faults ? "; " : "") subject " did not connect " here " to " peers
    }
    { split($1, key, ".") }
    key[4] == "name" { name[key[3]] = $NF }
    key[4] == "nodeid" { id[key[3]] = $NF }
    /^Local node ID/ { self = $4 + 0 }
    /^nodeid:/ { peer = $2 }
    /LINK: .* connected / { up[peer, $2] = up[peer, "any"] = 1 }
    END {
      count = split(links, wanted)
      for (n = 1; n <= count; n++) report("link " wanted[n], wanted[n])
      if (!count) report("corosync", "any")
      if (self) print faults
    }'
}
