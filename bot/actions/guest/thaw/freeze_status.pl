## Part of guest_agent.pl: go on only if the agent reports a freeze that no operation needs.
## The agent serves one client at a time, so no other freeze can begin until this script ends.
##
## Arguments: those of that script.
## Output: thawed, refused, or as running_freeze.pl.
## Exit codes: as running_freeze.pl.
finish("thawed") if $reply =~ /"return": ?"thawed"/;
finish("refused") if $reply !~ /"return": ?"frozen"/;
finish_if_needed();
