# Stands in for the Perl modules that restore.pl loads, if it is installed as PVE/RPCEnvironment.pm.
# It restores as Proxmox VE 8 does, which is the least careful version: it replaces the firewall rules, writes the
# backup's config unlocked, and attaches leftover volumes. An archive is a config, plus an optional "fault: NAME".
use strict;
use warnings;
use POSIX ();

$INC{"PVE/$_.pm"} = __FILE__ for qw(INotify Storage Tools API2/Qemu API2/LXC);
my $root = $ENV{NODE_ROOT} // "";
my $store = "$root/var/lib/vz";
my $status = "$root/run/restore-status";

sub slurp { open(my $file, "<", $_[0]) or die "cannot read $_[0]\n"; local $/; return scalar <$file> }
sub spit { open(my $file, $_[2] // ">", $_[0]) or die "cannot write $_[0]\n"; print $file $_[1] }
sub volume_path { my ($name, $vmid) = $_[0] =~ m{([^/]+-(\d+)-disk.*)}; return "$store/images/$vmid/$name" }

sub parse_config {
    my %conf;
    for (split /\n/, shift) {
        if (/^#(.*)/) { $conf{description} .= "$1\n" }
        elsif (/^(lxc\.\S+): (.*)/) { push @{ $conf{lxc} }, [$1, $2] }
        elsif (/^(\S+): (.*)/) { $conf{$1} = $2 }
    }
    return \%conf;
}

sub PVE::RPCEnvironment::setup_default_cli_env { }
sub PVE::INotify::nodename { "pve01" }
sub PVE::Tools::file_copy { spit($_[1], slurp($_[0])) }
sub PVE::Tools::upid_read_status { slurp($status) || "unexpected status" }
sub PVE::LXC::Create::restore_configuration { }
sub PVE::Storage::config { {} }
sub PVE::Network::SDN::Vnets::add_next_free_cidr { spit("$root/run/dns", "added") }

sub PVE::Storage::vdisk_list {
    my (undef, $storage, $vmid) = @_;
    return { $storage => [map { { volid => s{.*/images/}{$storage:}r } } glob "$store/images/$vmid/*"] };
}

sub PVE::Storage::vdisk_alloc {
    my (undef, $storage, $vmid) = @_;
    mkdir $_ for "$store/images", "$store/images/$vmid";
    my ($volume) = grep { !-e volume_path($_) } map { "$storage:$vmid/vm-$vmid-disk-$_.raw" } 0 .. 9;
    spit(volume_path($volume), "restored");
    return $volume;
}

sub PVE::Storage::vdisk_free {
    die "volume is busy\n" if -e "$root/run/busy";
    unlink volume_path($_[1]);
}

sub PVE::QemuServer::rescan {
    my ($vmid) = @_;
    my $conf = PVE::QemuConfig->load_config($vmid);
    $conf->{unused0} = "local:$vmid/vm-$vmid-disk-0.raw";
    PVE::QemuConfig->write_config($vmid, $conf);
}

@PVE::QemuConfig::ISA = @PVE::LXC::Config::ISA = ("Config");
sub Config::path { "$root/etc/pve/local/" . ($_[0] =~ /LXC/ ? "lxc" : "qemu-server") . "/$_[1].conf" }
sub Config::load_config { parse_config(slurp($_[0]->path($_[1]))) }
sub Config::destroy_config { unlink $_[0]->path($_[1]) }
sub Config::lock_config { $_[2]->() }

sub Config::write_config {
    my ($class, $vmid, $conf) = @_;
    $conf->{meta} //= "uid=new" if delete $conf->{wants_identity};
    my @lines = map { "#$_" } split /\n/, $conf->{description} // "";
    push @lines, map { "$_: $conf->{$_}" } grep { !/^(description|lxc)$/ } sort keys %$conf;
    push @lines, map { "$_->[0]: $_->[1]" } @{ $conf->{lxc} // [] };
    my $text = join "", map { "$_\n" } @lines;
    spit($class->path($vmid), $text);
    spit("$root/run/written-configs", "$text\n", ">>");
}

sub run_task {
    my ($class, $options) = @_;
    my $vmid = $options->{vmid};
    my $conf = parse_config(slurp(($options->{archive} // $options->{ostemplate}) =~ s{.*:backup}{$store/dump}r));
    my $fault = delete $conf->{fault} // "";
    mkdir "$root/etc/pve/firewall";
    spit("$root/etc/pve/firewall/$vmid.fw", "# of the backup\n");
    for my $disk (grep { $conf->{$_} } qw(rootfs scsi0)) {
        $conf->{$disk} =~ s/^[^,]+/PVE::Storage::vdisk_alloc({}, $options->{storage}, $vmid)/e;
    }
    if ($fault eq "damaged") {
        $class->destroy_config($vmid);
        die "unexpected end of file\n";
    }
    kill "KILL", $$ if $fault eq "killed";
    sleep 60 if $fault eq "slow";
    PVE::LXC::Create::restore_configuration() if $options->{restore};
    PVE::Network::SDN::Vnets::add_next_free_cidr() if $options->{unique};
    $class->write_config($vmid, $conf);
    PVE::QemuServer::rescan($vmid) if $options->{archive};
    die "error after data was restored\n" if $fault eq "late";
}

sub create_guest {
    my ($class, $options) = @_;
    die "guest $options->{vmid} already exists\n" if -e $class->path($options->{vmid});
    my $reservation = { lock => "create", wants_identity => 1 };
    $class->write_config($options->{vmid}, $reservation);
    die "missing guest identity reservation\n" if !$reservation->{meta};  # version 9.3 warns, and adopts no identity
    spit($status, "");
    my $task = fork();
    if (!$task) {
        $0 = "task UPID:pve01:restore";
        POSIX::setsid();
        $SIG{TERM} = sub { die "received interrupt\n" };
        spit($status, eval { run_task($class, $options); "OK" } // $@ =~ s/\n//r);
        POSIX::_exit(0);
    }
    waitpid($task, 0);
    return "UPID:pve01:restore";
}

sub PVE::API2::Qemu::create_vm { create_guest("PVE::QemuConfig", $_[1]) }
sub PVE::API2::LXC::create_vm { create_guest("PVE::LXC::Config", $_[1]) }

1;
