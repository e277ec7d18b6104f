"""The scripts that stand for other programs, answered from the programs of a field-case node."""

import re


def answer_shortened(node, argv):
    """Return (exit status, stdout, stderr), or None for any other command."""
    match argv:
        case ("sh", "-c", script, "config-digest"):
            _, sums, absent = node.run(script.partition(";")[0].split())
            status, rrd, stderr = node.run(["cat", "/etc/pve/.rrd"])
            times = "".join(re.findall(r"(?m)^pve2?-node.*\n", rrd))
            return 2 if status else int(not times), sums + times, absent + stderr
        case ("sh", "-c", script, "link-stats"):
            status, stdout, stderr = node.run(["corosync-cmapctl", "-m", "stats", "stats.knet"])
            wanted = re.compile(r"\b({})\b".format(script.split("'")[1]))
            return status, "".join(filter(wanted.search, stdout.splitlines(keepends=True))), stderr
        case ("sh", "-c", _, "root-inodes"):
            return node.run(["df", "--output=itotal,iavail", "/"])
        case ("perl", "-le", _, "cluster-resources"):
            return node.run(["pvesh", "get", "/cluster/resources", "--output-format", "json"])
        case ("perl", "-le", _, "certificates"):
            paths = ("pve-root-ca.pem", "local/pve-ssl.pem", "local/pveproxy-ssl.pem")
            return node.run(["head", "-v", "-c", "65536", *(f"/etc/pve/{path}" for path in paths)])
    return None
