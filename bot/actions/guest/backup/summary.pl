## Reduce the log of a finished vzdump task to what its result needs. follow.sh puts this in single quotes.
##
## Arguments: LOG
## Output: for each guest, its first lines about freezing and its outcome; then the result of the task.
##   "archive TIME" is the time under which the storage lists the archive that the task has made
##   (pve-storage 9.1.7, Storage.pm: archive_info; PBSPlugin.pm: list_volumes).
## Exit codes: 0
use Time::Local;
my ($archive, $count) = ("", 0);
while (<>) {
    chomp;
    ($archive, $count) = ("", 0) if /^INFO: Starting Backup of VM /;
    if (/^INFO: creating .* archive .*(\d{4})[_-](\d\d)[_-](\d\d)[T-](\d\d)[_:](\d\d)[_:](\d\d)(Z?)/) {
        my @time = ($6, $5, $4, $3, $2 - 1, $1);
        $archive = ", archive " . ($7 ? timegm(@time) : timelocal(@time));
    }
    $_ .= $archive if /^INFO: Finished Backup of VM /;
    s/command (\x27[^ \x27]*).*\x27 failed/command $1\x27 failed/;
    my $is_outcome = /^(INFO: Finished Backup of VM|ERROR: Backup of VM|TASK) /;
    next if /still waiting on/;
    print substr($_, 0, 200), "\n" if $is_outcome or /@FREEZE_LINES@/ and $count++ < 12;
}
