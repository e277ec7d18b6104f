## Check that every placement group is active without the OSDs that are down. `safe-to-destroy` cannot replace this: it
## refuses as long as any group is undersized, which with three hosts lasts until the node is replaced.
##
## Arguments: POOL_ID=COPIES for each pool: the approved least number of copies.
## Exit codes: 0 the data survives; 75 (NOT_YET) after a line for each obstacle.
##
@COMMON@
query osd dump
up=$(lines | sed -n 's/^osd\.\([0-9]*\) up .*/\1/p' | xargs)
## `ceph status` is not asked: it keeps old states without a manager.
query_json pg stat
lines | grep -q 'unfound_objects:[1-9]' && refuse 'some objects are unfound'
total=$(lines | sed -n 's/.*num_pgs:\([0-9]*\).*/\1/p')
query_json pg dump pgs_brief
lines | grep -q pg_ready:true || refuse 'the manager has not heard from all OSDs'
unsafe=$(lines | tr '{' '\n' | awk -v up=" $up " -v total="$total" -v approved="$*" '
  function field(name,  text) {
    text = $0; sub(".*" name ":[[]?", "", text); sub(/(]|,[a-z]).*/, "", text); return text
  }
  BEGIN { n = split(approved, words, /[ =]/); for (i = 1; i < n; i += 2) needed[words[i]] = words[i + 1] }
  /^pgid:/ {
    seen++; state = field("state"); copies = 0; why = ""; split(field("pgid"), id, ".")
    ## A state is old while its acting set has an OSD that is down. 2147483647 stands for a missing shard.
    for (i = split(field("acting"), osds, ","); i > 0; i--)
      if (index(up, " " osds[i] " ")) copies++; else if (osds[i] != "2147483647") why = "with an outdated state"
    if (copies < needed[id[1]] + 0) why = "with fewer copies than approved"
    if (state !~ /(^|[+])active([+]|$)/ || state ~ /@UNSAFE_PG_STATES@/) why = state
    if (why != "") count[why]++
  }
  END { for (why in count) print count[why], why; if (total == "" || seen != total + 0) print "not all listed" }
') || unsafe='not checked'
[ -z "$unsafe" ] || refuse "placement groups: $(echo "$unsafe" | paste -sd, - | sed 's/,/, /g')"
exit $result
