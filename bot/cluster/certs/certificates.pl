## Print a node's certificates as `head -v` would, and whether each has a usable private key.
##
## Only certificate blocks are printed, because a .pem file can hold its key too. The last lines are
## `key CERTIFICATE STATE PATH`. A key whose state cannot be determined has no line.
##
## Arguments: none.
## Exit codes: 0, also if files are missing; 1 a certificate could not be read.
##
## Return undef, with the reason in $!, if the file cannot be read.
sub content_of {
    open my $file, "<", $_[0] or return undef;
    defined read($file, my $text, 65536) or return undef;
    return $text;
}
## Return the first PEM block with that label as DER, or "" unless it has the length that it declares.
sub der_of {
    my ($text, $label) = @_;
    my (undef, $body) = $text =~ m{^-----BEGIN ($label)-----\n([A-Za-z0-9+/=\n]+)^-----END \1-----$}m or return "";
    ## perl-base has no MIME::Base64, but uuencoding differs only in its alphabet.
    $body =~ tr{A-Za-z0-9+/=\n}{ -_}d;
    my $der = join "", map { unpack "u", chr(32 + length() * 3 / 4) . $_ } $body =~ /.{1,60}/g;
    $der =~ /^\x30(?|\x82(..)|\x81?(.))/s or return "";
    return length($der) - $+[0] == hex unpack("H*", $1) ? $der : "";
}
## A private key contains its RSA modulus or EC point. Finding it there spares a healthy node six runs of openssl.
sub is_evident_pair {
    my ($certificate, $key) = @_;
    my ($public) = der_of($certificate, "CERTIFICATE") =~ /(?|\0\x30\x82..\x02\x82..(.{256})|\x03[\x42\x62]\0\x04(.{64}))/s;
    return $public && index(der_of($key, "(?:RSA |EC )?PRIVATE KEY"), $public) >= 0;
}
## Return "" if openssl rejects the file, and undef if openssl itself failed.
sub public_key {
    open my $pipe, "-|", "openssl", @_ or return undef;
    my $text = join "", <$pipe>;
    close $pipe;
    return $? == 0 ? $text : $? == 256 ? "" : undef;
}
sub key_state {
    my ($path, $certificate, $key_path) = @_;
    my $key = content_of($key_path) // return $! == @ENOENT@ ? "missing" : "";
    return "empty" if $key !~ /\S/;
    return "matching" if is_evident_pair($certificate, $key);
    my $of_key = public_key("pkey", "-pubout", "-passin", "pass:", "-in", $key_path) // return "";
    ## openssl also reads DER, which pveproxy does not.
    return "invalid" if !$of_key || $key !~ /-----BEGIN /;
    return "valid" if $certificate !~ /-----BEGIN /;
    my $of_certificate = public_key("x509", "-pubkey", "-noout", "-in", $path) or return "valid";
    return $of_key eq $of_certificate ? "matching" : "mismatched";
}
## pveproxy evaluates its settings with bash, so only a literal path is certain.
sub custom_key_path {
    my $settings = content_of("/etc/default/pveproxy") // "";
    my $value = ($settings =~ /^[^#\n]*\bTLS_KEY_FILE=(.*)/mg)[-1] // return "/etc/pve/local/pveproxy-ssl.key";
    return $value =~ m{^(["']?)(/[\w./-]+)\1\s*$} ? $2 : "";
}
my @keys;
for (
    ["/etc/pve/pve-root-ca.pem", "/etc/pve/priv/pve-root-ca.key"],
    ["/etc/pve/local/pve-ssl.pem", "/etc/pve/local/pve-ssl.key"],
    ["/etc/pve/local/pveproxy-ssl.pem", custom_key_path()],
) {
    my ($path, $key_path) = @$_;
    my $text = content_of($path);
    if (defined $text) {
        my @blocks = $text =~ m{^(?:\xef\xbb\xbf)?(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]*(?:-----END CERTIFICATE-+)?)}mg;
        print for "==> $path <==", @blocks;
        print "other content" if !@blocks && $text =~ /\S/;
    } elsif ($! != @ENOENT@ && $! != @ENOTCONN@) {
        warn "$path: $!\n";
        exit 1;
    }
    my $state = $key_path && key_state($path, $text // "", $key_path);
    push @keys, join " ", "key", $path =~ s{.*/}{}r, $state, $key_path if $state;
}
print for @keys;
