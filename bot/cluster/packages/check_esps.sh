## Check that the EFI system partitions of proxmox-boot-tool are usable. The layout and the reasons to skip one follow
## proxmox-kernel-helper 9.2.0, src/proxmox-boot/zz-proxmox-boot.
##
## Arguments: KERNEL NEW
##   KERNEL  the version that must be on each ESP, or ""
##   NEW     how many new kernels must fit
## Exit codes: 0 all existing ESPs are usable, or none is configured; 1 one is unusable, or none exists.
##
## The mounts vanish with the private namespace.
exec unshare --mount --propagation private sh -eus -- "$@" <<'END'
kernel=$1 new=$2 uuid= esp=
fail() { echo "ERROR: ESP $uuid $1. $2, or repeat the request with --accept @BOOT@" >&2; exit 1; }
largest() { du -k --apparent-size "$@" | sort -n | tail -n 1 | cut -f 1; }
for uuid in $(grep -s . @ESP_LIST@); do
  device=/dev/disk/by-uuid/$uuid
  [ -e "$device" ] || continue
  esp=$(findmnt -nfo TARGET -S "$device") || {
    esp=/mnt
    @MOUNT@ "$device" "$esp" || fail "cannot be mounted" "Check its disk"
  }
  if [ -d /sys/firmware/efi ] && [ ! -e "$esp/EFI/proxmox/grubx64.efi" ]; then
    loader=loader/loader.conf folder=$esp/EFI/proxmox/$kernel
  else
    loader=grub folder=$esp
  fi
  [ -e "$esp/$loader" ] || fail "has no $loader, so it gets no kernels" "See proxmox-boot-tool status"
  for image in ${kernel:+"vmlinuz-$kernel" "initrd.img-$kernel"}; do
    cmp -s "/boot/$image" "$folder/$image" || fail "has no current copy of $image" "Run proxmox-boot-tool refresh"
  done
  free=$(($(df -k --output=avail "$esp" | tail -n 1) / 1024))
  ## The hook copies new kernels before it removes old ones.
  needed=$((new * ($(largest /boot/vmlinuz-*) + $(largest /boot/initrd.img-*)) * 11 / 10 / 1024))
  [ "$free" -ge "$needed" ] || fail "has $free MiB free, and the update needs about $needed MiB" \
    "Uninstall unused kernels and delete their files from the ESP"
  echo "ESP $uuid is usable, with $free MiB free"
  umount /mnt 2>/dev/null || :
done
[ -z "$uuid" ] || [ -n "$esp" ] || fail "does not exist, nor does any other" "See proxmox-boot-tool status"
END
