## Print `zpool status -x`, with no other program than zpool. A last line gives zpool's exit code if it failed.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Exit codes: 0 zpool ended, or there is no pool; TIMED_OUT this or an earlier zpool hangs; otherwise Perl's.

## Without a pool, zpool would load the kernel module.
exit unless grep -e "@KSTAT@/$_/state", names_in("@KSTAT@");
my ($zpool) = grep -x, map "$_/zpool", split /:/, $ENV{PATH} or die "zpool: not found\n";
my $pid;
## zpool can hang in the kernel, where no signal ends it. So the timeout does not wait for it, and it holds none of the
## read's pipes.
$SIG{ALRM} = sub { kill "KILL", $pid if $pid; exit @TIMED_OUT@ };
## A lock on the program file keeps later reads from starting another zpool.
open my $lock, "<", $zpool or die "$zpool: $!\n";
## F_SETFD without FD_CLOEXEC, so that zpool inherits the lock; then LOCK_EX.
fcntl $lock, 2, 0;
alarm @TIMEOUT_S@;
flock $lock, 2 or die "flock: $!\n";
alarm @TIMEOUT_S@;
pipe my $from_zpool, my $output or die "pipe: $!\n";
$pid = fork // die "fork: $!\n";
unless ($pid) {
    open STDOUT, ">&", $output and open STDERR, ">&", $output and exec $zpool, "status", "-x";
    exit 127;
}
close $output;
printf "%s", $_ while <$from_zpool>;
waitpid $pid, 0;
print "@FAILED@", $? & 127 ? 128 + ($? & 127) : $? >> 8 if $?;
