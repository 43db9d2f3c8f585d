//! The kernel, the users, the file system and the settings of the fixed computer.

use std::path::Path;

use libc::*;

use crate::hosting::{NODES_FOLDER, Portable};
use crate::supervisor::Errno;
use crate::supervisor::abi::{from_bytes, zeroed};
use crate::supervisor::aliases::Area;
use crate::supervisor::calls::machine::{View, view};
use crate::supervisor::calls::{Answer, SUCCESS, status, user};
use crate::supervisor::exec::StartStack;
use crate::supervisor::file_times::BLOCK_SIZE;
use crate::supervisor::node::Node;
use crate::supervisor::vdso::PAGE_SIZE;

const RELEASE: &str = "6.1.0";
const VERSION: &str = "#1 SMP";
const STANDARD_USERS: [(&str, uid_t); 2] = [("root", 0), ("nobody", 65_534)];
const ORDINARY_USER: uid_t = 1_000;

/// Also the id of the user's group.
pub(in crate::supervisor::calls) fn user_id(portable: &Portable) -> uid_t {
    STANDARD_USERS.iter().find(|(name, _)| *name == portable.user).map_or(ORDINARY_USER, |(_, id)| *id)
}

pub(super) fn names(node: &Node, thread: usize) -> Answer {
    let (tracee, [address, ..]) = node.call(thread);
    let host = node.hosting.portable.as_ref().map_or("", |portable| &portable.host_name);
    let field = |text: &str| from_bytes(&text.as_bytes()[..text.len().min(64)]);
    let [sysname, nodename, release, version, machine, domainname] =
        ["Linux", host, RELEASE, VERSION, "x86_64", "(none)"].map(field);
    tracee.write_all(address, &[utsname { sysname, nodename, release, version, machine, domainname }]).and(SUCCESS)
}

/// `None` if the file at this absolute path is as for programs that are not portable. A machine has its own files for names of hosts.
pub(in crate::supervisor::calls) fn fixed_file(node: &Node, path: &Path) -> Option<View> {
    let portable = node.hosting.portable.as_ref()?;
    let installations = node.aliases.as_ref().and_then(|aliases| aliases.installations.as_ref());
    if let Some(text) = installations.and_then(|installations| installations.venv_settings(path)) {
        return Some(View::Text(text));
    }
    let users = || {
        let own = (user_id(portable) == ORDINARY_USER).then_some((portable.user.as_str(), ORDINARY_USER));
        STANDARD_USERS.into_iter().chain(own)
    };
    let lines = |line: fn((&str, uid_t)) -> String| users().map(line).collect::<Vec<_>>().join("\n");
    let parts: Vec<&str> = path.to_str()?.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    let text: &str = match parts[..] {
        // Root may switch to any user of the real computer.
        ["etc", "passwd" | "group"] if user_id(portable) == 0 => return None,
        ["etc", "passwd"] => &lines(|(name, id)| format!("{name}:x:{id}:{id}::{NODES_FOLDER}:/bin/sh")),
        ["etc", "group"] => &lines(|(name, id)| format!("{name}:x:{id}:")),
        ["etc", "hostname"] | ["proc", "sys", "kernel", "hostname"] => &portable.host_name,
        ["etc", "hosts"] => &format!("127.0.0.1 localhost {}", portable.host_name),
        ["etc", "nsswitch.conf"] => "passwd: files\ngroup: files\nhosts: files",
        ["etc", "machine-id"] => &format!("{:032x}", checksum(portable.host_name.as_bytes())),
        ["etc", "timezone"] => "Etc/UTC",
        ["etc", "os-release"] | ["usr", "lib", "os-release"] => "NAME=Linux\nID=linux\nPRETTY_NAME=Linux",
        ["proc", "version"] => &format!("Linux version {RELEASE} {VERSION}"),
        ["proc", "filesystems"] => "nodev\tproc\n\text4",
        ["proc", "sys", "kernel", "osrelease"] => RELEASE,
        ["proc", "sys", "kernel", "cap_last_cap"] => "40",
        ["proc", "sys", "vm", "overcommit_memory" | "swappiness"] => "1",
        ["proc", "sys", "vm", "max_map_count"] => "1048576",
        ["sys", "kernel", "mm", "transparent_hugepage", "enabled" | "defrag"] => "always madvise [never]",
        ["sys", "kernel", "mm", "transparent_hugepage", "hpage_pmd_size"] => "2097152",
        ["etc", "resolv.conf" | "host.conf" | "gai.conf" | "localtime" | "lsb-release"]
        | [".dockerenv"]
        | ["run", ".containerenv" | "systemd", ..]
        | ["proc", "sys", "vm", _]
        | ["sys", "kernel", ..] => return Some(View::Hidden),
        _ => return None,
    };
    Some(View::Text(format!("{text}\n")))
}

fn checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |sum, &byte| sum.wrapping_mul(257).wrapping_add(byte.into()))
}

/// Answers a call that inspects a made-up or hidden file without opening it.
pub(super) fn inspect_file(node: &mut Node, thread: usize, path: &Path) -> Option<Answer> {
    let ((tracee, [_, second, third, ..]), call) = (node.call(thread), node.threads[thread].number());
    let address = if call == SYS_newfstatat { third } else { second };
    // MariaDB takes all files on the device of this folder for persistent memory, and never syncs them.
    if matches!(call, SYS_stat | SYS_lstat | SYS_newfstatat) && path.ends_with("dev/shm") {
        let set_device = |_| tracee.write(address + std::mem::offset_of!(stat, st_dev) as u64, makedev(0, 1));
        return Some(status::status(node, thread).and_then(set_device).and(SUCCESS));
    }
    if matches!(call, SYS_open | SYS_openat) || !path.starts_with("/sys") && fixed_file(node, path).is_none() {
        return None;
    }
    Some(match (view(node, thread, path.to_str()?), call) {
        (View::Hidden, _) => Err(Errno(ENOENT)),
        (View::Text(text), SYS_stat | SYS_lstat | SYS_newfstatat) => {
            let mut status: stat = zeroed();
            (status.st_mode, status.st_size) = (S_IFREG | 0o444, text.len() as i64);
            status.st_ino = checksum(path.as_os_str().as_encoded_bytes());
            status::pass(node, thread, status, address)
        }
        (View::Text(_), SYS_access | SYS_faccessat | SYS_faccessat2) => SUCCESS,
        (View::Text(_), SYS_readlink | SYS_readlinkat) => Err(Errno(EINVAL)),
        _ => return None,
    })
}

/// Virtual inodes are unique, so one device holds all files.
pub(in crate::supervisor::calls) fn fix_status(status: &mut stat, area: Area) {
    (status.st_dev, status.st_blksize) = (makedev(8, 1), PAGE_SIZE as i64);
    status.st_blocks = status.st_size.saturating_add(BLOCK_SIZE - 1) / BLOCK_SIZE;
    if area != Area::Node {
        status.st_nlink = 1;
    }
    // The umask of a checkout decides these bits.
    if area == Area::Scenario {
        status.st_mode &= !0o022;
    }
}

pub(in crate::supervisor::calls) fn fix_file_system(status: &mut statfs) {
    // Starting from zeros also clears the id and the flags of the mount.
    let real = std::mem::replace(status, zeroed());
    status.f_type = if real.f_type as c_long == PROC_SUPER_MAGIC { real.f_type } else { EXT4_SUPER_MAGIC as _ };
    (status.f_bsize, status.f_frsize, status.f_namelen) = (4096, 4096, 255);
    (status.f_blocks, status.f_bfree, status.f_bavail) = (real.f_blocks, real.f_bfree, real.f_bavail);
    (status.f_files, status.f_ffree) = (real.f_files, real.f_ffree);
}

/// Replaces the entries of getauxval(3) that depend on the kernel, the processor or the user.
pub(in crate::supervisor) fn fix_auxiliary(node: &Node, thread: usize, stack: &mut StartStack) {
    const OF_PROGRAM: [u64; 10] =
        [AT_SYSINFO_EHDR, AT_PHDR, AT_PHENT, AT_PHNUM, AT_BASE, AT_FLAGS, AT_ENTRY, AT_RANDOM, AT_EXECFN, AT_PLATFORM];
    /// What CPUID reports in EDX on every processor for x86-64.
    const BASE_FEATURES: u64 = 0x078b_fbff;
    /// Enough for the largest set of registers, which is that with AMX.
    const SIGNAL_STACK_SIZE: u64 = 12 << 10;
    let [user, group] = user::shown_owner(node, Some(thread), [0; 2]).map(u64::from);
    let ids = [[AT_UID, user], [AT_EUID, user], [AT_GID, group], [AT_EGID, group], [AT_SECURE, 0]];
    let hardware = [
        [AT_PAGESZ, PAGE_SIZE],
        [AT_CLKTCK, 100],
        [AT_HWCAP, BASE_FEATURES],
        [AT_HWCAP2, 0],
        [AT_MINSIGSTKSZ, SIGNAL_STACK_SIZE],
    ];
    stack.auxiliary = [&OF_PROGRAM.map(|key| [key, stack.value(key)])[..], &ids, &hardware].concat();
}
