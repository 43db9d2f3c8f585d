//! Programs that use what servers expect of Linux. Each checks what it sees, and passes on Linux itself too.

#![allow(clippy::undocumented_unsafe_blocks, reason = "each block calls C functions with pointers to local values")]

use std::ffi::{CStr, CString};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{Ipv6Addr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener, UnixStream};
use std::path::Path;
use std::process::{Stdio, id};
use std::ptr::{null, null_mut};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread::{self, sleep};
use std::time::Duration;

use libc::*;

use crate::programs::myself;
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![
    unix_sockets,
    ipv6,
    packet_info,
    interfaces,
    socket_lists,
    shared_memory,
    processes,
    owner,
    drop_capabilities,
    socket_defaults,
    change_user,
    print_ids,
    change_user_without_ptrace,
    claim,
    visit,
    ask_too_much
];

const MS: Duration = Duration::from_millis(1);

#[track_caller]
fn error<T: std::fmt::Debug>(result: io::Result<T>) -> c_int {
    result.unwrap_err().raw_os_error().unwrap()
}

#[track_caller]
fn c_error(result: c_int) -> c_int {
    assert_eq!(result, -1);
    io::Error::last_os_error().raw_os_error().unwrap()
}

/// The last argument is a folder outside the machine's.
fn outside(name: &str) -> String {
    format!("{}/{name}", std::env::args().next_back().unwrap())
}

fn unix_sockets() {
    for path in ["socket".to_string(), outside("socket")] {
        assert_eq!(error(UnixStream::connect(&path)), ENOENT);
        let listener = UnixListener::bind(&path).unwrap();
        assert_eq!(error(UnixListener::bind(&path)), EADDRINUSE);
        assert!(fs::metadata(&path).unwrap().file_type().is_socket());
        let moved = format!("{path}.moved");
        fs::rename(&path, &moved).unwrap();
        let mut client = UnixStream::connect(&moved).unwrap();
        assert_eq!(client.peer_addr().unwrap().as_pathname(), Some(Path::new(&path)));
        let (mut accepted, peer) = listener.accept().unwrap();
        assert!(peer.is_unnamed());
        client.write_all(b"x").and_then(|()| accepted.read_exact(&mut [0])).unwrap();
        let (mut credentials, mut size) = (ucred { pid: 0, uid: 0, gid: 0 }, 12);
        unsafe { getsockopt(accepted.as_raw_fd(), SOL_SOCKET, SO_PEERCRED, (&raw mut credentials).cast(), &raw mut size) };
        assert_eq!(credentials.pid.cast_unsigned(), id());

        // A connection waits for room in the backlog.
        unsafe { listen(listener.as_raw_fd(), 0) };
        let _first = UnixStream::connect(&moved).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| (sleep(5 * MS), listener.accept().unwrap()));
            UnixStream::connect(&moved).unwrap();
        });
        drop(listener);
        assert_eq!(error(UnixStream::connect(&moved)), ECONNREFUSED);
        fs::remove_file(&moved).unwrap();
        assert_eq!(error(UnixStream::connect(&moved)), ENOENT);
    }
    assert_eq!(error(UnixListener::bind("missing/socket")), ENOENT);
    let name = SocketAddr::from_abstract_name(outside("name")).unwrap();
    let (one, other) = (UnixDatagram::bind_addr(&name).unwrap(), UnixDatagram::bind("other").unwrap());
    assert_eq!(error(UnixDatagram::bind_addr(&name)), EADDRINUSE);
    one.send_to(b"x", "other").and_then(|_| other.send_to_addr(b"y", &name)).unwrap();
    assert_eq!(other.recv_from(&mut [0]).unwrap().1.as_abstract_name(), name.as_abstract_name());
    assert_eq!(one.recv_from(&mut [0]).unwrap().1.as_pathname(), Some(Path::new("other")));
    drop(one);
    assert_eq!(error(other.send_to_addr(b"y", &name)), ECONNREFUSED);
    UnixDatagram::bind_addr(&name).unwrap();
}

/// Listens at `::`, with or without IPV6_V6ONLY.
fn listen_on_ipv6(is_only: c_int) -> (TcpListener, u16) {
    let listener = unsafe {
        let number = socket(AF_INET6, SOCK_STREAM, 0);
        let address = sockaddr_in6 { sin6_family: AF_INET6 as sa_family_t, ..std::mem::zeroed() };
        assert_eq!(setsockopt(number, IPPROTO_IPV6, IPV6_V6ONLY, (&raw const is_only).cast(), 4), 0);
        assert_eq!([bind(number, (&raw const address).cast(), size_of_val(&address) as u32), listen(number, 4)], [0, 0]);
        TcpListener::from_raw_fd(number)
    };
    let address = listener.local_addr().unwrap();
    assert_eq!(address.ip(), Ipv6Addr::UNSPECIFIED);
    (listener, address.port())
}

fn ipv6() {
    let (both, port) = listen_on_ipv6(0);
    for (ip, seen) in [("::1", "::1"), ("127.0.0.1", "::ffff:127.0.0.1"), ("::ffff:127.0.0.1", "::ffff:127.0.0.1")] {
        let client = TcpStream::connect((ip, port)).unwrap();
        let (_, peer) = both.accept().unwrap();
        assert_eq!((peer.ip().to_string(), peer.port()), (seen.to_string(), client.local_addr().unwrap().port()));
        assert_eq!(client.peer_addr().unwrap().ip().to_string(), ip);
    }
    assert_eq!(error(TcpListener::bind(("0.0.0.0", port))), EADDRINUSE);
    let (only, port) = listen_on_ipv6(1);
    let old = TcpListener::bind(("0.0.0.0", port)).unwrap();
    for (ip, listener) in [("::1", &only), ("127.0.0.1", &old)] {
        let _client = TcpStream::connect((ip, port)).unwrap();
        assert_eq!(listener.accept().unwrap().1.ip().to_string(), ip);
    }
    drop(only);
    assert_eq!(error(TcpStream::connect(("::1", port))), ECONNREFUSED);
    let [one, other] = [(), ()].map(|()| UdpSocket::bind("[::1]:0").unwrap());
    one.send_to(b"x", other.local_addr().unwrap()).unwrap();
    assert_eq!(other.recv_from(&mut [0]).unwrap().1, one.local_addr().unwrap());
    assert_eq!(error(TcpListener::bind("[2001:db8::1]:0")), EADDRNOTAVAIL);
    unsafe {
        let (number, mut address) = (socket(AF_INET6, SOCK_STREAM, 0), std::mem::zeroed::<sockaddr_in6>());
        (address.sin6_family, address.sin6_addr.s6_addr) = (AF_INET6 as sa_family_t, (0x2001_0db8_u128 << 96 | 1).to_be_bytes());
        assert_eq!(setsockopt(number, IPPROTO_IP, IP_FREEBIND, [1].as_ptr().cast(), 4), 0);
        assert_eq!(bind(number, (&raw const address).cast(), size_of_val(&address) as u32), 0);
    }
    // To sort these two addresses, the C library connects one socket to each.
    unsafe {
        let (hints, mut list) = (addrinfo { ai_flags: AI_PASSIVE, ai_socktype: SOCK_STREAM, ..std::mem::zeroed() }, null_mut());
        assert_eq!(getaddrinfo(null(), c"80".as_ptr(), &raw const hints, &raw mut list), 0);
        assert_eq!((*list).ai_family + (*(*list).ai_next).ai_family, AF_INET + AF_INET6);
    }
}

/// Learns where a datagram was sent, and answers from there.
fn packet_info() {
    let (server, client) = (UdpSocket::bind("0.0.0.0:0").unwrap(), UdpSocket::bind("127.0.0.1:0").unwrap());
    let asked = std::net::SocketAddr::from(([127, 0, 0, 9], server.local_addr().unwrap().port()));
    let (mut control, mut address, mut byte) = ([0_u32; 16], [0_u32; 4], 0_u8);
    unsafe {
        assert_eq!(setsockopt(server.as_raw_fd(), IPPROTO_IP, IP_PKTINFO, [1].as_ptr().cast(), 4), 0);
        client.send_to(b"x", asked).unwrap();
        let (mut header, mut buffer) = (std::mem::zeroed::<msghdr>(), iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 });
        (header.msg_name, header.msg_namelen, header.msg_iov, header.msg_iovlen) =
            (address.as_mut_ptr().cast(), 16, &raw mut buffer, 1);
        (header.msg_control, header.msg_controllen) = (control.as_mut_ptr().cast(), 64);
        assert_eq!([recvmsg(server.as_raw_fd(), &raw mut header, 0), sendmsg(server.as_raw_fd(), &raw const header, 0)], [1, 1]);
        println!("{} {:?}", header.msg_controllen, &control[..7]);
    }
    assert_eq!(client.recv_from(&mut [0]).unwrap().1, asked);
}

/// `ip` does this first, unless its user is root. `setpriv` names its thread in the header.
fn drop_capabilities() {
    for thread in [id(), 0] {
        let (mut header, mut sets) = ([0x2008_0522_u32, thread], [0_u32; 6]);
        assert_eq!(unsafe { [SYS_capset, SYS_capget].map(|call| syscall(call, header.as_mut_ptr(), sets.as_mut_ptr())) }, [0, 0]);
        println!("{sets:?} {}", header[1] == thread);
    }
}

/// Compares the options of a new socket with the kernel's settings, or where those are hidden with their defaults.
fn socket_defaults() {
    let socket = unsafe { socket(AF_INET, SOCK_STREAM, 0) };
    for (level, name, setting, default) in [
        (IPPROTO_TCP, TCP_KEEPIDLE, "tcp_keepalive_time", 7200),
        (IPPROTO_TCP, TCP_KEEPINTVL, "tcp_keepalive_intvl", 75),
        (IPPROTO_TCP, TCP_KEEPCNT, "tcp_keepalive_probes", 9),
        (IPPROTO_TCP, TCP_SYNCNT, "tcp_syn_retries", 6),
        (IPPROTO_IP, IP_TTL, "ip_default_ttl", 64),
    ] {
        let text = fs::read_to_string(format!("/proc/sys/net/ipv4/{setting}"));
        let (expected, mut value, mut size) = (text.map_or(default, |text| text.trim().parse().unwrap()), 0, 4);
        assert_eq!(unsafe { getsockopt(socket, level, name, (&raw mut value).cast(), &raw mut size) }, 0);
        assert_eq!(value, expected, "{setting}");
    }
}

fn print_ids() {
    let (mut ids, mut groups) = ([0; 6], [0; 8]);
    let [a, b, c, d, e, f] = &mut ids;
    let count = unsafe { (getresuid(a, b, c), getresgid(d, e, f), getgroups(8, groups.as_mut_ptr())).2 };
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let lines: Vec<_> = status.lines().filter(|line| ["Uid", "Gid", "Groups"].iter().any(|key| line.starts_with(key))).collect();
    println!("{ids:?} {:?} {:?} {lines:?}", unsafe { [getuid(), geteuid(), getgid(), getegid()] }, &groups[..count as usize]);
}

/// Needs root. Gives up its ids in the ways of servers, each in a process of its own.
fn change_user() {
    const SAME: u32 = u32::MAX;
    let step = |result: c_int| {
        print!("{} ", if result == 0 { 0 } else { c_error(result) });
        print_ids();
    };
    assert_eq!(unsafe { [setgid(0), setgroups(0, null())] }, [0, 0]);
    fs::set_permissions(".", fs::Permissions::from_mode(0o777)).unwrap();
    let ways: [&dyn Fn(); 4] = [
        &|| unsafe {
            File::create("given").and_then(|_| std::os::unix::fs::chown("given", Some(7), Some(8))).unwrap();
            // The C library repeats each call in every thread.
            let (changed, change) = std::sync::mpsc::channel();
            let other = thread::spawn(move || change.recv().map(|()| print_ids()));
            step(setgid(8));
            step(setgroups(2, [9, 8].as_ptr()));
            step(setuid(7));
            step(setuid(0));
            step(setgid(0));
            step(setgroups(0, null()));
            changed.send(()).unwrap();
            other.join().unwrap().unwrap();
            File::create("own").unwrap();
            println!("{:?}", ["given", "own"].map(|name| fs::metadata(name).map(|file| (file.uid(), file.gid())).unwrap()));
        },
        &|| unsafe {
            step(seteuid(7));
            step(setgid(8));
            step(setuid(0));
            step(setreuid(SAME, 7));
            step(setreuid(7, 0));
            step(setresuid(7, 8, 9));
            step(setreuid(9, SAME));
            step(setresuid(9, SAME, 7));
            step(setuid(SAME));
        },
        &|| unsafe {
            // As `setpriv` does.
            let (mut header, mut sets) = ([0x2008_0522_u32, 0], [0_u32; 6]);
            syscall(SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr());
            step(prctl(PR_SET_KEEPCAPS, 1_u64));
            step(setresuid(7, 7, 7));
            step(setuid(0));
            syscall(SYS_capset, header.as_mut_ptr(), sets.as_mut_ptr());
            step(setresgid(8, 8, 8));
        },
        &|| {
            step(unsafe { setresgid(8, 8, 9) });
            myself("print_ids").status().unwrap();
        },
    ];
    for way in ways {
        if unsafe { fork() } == 0 {
            way();
            unsafe { _exit(0) };
        }
        let mut status = 0;
        assert!(unsafe { wait(&raw mut status) } > 0 && status == 0);
    }
    print_ids();
}

/// Needs root. Supervises `change_user` with the capabilities that root has in a container.
fn change_user_without_ptrace() {
    const CAP_SYS_PTRACE: u32 = 19;
    let (mut header, mut sets) = ([0x2008_0522_u32, 0], [0_u32; 6]);
    assert_eq!(unsafe { syscall(SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr()) }, 0);
    sets[..3].iter_mut().for_each(|set| *set &= !(1 << CAP_SYS_PTRACE));
    assert_eq!(unsafe { syscall(SYS_capset, header.as_mut_ptr(), sets.as_mut_ptr()) }, 0);
    print!("{}", crate::machines::finish("change_user", Path::new("/")).text());
}

/// Prints the addresses that netlink lists, after comparing those of IPv4 with the answers of `ioctl`.
fn interfaces() {
    let (socket, mut entry) = (UdpSocket::bind("127.0.0.1:0").unwrap(), null_mut());
    assert_eq!(unsafe { getifaddrs(&raw mut entry) }, 0);
    while let Some(interface) = unsafe { entry.as_ref() } {
        entry = interface.ifa_next;
        let (name, Some(address)) = (unsafe { CStr::from_ptr(interface.ifa_name) }, unsafe { interface.ifa_addr.as_ref() })
        else {
            continue;
        };
        let index = unsafe { if_nametoindex(name.as_ptr()) };
        match address.sa_family.into() {
            AF_PACKET => assert_eq!(unsafe { (*interface.ifa_addr.cast::<sockaddr_ll>()).sll_ifindex }.cast_unsigned(), index),
            AF_INET6 => {
                let octets = unsafe { (*interface.ifa_addr.cast::<sockaddr_in6>()).sin6_addr.s6_addr };
                println!("{index} {name:?} {}", Ipv6Addr::from(octets));
            }
            _ => unsafe {
                let mut request: ifreq = std::mem::zeroed();
                request.ifr_name.as_mut_ptr().copy_from(name.as_ptr(), name.count_bytes());
                assert_eq!(ioctl(socket.as_raw_fd(), SIOCGIFFLAGS as _, &raw mut request), 0);
                assert_eq!(request.ifr_ifru.ifru_flags, interface.ifa_flags as c_short);
                if name == c"lo" {
                    assert_eq!(ioctl(socket.as_raw_fd(), SIOCGIFADDR as _, &raw mut request), 0);
                    assert_eq!(request.ifr_ifru.ifru_addr.sa_data[2..6], [127, 0, 0, 1]);
                }
                println!("{index} {name:?} {:?}", &address.sa_data[2..6]);
            },
        }
    }
}

/// Finds a listener as `ss` and `netstat` do.
fn socket_lists() {
    const LISTENING: u32 = 10;
    let [listener, _other] = [(), ()].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let port = listener.local_addr().unwrap().port();
    let link = fs::read_link(format!("/proc/{}/fd/{}", id(), listener.as_raw_fd())).unwrap();
    let inode = fs::metadata(format!("/proc/self/fd/{}", listener.as_raw_fd())).unwrap().ino();
    assert_eq!(link, Path::new(&format!("socket:[{inode}]")));
    let table = fs::read_to_string("/proc/net/tcp").unwrap();
    let row = table.lines().find(|line| line.contains(&format!(": 0100007F:{port:04X} 00000000:0000 0A"))).unwrap();
    assert_eq!(row.split_whitespace().nth(9), Some(inode.to_string().as_str()));

    // A header, an `inet_diag_req_v2`, and a filter for one source port.
    let mut request = [0; 21];
    request[..6].copy_from_slice(&[84, 20 | 0x301 << 16, 7, 0, (AF_INET | IPPROTO_TCP << 8) as u32, 1 << LISTENING]);
    request[18..].copy_from_slice(&[12 | 1 << 16, 11 | 8 << 8 | 12 << 16, u32::from(port) << 16]);
    let mut netlink = unsafe { File::from_raw_fd(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG)) };
    netlink.write_all(request.map(u32::to_ne_bytes).as_flattened()).unwrap();
    let (mut reply, mut words) = ([0; 4096], Vec::new());
    while words.len() <= words.first().map_or(0, |size| *size as usize / 4) {
        let size = netlink.read(&mut reply).unwrap();
        words.extend(reply[..size].chunks(4).map(|word| u32::from_ne_bytes(word.try_into().unwrap())));
    }
    assert_eq!([words[2], words[4] & 0xffff, words[5]], [7, AF_INET as u32 | LISTENING << 8, port.to_be().into()]);
    assert_eq!((u64::from(words[21]), words[words[0] as usize / 4 + 1] & 0xffff), (inode, NLMSG_DONE as u32));
}

fn shared_memory() {
    let (key, name) = (0x7100_0000 | id().cast_signed(), CString::new(format!("/quorate-test-{}", id())).unwrap());
    unsafe {
        assert_eq!(c_error(shmget(key, 100, 0o600)), ENOENT);
        let segment = shmget(key, 100, IPC_CREAT | 0o600);
        assert_eq!(c_error(shmget(key, 100, IPC_CREAT | IPC_EXCL | 0o600)), EEXIST);
        assert_eq!(c_error(shmget(key, 101, 0o600)), EINVAL);
        let memory = shmat(segment, null(), 0).cast::<u8>();
        let (mut object, semaphore) =
            (File::from_raw_fd(shm_open(name.as_ptr(), O_CREAT | O_RDWR, 0o600)), sem_open(name.as_ptr(), O_CREAT, 0o600, 0));
        let child = fork();
        if child == 0 {
            sleep(MS);
            *shmat(shmget(key, 0, 0), null(), 0).cast::<u8>() = 7;
            write(shm_open(name.as_ptr(), O_RDWR, 0), c"x".as_ptr().cast(), 1);
            _exit(sem_post(semaphore));
        }
        assert_eq!([sem_wait(semaphore), waitpid(child, null_mut(), 0)], [0, child]);
        assert_eq!((memory.read_volatile(), object.read(&mut [0; 2]).unwrap()), (7, 1));
        assert_eq!([shm_unlink(name.as_ptr()), sem_unlink(name.as_ptr())], [0, 0]);
        assert_eq!(c_error(shm_open(name.as_ptr(), O_RDWR, 0)), ENOENT);
        let mut status: shmid_ds = std::mem::zeroed();
        for (command, key, mode) in [(IPC_STAT, key, 0o600), (IPC_RMID, IPC_PRIVATE, 0o1600)] {
            assert_eq!([shmctl(segment, command, &raw mut status), shmctl(segment, IPC_STAT, &raw mut status)], [0, 0]);
            assert_eq!((status.shm_perm.__key, status.shm_perm.mode, status.shm_segsz, status.shm_nattch), (key, mode, 100, 1));
            assert_eq!((status.shm_cpid.cast_unsigned(), status.shm_lpid), (id(), child));
        }
        assert_eq!(shmdt(memory.cast()), 0);
        assert_eq!(c_error(shmctl(segment, IPC_STAT, &raw mut status)), EINVAL);
    }
}

fn processes() {
    // If an assertion fails, the child lives on. With the pipes of this process, it would keep the test waiting.
    let mut child = myself("deaf").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let (folder, own) = (format!("/proc/{}", child.id()), std::env::current_exe().unwrap());
    let list = |path: &str| fs::read_dir(path).unwrap().map(|entry| entry.unwrap().file_name()).collect::<Vec<_>>();
    let await_state = |state: &str| {
        let name = fs::read_to_string("/proc/self/comm").unwrap();
        let start = format!("{} ({}) {state} {} ", &folder[6..], name.trim_end(), id());
        assert!((0..5000).any(|_| (sleep(MS), fs::read_to_string(format!("{folder}/stat")).unwrap()).1.starts_with(&start)));
    };
    await_state("S");
    assert_eq!(fs::read_link("/proc/self").unwrap(), Path::new(&id().to_string()));
    assert!(list("/proc").contains(&folder[6..].into()) && Path::new(&folder).is_dir());
    assert_eq!(list(&format!("{folder}/task")), [&folder[6..]]);
    assert_eq!(fs::canonicalize(format!("{folder}/exe")).unwrap(), own);
    assert!(fs::read_to_string(format!("{folder}/cmdline")).unwrap().starts_with(own.to_str().unwrap()));
    assert!(fs::read_to_string(format!("{folder}/status")).unwrap().contains(&format!("PPid:\t{}\n", id())));
    unsafe {
        let mut blocked = std::mem::zeroed();
        assert_eq!([sigaddset(&raw mut blocked, SIGUSR1), sigprocmask(SIG_SETMASK, &raw const blocked, null_mut())], [0, 0]);
    }
    let status = fs::read_to_string(format!("/proc/{0}/task/{0}/status", id())).unwrap();
    // Rust's runtime ignores SIGPIPE, and catches SIGBUS.
    for (key, signal) in [("SigBlk:\t", SIGUSR1), ("SigIgn:\t", SIGPIPE), ("SigCgt:\t", SIGBUS)] {
        let set = u64::from_str_radix(status.lines().find_map(|line| line.strip_prefix(key)).unwrap(), 16).unwrap();
        assert_eq!([signal, SIGWINCH].map(|signal| set >> (signal - 1) & 1), [1, 0], "{key}");
    }
    unsafe { kill(child.id().cast_signed(), SIGSTOP) };
    await_state("T");
    child.kill().unwrap();
    await_state("Z");
    child.wait().unwrap();
    assert!(!list("/proc").contains(&folder[6..].into()) && !Path::new(&folder).exists());
}

/// Does what the master process of nginx does with the channel to a worker.
fn owner() {
    static HAS_SIGNAL: AtomicBool = AtomicBool::new(false);
    extern "C" fn note(_: c_int) {
        HAS_SIGNAL.store(true, SeqCst);
    }
    let (own, mut other) = UnixStream::pair().unwrap();
    unsafe {
        signal(SIGIO, note as *const () as usize);
        assert_eq!([ioctl(own.as_raw_fd(), FIOASYNC, &1), fcntl(own.as_raw_fd(), F_SETOWN, id())], [0, 0]);
        assert_eq!(fcntl(own.as_raw_fd(), F_GETOWN).cast_unsigned(), id());
        assert_eq!(c_error(fcntl(own.as_raw_fd(), F_SETOWN, c_int::MAX)), ESRCH);
        if fork() == 0 {
            sleep(20 * MS);
            other.write_all(b"x").unwrap();
            sleep(5 * MS);
            _exit(0);
        }
        poll(null_mut(), 0, if HAS_SIGNAL.load(SeqCst) { 0 } else { 5000 });
        assert!(HAS_SIGNAL.load(SeqCst) && wait(null_mut()) > 0);
    }
}

/// Only for machines: takes names that all machines use, and greets one visitor.
fn claim() {
    assert!(unsafe { shmget(7, 1, IPC_CREAT | IPC_EXCL | 0o600) } >= 0);
    File::create_new("/dev/shm/quorate-test").unwrap();
    let _abstract = UnixListener::bind_addr(&SocketAddr::from_abstract_name(outside("name")).unwrap()).unwrap();
    let (mut visitor, _) = UnixListener::bind(outside("socket")).unwrap().accept().unwrap();
    sleep(50 * MS);
    visitor.write_all(b"hello\n").unwrap();
    drop(visitor);
    sleep(3_600_000 * MS);
}

fn visit() {
    sleep(50 * MS);
    assert!(unsafe { shmget(7, 1, 0) } >= 0 && Path::new("/dev/shm/quorate-test").exists());
    io::copy(&mut UnixStream::connect(outside("socket")).unwrap(), &mut io::stdout()).unwrap();
    println!("closed");
    sleep(3_600_000 * MS);
}

/// Only for machines. The test listens at the socket and at the name.
fn ask_too_much() {
    assert_eq!(error(UnixStream::connect(outside("socket"))), EACCES);
    std::os::unix::fs::symlink(outside("socket"), "link").unwrap();
    assert_eq!(error(UnixDatagram::unbound().unwrap().send_to(b"x", "link")), EACCES);
    assert_eq!(error(UnixStream::connect_addr(&SocketAddr::from_abstract_name(outside("name")).unwrap())), ECONNREFUSED);
    let port: u16 = fs::read_to_string(outside("port")).unwrap().parse().unwrap();
    assert_eq!(error(TcpStream::connect(("::ffff:127.0.0.1", port))), ECONNREFUSED);
    unsafe {
        assert_eq!(c_error(socket(AF_PACKET, SOCK_RAW, 0)), EAFNOSUPPORT);
        assert_eq!(c_error(socket(AF_INET, SOCK_RAW, IPPROTO_ICMP)), EPROTONOSUPPORT);
        assert_eq!(c_error(ioctl(socket(AF_INET, SOCK_STREAM, 0), FIOASYNC, &1)), EOPNOTSUPP);
        let (mut info, mut size) = ([0_u8; 8], 8);
        let result = getsockopt(socket(AF_INET, SOCK_STREAM, 0), IPPROTO_TCP, TCP_INFO, info.as_mut_ptr().cast(), &raw mut size);
        assert_eq!(c_error(result), ENOPROTOOPT);
        assert_eq!(c_error(semget(IPC_PRIVATE, 1, 0)), ENOSYS);
    }
    assert!(!Path::new("/proc/1").exists());
}
