## Report the firmware's boot entries, and the boot loader that each one starts. Nothing is mounted or written.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: one record per line, then "end". A node that boots by legacy BIOS prints only "end".
##   A loader is DEVICE KIND BUILD PATH. KIND is grub, systemd-boot, other, missing or unreadable.
## Exit codes: 0 reported; 1 the EFI variables cannot be read.

use Cwd "realpath";
if (not -d "/sys/firmware/efi") { print "end"; exit }
my $variables = "/sys/firmware/efi/efivars";
my @variables = names_in($variables) or do { warn "$variables is empty\n"; exit 1 };

sub head_of { my $size = read $_[0], my $bytes, 8 << 20; return defined $size ? $bytes : undef }
sub bytes_of { open my $file, "<", $_[0] or return $!{ENOENT} ? "" : undef; return head_of($file) }
## efivarfs puts four bytes of attributes first.
sub variable { substr bytes_of("$variables/$_[0]-8be4df61-93ca-11d2-aa0d-00e098032b8c"), 4 }
sub numbers { map sprintf("%04X", $_), unpack "v*", variable($_[0]) }

my (%mounted_at, $mounted_esp);
for (file_lines("/proc/self/mounts")) {
    my ($source, $target, $type) = split;
    print "automount" if $target eq "/boot/efi" and $type eq "autofs";
    next if $type ne "vfat";
    $mounted_at{realpath($source)} ||= $target =~ s/\\(\d{3})/chr oct $1/ger;
    $mounted_esp = realpath($source) if $target eq "/boot/efi";
}

## The file's bytes, "" if it does not exist, or undef. The device of a mounted file system can show older data.
sub esp_file {
    my ($device, $path) = @_;
    return bytes_of("$mounted_at{$device}$path") if $mounted_at{$device};
    my $pid = open(my $pipe, "-|") // return undef;
    if (not $pid) {
        open STDERR, ">&", STDOUT;
        exec "grub-fstest", $device, "cat", "(loop0)$path" or exit 127;
    }
    my $bytes = head_of($pipe);
    return $bytes if close $pipe or $bytes =~ /^MZ/;
    return $bytes =~ /: file .* not found|: unknown filesystem/ ? "" : undef;
}

## The code of GRUB's kernel identifies a build, whatever modules, prefix and signature the image has.
## It is the first section of the PE file, and "mods" is another (grub 2.06 and 2.12, util/mkimage.c).
sub identify {
    my $image = shift;
    return "unreadable", "-" if not defined $image;
    return "missing", "-" if $image eq "";
    if (substr($image, 0, 1024) =~ /^MZ.*?[.]text\0{3}.{8}(.{8}).*mods\0{4}/s) {
        my ($size, $offset) = unpack "VV", $1;
        return "grub", unpack "%64N*", substr $image, $offset, $size;
    }
    return "systemd-boot", "-" if $image =~ /LoaderInfo: systemd-boot/;
    return $image =~ /UEFI SHIM/ ? "shim" : "other", "-";
}

## The postinst of grub-efi-amd64 names the directory after the first word of GRUB_DISTRIBUTOR.
my @settings = map file_lines("/etc/default/$_"), "grub", map "grub.d/$_", grep /[.]cfg$/, names_in("/etc/default/grub.d");
my ($vendor) = last_of(1, "debian", map /^GRUB_DISTRIBUTOR=\W?(?<!`)(\w+)/, @settings);
my $own_grub = "/efi/\L$vendor\E/grubx64.efi";
my $removable = "/efi/boot/bootx64.efi";

## shim starts the GRUB beside it. As the removable loader it prefers fbx64.efi, which starts the vendor's.
sub loader {
    my ($device, $path) = @_;
    my ($kind, $build) = identify(esp_file($device, $path));
    if ($kind eq "shim") {
        my $has_fallback = $path eq $removable && esp_file($device, "/efi/boot/fbx64.efi");
        $path = $has_fallback ? $own_grub : $path =~ s{[^/]*$}{grubx64.efi}r;
        ($kind, $build) = identify(esp_file($device, $path));
    }
    return $device, $kind, $build, $path;
}

## The PARTUUID, the file and whether it is on USB, of an active EFI_LOAD_OPTION (UEFI 2.10, 3.1.3 and 10.3).
sub load_option {
    my ($attributes, $length, $rest) = unpack "Vva*", variable("Boot$_[0]");
    return if not $attributes & 1;
    my $nodes = substr $rest =~ s/^(?:..)*?\0\0//sr, 0, $length;
    my ($partition, $path, $is_usb);
    while (my ($type, $size) = unpack "nv", $nodes) {
        last if $size < 4 or $type >> 8 == 0x7f;
        my $data = substr substr($nodes, 0, $size, ""), 4;
        $is_usb = 1 if $type == 0x0305;
        $path .= "/" . lc($data =~ tr/\0//dr) if $type == 0x0404;
        next if $type != 0x0401 or $size < 42;
        my ($number, @signature) = unpack "V x16 VvvH4H12", $data;
        my $is_gpt = substr($data, 37, 1) eq "\2";
        $partition = $is_gpt ? sprintf("%08x-%04x-%04x-%s-%s", @signature) : sprintf("%08x-%02x", $signature[0], $number);
    }
    return $partition, ($path || $removable) =~ tr{\\/}{/}sr =~ tr{a-z0-9/._+ -}{?}cr, $is_usb;
}

my @listed = grep /\S/, file_lines("@ESP_LIST@");
my %is_synced = map { realpath($_), 1 } grep -e, map "/dev/disk/by-uuid/$_", @listed;
print "boot-tool", sort keys %is_synced if @listed;

my ($current) = numbers("BootCurrent");
my @next = numbers("BootNext");
my @order = numbers("BootOrder");
print "current", $current;
print "next", @next;
print "order", @order;
my %seen;
for my $number (grep { $_ and not $seen{$_}++ } @next, @order, $current) {
    my ($partition, $path, $is_usb) = load_option($number);
    my $link = "/dev/disk/by-partuuid/$partition";
    if ($partition and -e $link and (not $is_usb or $number eq $current)) {
        my $device = realpath($link);
        my ($array) = grep /^md/, names_in("/sys/class/block/" . ($device =~ s{.*/}{}r) . "/holders");
        my @loader = loader($array ? "/dev/$array" : $device, $path);
        print "entry", $number, @loader;
        print "grub-mode", $device if $loader[1] eq "systemd-boot" and esp_file($device, "/efi/proxmox/grubx64.efi");
    }
}

print "own", $own_grub;
print "removable", loader($mounted_esp, $removable) if $mounted_esp;
## grub-install leaves core.efi beside the modules that it copies.
my ($kind, $build) = identify(bytes_of("/boot/grub/x86_64-efi/core.efi"));
print "installed", $build if $kind eq "grub";
print "package" if -e "/var/lib/dpkg/info/grub-efi-amd64.postinst";
my $answers = bytes_of("/var/cache/debconf/config.dat");
print "renews-removable" if $answers =~ m{^Name: grub2/force_efi_extra_removable\n(?:.+\n)*?Value: true$}m;
print "end";
