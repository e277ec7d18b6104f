## Print the last day of a guest's or a node's RRD files, oldest file first.
##
## Arguments: vm|node VMID|NODE
## Output: "end TIME", then tables. Each has a line "KIND SECONDS COLUMN...", and a row for each interval with the time
##   at which it ends. A file starts with its averages ("step"). If those are coarse, their maxima follow ("max"), and
##   the few one-minute values that the file has ("minutes").
## Exit codes: 0, unless RRDtool fails.
require RRDs;
my ($kind, $id) = @ARGV[-2, -1];
my $end = 60 * int(time / 60);
my @daemon = -S "/var/run/rrdcached.sock" ? ("--daemon", "unix:/var/run/rrdcached.sock") : ();

sub print_table {
    my ($table, $file, $function, $start) = @_;
    my ($time, $step, $names, $rows) = RRDs::fetch($file, $function, "-s", $start, "-e", $end - 1, "-r", 60, @daemon);
    die RRDs::error(), "\n" if RRDs::error();
    my @columns = grep $names->[$_] =~ /^(cpu|iowait|mem|maxmem|memused|memtotal|netin|netout|diskread|diskwrite)$/, 0 .. $#$names;
    print $table, $step, @$names[@columns];
    for my $row (@$rows) {
        ## An empty minute is printed, because its half hour may have an average.
        my $is_wanted = $table eq "minutes" || grep defined, @$row[@columns];
        print $time, map { defined ? sprintf("%.4g", $_) : "U" } @$row[@columns] if $is_wanted;
        $time += $step;
    }
    return $step;
}

print "end", $end;
## RRDtool returns half hours for a range that starts before the one-minute values. So each start has a margin, in case
## another minute is written meanwhile.
my $start = $end - 86280;
for my $file (grep -e, map "/var/lib/rrdcached/db/$_", "pve2-$kind/$id.old", "pve2-$kind/$id", "pve-$kind-9.0/$id") {
    next if print_table("step", $file, "AVERAGE", $start) == 60;
    print_table("max", $file, "MAX", $start);
    ## The minutes end with the file's last update, which may be long ago. The fetches have made rrdcached write it.
    my $first = RRDs::first($file);
    die RRDs::error(), "\n" if RRDs::error();
    print_table("minutes", $file, "AVERAGE", $first) if $first < $end - 1;
}
