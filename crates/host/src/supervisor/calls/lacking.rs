//! The system calls that the supervisor lacks. They fail as on an older kernel, and the user learns of them.

use libc::*;

use super::{Answer, SUCCESS};
use crate::Lacking;
use crate::supervisor::Errno;
use crate::supervisor::node::Node;

/// Runtimes try these calls as a matter of course, and do as well without.
#[rustfmt::skip]
const OPTIONAL: &[c_long] = &[
    SYS_clone3, SYS_statx, SYS_rseq, SYS_pidfd_open, SYS_pidfd_send_signal, SYS_copy_file_range, SYS_openat2, SYS_preadv2,
    SYS_pwritev2, SYS_fchmodat2, SYS_get_mempolicy, SYS_set_mempolicy, SYS_mbind, SYS_sched_getattr, SYS_sched_setattr,
    SYS_io_uring_setup,
];

macro_rules! advice {
    ($($($call:ident)* => $advice:literal,)*) => {
        /// The name of a call, and what to try.
        fn advice(number: c_long) -> Option<(&'static str, &'static str)> {
            match number {
                $($($call => Some((&stringify!($call)["SYS_".len()..], $advice)),)*)*
                _ => None,
            }
        }
    };
}

advice! {
    SYS_io_uring_setup SYS_io_uring_enter SYS_io_uring_register SYS_io_setup SYS_io_submit SYS_io_getevents SYS_io_destroy
        => "configure it to use epoll and plain reads and writes",
    SYS_inotify_init SYS_inotify_init1 SYS_inotify_add_watch SYS_fanotify_init => "switch off its watching of files, or let it poll",
    SYS_shmget SYS_shmat SYS_shmctl SYS_shmdt => "set machines = true",
    SYS_semget SYS_semop SYS_semtimedop SYS_semctl => "configure it to use POSIX semaphores or locks on files",
    SYS_msgget SYS_msgsnd SYS_msgrcv SYS_msgctl SYS_mq_open SYS_mq_unlink => "configure it to use pipes or sockets between its processes",
    SYS_sendmmsg SYS_recvmmsg => "configure it to send and receive one datagram at a time",
    SYS_mount SYS_umount2 SYS_chroot SYS_pivot_root SYS_unshare SYS_setns SYS_seccomp SYS_personality
        SYS_landlock_create_ruleset SYS_sethostname => "switch off its sandbox, and start it without a container",
    SYS_perf_event_open SYS_bpf SYS_userfaultfd SYS_process_vm_readv => "switch off its profiling",
    SYS_setxattr SYS_lsetxattr SYS_fsetxattr SYS_removexattr SYS_fremovexattr => "configure it to do without extended attributes",
    SYS_ioprio_set SYS_ioprio_get SYS_mlock2 SYS_futex_waitv SYS_keyctl SYS_name_to_handle_at SYS_add_key SYS_request_key
        SYS_setfsuid SYS_setfsgid SYS_syslog SYS_quotactl SYS_kcmp SYS_get_robust_list SYS_sched_rr_get_interval SYS_move_pages
        SYS_migrate_pages SYS_process_madvise SYS_process_vm_writev SYS_pidfd_getfd SYS_memfd_secret SYS_lremovexattr SYS_modify_ldt
        SYS_remap_file_pages SYS_reboot SYS_acct SYS_setdomainname SYS_open_by_handle_at => "switch off the feature that needs it",
}

pub(super) const SWITCH_OFF: &str = "switch off the feature that needs it";
pub(super) const USE_MACHINES: &str = "set machines = true";

macro_rules! name_of {
    ($value:expr, $other:literal: $($name:ident)*) => {
        match $value {
            $($name => stringify!($name).to_string(),)*
            number => format!("{}{number}", $other),
        }
    };
}

/// Tells the user of a call once, and returns the error.
fn report(node: &mut Node, thread: usize, call: String, error: c_int, advice: &'static str, is_optional: bool) -> Answer {
    if node.refused_calls.insert(call.clone()) {
        let program = node.threads[thread].tracee.program();
        let error = name_of!(error, "error ": ENOSYS ENOPROTOOPT EAFNOSUPPORT EPROTONOSUPPORT EACCES EOPNOTSUPP);
        node.lacking.push(Lacking { program, call, error, advice, is_optional });
    }
    Err(Errno(error))
}

pub(super) fn refuse(node: &mut Node, thread: usize, number: c_long) -> Answer {
    let is_optional = OPTIONAL.contains(&number);
    match advice(number) {
        Some((name, advice)) => report(node, thread, name.to_string(), ENOSYS, advice, is_optional),
        None if is_optional => Err(Errno(ENOSYS)),
        None => report(node, thread, format!("number {number}"), ENOSYS, SWITCH_OFF, false),
    }
}

/// Lets a call succeed without an effect.
pub(super) fn ignore(node: &Node, number: c_long) -> Answer {
    let name = name_of!(number, "": SYS_sched_setaffinity SYS_sched_setscheduler SYS_sched_setparam SYS_setpriority);
    node.note_made_up(name.trim_start_matches("SYS_"), "succeeds, but the seed alone decides which thread runs");
    SUCCESS
}

/// Refuses one use of a call, such as `ioctl with FIOASYNC`.
pub(super) fn refuse_use(node: &mut Node, thread: usize, call: String, advice: &'static str) -> Answer {
    refuse_with(node, thread, call, EOPNOTSUPP, advice)
}

pub(super) fn refuse_with(node: &mut Node, thread: usize, call: String, error: c_int, advice: &'static str) -> Answer {
    report(node, thread, call, error, advice, false)
}

/// Notes the refusal of a use that programs try as a matter of course.
pub(super) fn note_optional(node: &mut Node, thread: usize, call: &str) {
    let _ = report(node, thread, call.to_string(), EOPNOTSUPP, SWITCH_OFF, true);
}

pub(super) fn refuse_family(node: &mut Node, thread: usize, family: c_int) -> Answer {
    let name = name_of!(family, "AF_": AF_INET AF_INET6 AF_NETLINK AF_PACKET AF_VSOCK AF_ALG AF_XDP AF_RDS AF_TIPC AF_KEY);
    // Runtimes try these families at their start. A machine has them.
    let is_common = matches!(family, AF_INET | AF_INET6 | AF_NETLINK);
    let advice = if is_common { USE_MACHINES } else { SWITCH_OFF };
    report(node, thread, format!("socket with {name}"), EAFNOSUPPORT, advice, is_common)
}

/// Refuses a kind of socket within a family that is simulated.
pub(super) fn refuse_protocol(node: &mut Node, thread: usize, family: c_int, kind: c_int, protocol: c_int) -> Answer {
    let name = match (family, protocol) {
        // Go and the library of audit try these, and do as well without.
        (AF_NETLINK, NETLINK_AUDIT) | (AF_INET | AF_INET6, IPPROTO_MPTCP) => return Err(Errno(EPROTONOSUPPORT)),
        (AF_NETLINK, _) => name_of!(protocol, "netlink protocol ": NETLINK_GENERIC NETLINK_NETFILTER NETLINK_KOBJECT_UEVENT),
        _ => name_of!(protocol, "protocol ": IPPROTO_ICMP IPPROTO_ICMPV6 IPPROTO_SCTP IPPROTO_RAW),
    };
    let kind = name_of!(kind, "type ": SOCK_STREAM SOCK_DGRAM SOCK_RAW SOCK_SEQPACKET);
    report(node, thread, format!("socket with {kind} and {name}"), EPROTONOSUPPORT, SWITCH_OFF, false)
}

macro_rules! option_names {
    ($($level:ident: $($name:ident)*,)*) => {
        pub(super) fn option_name(key: (c_int, c_int)) -> String {
            match key {
                $($(($level, $name) => stringify!($name).to_string(),)*)*
                (level, name) => format!("option {name} of level {level}"),
            }
        }
    };
}

option_names! {
    SOL_SOCKET: SO_PEEK_OFF SO_TIMESTAMP SO_TIMESTAMPNS SO_TIMESTAMPING SO_BINDTODEVICE SO_ATTACH_FILTER SO_DONTROUTE,
    IPPROTO_IP: IP_MTU IP_MTU_DISCOVER IP_RECVTOS IP_TRANSPARENT IP_ADD_MEMBERSHIP IP_MULTICAST_IF,
    IPPROTO_IPV6: IPV6_RECVTCLASS IPV6_ADD_MEMBERSHIP IPV6_MULTICAST_IF,
    IPPROTO_TCP: TCP_KEEPIDLE TCP_KEEPINTVL TCP_KEEPCNT TCP_SYNCNT TCP_USER_TIMEOUT,
    IPPROTO_TCP: TCP_MAXSEG TCP_CONGESTION TCP_QUICKACK TCP_LINGER2 TCP_INQ TCP_MD5SIG TCP_ULP TCP_FASTOPEN_CONNECT,
    IPPROTO_UDP: UDP_CORK UDP_SEGMENT UDP_GRO,
}

/// Refuses a socket option, which is a level and a name.
pub(super) fn refuse_option(node: &mut Node, thread: usize, key: (c_int, c_int)) -> Answer {
    refuse_with(node, thread, format!("setsockopt with {}", option_name(key)), ENOPROTOOPT, SWITCH_OFF)
}
