## Print the lines of task logs that can explain a failure, as `grep -H` does: ":" marks a match, and "-" its context.
## The context of an error is the complaints in the guest's whole part of the log, and the last lines of that part.
## Arguments: the name of the read, then the logs. One that was deleted is skipped.
## Exit codes: 0, or 2 if a log cannot be read.
## The words are a net wider than `failure_cause` needs, so that it can change without a new reader.
my $complaint = qr/fail|error|fatal|\bE:|\bnot?\b|cannot|n't|unable|denied|refus|reject|unreach|timed?\ ?out|invalid
    |unknown|busy|exceed|insufficient|corrupt|full|out\ of|\btoo\b|broken|reset|killed|read-only|kvm:|output:/xi;
shift;
for my $path (@ARGV) {
    open my $log, "<", $path or do { next if $!{ENOENT}; warn "$path: $!\n"; exit 2 };
    my (@kept, @last, %seen, $matches, $is_continued, $is_in_quote);
    while (my $line = <$log>) {
        chomp $line;
        my $is_error = $line =~ /ERROR: /;
        if ($is_error or $line =~ /^INFO: (Finished Backup of VM|starting new backup job:) /) {
            if ($is_error) { print "$path-$_->[0]" for @kept, @last }
            print "$path:$line";
            last if ++$matches >= @MAX_MATCHES@;
            @kept = @last = ();
            %seen = ();
            # A note in the job's command can span lines.
            $is_in_quote = !$is_error && ($line =~ s/\\'//gr) =~ tr/'// % 2;
            next;
        }
        if ($line =~ /^INFO: Starting Backup of VM /) {
            @kept = @last = ();
            %seen = ();
            $is_in_quote = 0;
        } elsif ($is_in_quote) {
            $is_in_quote = ($line =~ s/\\'//gr) =~ tr/'// % 2 == 0;
            next;
        }
        # The parser needs the boundaries of a part, and the masks the line on which a guest's notes begin.
        my $is_landmark = $line =~ /^INFO: (Starting Backup of VM|Failed at) |update VM \d+:/;
        my $is_complaint = $line =~ $complaint && $line !~ /\bwarn(ing)?: /i;
        $is_complaint &&= keys %seen < @MAX_COMPLAINTS@ && !$seen{$line}++;
        push @last, [$line, $is_landmark || $is_complaint || $is_continued];
        $is_continued = $is_complaint && $line =~ /:$/;
        push @kept, grep $_->[1], shift @last if @last > @LAST_LINES@;
    }
}
