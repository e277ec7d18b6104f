## Follows freeze_status.pl: thaw the VM over the same connection, and ask its agent again.
##
## Arguments: those of guest_agent.pl.
## Output: thawed, no-answer, stuck, or "frozen REPLY" with the agent's reply to the thaw.
## Exit codes: 0
$SIG{ALRM} = sub { finish("stuck") };
alarm @THAW_S@;
syswrite $agent, qq({"execute": "@THAW@"}\n);
$reply = next_line();
syswrite $agent, qq({"execute": "guest-fsfreeze-status"}\n);
finish("thawed") if next_line() =~ /"return": ?"thawed"/;
finish("frozen", substr $reply =~ s/[^ -~]/?/gr, 0, 300);
