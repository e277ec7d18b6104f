## Functions that run several reads at once, each with its own time limit. reader.pl and batch_protocol.py include them.
## The latter joins all lines, so a comment must have a line of its own.
## No module is loaded: perl-base lacks Time::HiRes, and the others cost more start-up time than a read takes.
##
## Arguments: supervise(SLOTS, SLOT_S, GRACE_S, MAX_BYTES, JOB...)
##   SLOTS, SLOT_S  how many reads run at once, and after how long a slow one stops counting
##   GRACE_S        the time between SIGTERM and SIGKILL
##   MAX_BYTES      the limit for each output stream of a read
## Output: a header line, then for each read "ID STATUS START_MS STDOUT_BYTES STDERR_BYTES" and both streams.
## Exit codes: none of its own. STATUS is the read's exit code, -1 for a timeout, or -2 for a signal.

my ($uptime, $begun, $out);

sub now {
    sysseek $uptime, 0, 0;
    sysread $uptime, my $text, 64;
    $text =~ /([0-9.]+)/ or die "/proc/uptime: $!";
    return 0 + $1;
}

sub start {
    my ($job, $grace_s) = @_;
    pipe $job->{pipes}[0], my $stdout and pipe $job->{pipes}[1], my $stderr or die "pipe: $!";
    $job->{started} = now();
    $job->{pid} = fork // die "fork: $!";
    return $job if $job->{pid};
    setpgrp;
    open STDOUT, ">&", $stdout and open STDERR, ">&", $stderr or exit 126;
    # The alarm survives exec, and ends the read if the supervisor is killed.
    alarm $job->{limit} + $grace_s + 1;
    my $argv = $job->{argv};
    # If the program cannot run, env reports it with the same message and exit code as for a single read.
    exec {$argv->[0]} @$argv or exec "env", @$argv or exit 127;
}

sub report {
    my ($job, $status) = @_;
    my $text = delete $job->{text};
    $text = $job->{filter}->(@$text) if $job->{filter};
    $out .= sprintf "%d %d %d %d %d\n%s%s",
        $job->{id}, $status, 1000 * ($job->{started} - $begun), map(length, @$text), @$text;
}

# Each job has an `id`, a time `limit` and an `argv`. Its optional `filter` rewrites stdout and stderr.
sub supervise {
    my ($slots, $slot_s, $grace_s, $max_bytes, @queue) = @_;
    my (@running, @dying);
    $_->{text} = ["", ""] for @queue;
    $0 = "pve-cluster-bot reads";
    open $uptime, "<", "/proc/uptime" or die "/proc/uptime: $!";
    ($begun, $out) = (now(), "pve-cluster-bot batch 1\n");
    # F_SETFL, O_NONBLOCK: a client that stops reading must not suspend the time limits.
    fcntl STDOUT, 4, 2048;
    $SIG{CHLD} = $SIG{PIPE} = sub {};
    while (@queue or @running or @dying or length $out) {
        my $now = now();
        push @running, start(shift @queue, $grace_s)
            while @queue and $slots > grep { $now < $_->{started} + $slot_s } @running;
        my ($readable, $writable, $wait_s) = ("", "", 0.05);
        for my $job (@running) {
            my @open = grep $_, @{$job->{pipes}};
            vec($readable, fileno $_, 1) = 1 for @open;
            # SIGCHLD may arrive just before select.
            $wait_s = 0.002 unless @open;
        }
        vec($writable, 1, 1) = 1 if length $out;
        $readable = "" if select($readable, $writable, undef, $wait_s) < 0;
        $now = now();
        for my $job (@running) {
            my ($pipes, $text) = @$job{"pipes", "text"};
            for my $n (0, 1) {
                next unless $pipes->[$n] and vec $readable, fileno $pipes->[$n], 1;
                (sysread($pipes->[$n], my $chunk, 65536) // next) or undef $pipes->[$n];
                # The extra byte shows that the output was cut.
                $text->[$n] .= substr $chunk, 0, $max_bytes + 1 - length $text->[$n];
            }
            # WNOHANG: never wait for a process, which may be stuck in the kernel.
            if (not $pipes->[0] and not $pipes->[1] and waitpid($job->{pid}, 1) > 0) {
                report($job, $? & 127 ? -2 : $? >> 8);
            } elsif ($now >= $job->{started} + $job->{limit}) {
                kill "TERM", -$job->{pid};
                $job->{text} = ["", ""];
                report($job, -1);
                push @dying, $job;
            }
        }
        @running = grep $_->{text}, @running;
        for my $job (splice @dying) {
            waitpid $job->{pid}, 1;
            if ($now >= $job->{started} + $job->{limit} + $grace_s) { kill "KILL", -$job->{pid} }
            elsif (kill 0, -$job->{pid}) { push @dying, $job }
        }
        next unless length $out;
        my $sent = syswrite STDOUT, $out;
        # Any error but EAGAIN means that the client is gone.
        if (defined $sent) { substr $out, 0, $sent, "" } elsif ($! != 11) { $out = ""; @queue = () }
    }
}
