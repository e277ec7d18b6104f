"""The sections, keys and values that corosync and corosync-qdevice accept (corosync.conf(5))."""

import re

U32 = (0, 4294967295)
_U8 = (0, 255)
_YES_NO = frozenset({"yes", "no"})

TOTEM, INTERFACE = ("totem",), ("totem", "interface")
NODE = ("nodelist", "node")
QUORUM, DEVICE = ("quorum",), ("quorum", "device")
LOGGING = ("logging",)
RING = re.compile(r"ring(\d{1,9})_addr")

SECTIONS = frozenset(
    {
        TOTEM,
        INTERFACE,
        ("nodelist",),
        NODE,
        QUORUM,
        DEVICE,
        (*DEVICE, "net"),
        (*DEVICE, "heuristics"),
        LOGGING,
        (*LOGGING, "logger_subsys"),
        ("system",),
        ("resources",),
        ("uidgid",),
        ("nozzle",),
    }
)

NUMBER_RANGES: dict[tuple[str, ...], dict[str, tuple[int, int]]] = {
    TOTEM: {
        **dict.fromkeys(
            [
                "version",
                "token",
                "token_coefficient",
                "token_retransmit",
                "token_retransmits_before_loss_const",
                "hold",
                "join",
                "send_join",
                "consensus",
                "merge",
                "downcheck",
                "fail_recv_const",
                "seqno_unchanged_const",
                "heartbeat_failures_allowed",
                "threads",
                "max_network_delay",
                "window_size",
                "max_messages",
                "miss_count_const",
                "netmtu",
                "knet_pmtud_interval",
                "knet_mtu",
                "nodeid",
                "knet_compression_threshold",
            ],
            U32,
        ),
        "token_warning": (0, 100),
    },
    INTERFACE: {
        "linknumber": (0, 7),
        "mcastport": (1, 65535),
        "ttl": _U8,
        "knet_link_priority": _U8,
        "knet_ping_interval": U32,
        "knet_ping_timeout": U32,
        "knet_ping_precision": U32,
        "knet_pong_count": U32,
    },
    NODE: {"nodeid": (1, 4294967295), "quorum_votes": U32},
    QUORUM: {
        **dict.fromkeys(("expected_votes", "votes", "last_man_standing_window", "leaving_timeout"), U32),
        **dict.fromkeys(("two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "allow_downscale"), _U8),
    },
    DEVICE: dict.fromkeys(("votes", "timeout", "sync_timeout"), U32),
}

CHOICES: dict[tuple[str, ...], dict[str, frozenset[str]]] = {
    TOTEM: {
        "secauth": frozenset({"on", "off"}),
        "transport": frozenset({"knet", "udpu", "udp"}),
        "ip_version": frozenset({"ipv4", "ipv6", "ipv4-6", "ipv6-4"}),
        "link_mode": frozenset({"passive", "active", "rr"}),
        "crypto_cipher": frozenset({"none", "aes128", "aes192", "aes256"}),
        "crypto_hash": frozenset({"none", "md5", "sha1", "sha256", "sha384", "sha512"}),
        "crypto_model": frozenset({"nss", "openssl"}),
        "block_unlisted_ips": _YES_NO,
        "clear_node_high_bit": _YES_NO,
        "cancel_token_hold_on_retransmit": _YES_NO,
    },
    INTERFACE: {"knet_transport": frozenset({"udp", "sctp"})},
    QUORUM: {"provider": frozenset({"corosync_votequorum"})},
    DEVICE: {"model": frozenset({"net"})},
    LOGGING: {
        "debug": frozenset({"on", "off", "trace"}),
        "timestamp": frozenset({"on", "off", "hires"}),
        "fileline": frozenset({"on", "off"}),
        "function_name": frozenset({"on", "off"}),
        "to_syslog": _YES_NO,
        "to_stderr": _YES_NO,
        "to_logfile": _YES_NO,
        "blackbox": frozenset({"on", "off"}),
    },
}

# Keys that accept any value.
FREE_FORM_KEYS: dict[tuple[str, ...], frozenset[str]] = {
    TOTEM: frozenset(
        [
            "cluster_name",
            "config_version",
            "keyfile",
            "key",
            "knet_compression_model",
            "knet_compression_level",
            "vsftype",
            "autojoin",
        ]
    ),
    INTERFACE: frozenset(["bindnetaddr", "mcastaddr", "broadcast", "ringnumber"]),
    NODE: frozenset({"name"}),
    QUORUM: frozenset(["auto_tie_breaker_node", "expected_votes_tracking"]),
    DEVICE: frozenset(),
    (*DEVICE, "net"): frozenset(
        [
            "host",
            "port",
            "algorithm",
            "tls",
            "tie_breaker",
            "connect_timeout",
            "force_ip_version",
            "keep_active_partition_tie_breaker",
        ]
    ),
    LOGGING: frozenset(["syslog_facility", "syslog_priority", "logfile", "logfile_priority", "subsys", "tags"]),
}

# Redundant ring options of corosync 2, without effect in 3.1.9 (exec/coroparse.c, exec/totemconfig.c).
OBSOLETE = frozenset(
    {
        "rrp_mode",
        "rrp_autorecovery_check_timeout",
        "rrp_problem_count_mcast_threshold",
        "rrp_problem_count_threshold",
        "rrp_problem_count_timeout",
        "rrp_token_expired_timeout",
    }
)


def sections_of(key: str) -> list[tuple[str, ...]]:
    """Return the sections in which corosync reads `key`."""
    return [NODE] if RING.fullmatch(key) else [path for path in FREE_FORM_KEYS if key in (known_keys(path) or ())]


def known_keys(path: tuple[str, ...]) -> frozenset[str] | None:
    """Return the valid keys of the section at `path`, or None if any key is accepted."""
    if path not in FREE_FORM_KEYS:
        return None
    return FREE_FORM_KEYS[path] | frozenset(NUMBER_RANGES.get(path, ())) | frozenset(CHOICES.get(path, ()))
