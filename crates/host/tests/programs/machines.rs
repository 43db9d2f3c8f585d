//! Tests of what programs see on a machine, beyond its network and its disk.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};
use std::path::Path;

use quorate_host::{Launch, MachineLaunch};

use crate::driver::{Driver, SECOND, exited, launch};
use crate::programs::myself;
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![
    programs_see_what_they_see_on_linux,
    a_machine_has_two_interfaces,
    root_takes_on_other_ids,
    names_are_private_to_a_machine,
    what_a_machine_refuses_is_named,
];

/// The programs get a folder outside the machine's as their argument.
fn start(client: &str, server: Option<&str>, outside: &Path) -> Driver {
    let (mut client, folder) = launch(client, 1);
    client.arguments.push(outside.into());
    let server = server.map(|name| Launch { environment: vec![("TEST_PROGRAM".into(), name.into())], seed: 2, ..client.clone() });
    let (hosts, path) = (vec![("n0".to_string(), Ipv4Addr::new(10, 0, 0, 1))], folder.path().to_path_buf());
    let machine = MachineLaunch {
        has_network: true,
        hosts,
        index: 0,
        folder: path,
        seed: 3,
        client: Some(client),
        server,
        restart_after: None,
    };
    let mut driver = Driver::new(quorate_host::start_machine(&machine, &Default::default()).unwrap(), folder);
    driver.is_machine = true;
    driver
}

#[track_caller]
pub(crate) fn finish(program: &str, outside: &Path) -> Driver {
    let mut driver = start(program, None, outside);
    assert_eq!(driver.run_for(600 * SECOND), exited(0), "{program}: {}", String::from_utf8_lossy(&driver.errors));
    driver
}

fn run_on_linux(program: &str) -> String {
    let (folder, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let output = myself(program).args([outside.path()]).env("ON_LINUX", "1").current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{program} on Linux: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn programs_see_what_they_see_on_linux() {
    let outside = tempfile::tempdir().unwrap();
    let sockets = ["unix_sockets", "ipv6", "packet_info", "socket_lists", "socket_defaults"];
    let others = ["shared_memory", "processes", "owner", "drop_capabilities", "job_control", "file_times"];
    for program in sockets.into_iter().chain(others) {
        let (first, second) = (finish(program, outside.path()), finish(program, outside.path()));
        assert_eq!((&first.slices, &first.lacking), (&second.slices, &Vec::new()), "{program}");
        let is_comparable = match program {
            // Containers often lack IPv6.
            "ipv6" => TcpListener::bind("[::1]:0").is_ok(),
            "file_times" => has_relatime(outside.path()),
            _ => true,
        };
        if is_comparable {
            assert_eq!(first.text(), run_on_linux(program), "{program}");
        }
    }
}

/// Whether the folder's file system updates times of access as Linux does by default.
fn has_relatime(folder: &Path) -> bool {
    let folder = std::fs::File::open(folder).unwrap();
    // SAFETY: zeros are a valid `statvfs`, and the pointer refers to it.
    unsafe {
        let mut status: libc::statvfs = std::mem::zeroed();
        libc::fstatvfs(folder.as_raw_fd(), &raw mut status) == 0 && status.f_flag & libc::ST_RELATIME != 0
    }
}

fn root_takes_on_other_ids() {
    let mut driver = start("change_user", None, Path::new("/"));
    driver.process.console().unwrap().set_user("root").unwrap();
    assert_eq!(driver.run_for(SECOND), exited(0), "{}", String::from_utf8_lossy(&driver.errors));
    let expected = include_str!("change_user.txt");
    assert_eq!(driver.text(), expected);
    // Only root can repeat this on Linux, and only if its namespace has other users.
    if std::os::unix::fs::fchown(tempfile::tempfile().unwrap(), Some(7), Some(8)).is_ok() {
        assert_eq!([run_on_linux("change_user"), run_on_linux("change_user_without_ptrace")], [expected; 2]);
    }
}

fn a_machine_has_two_interfaces() {
    let loopback = "1 \"lo\" [127, 0, 0, 1]\n";
    assert_eq!(finish("interfaces", Path::new("/")).text(), format!("{loopback}2 \"eth0\" [10, 0, 0, 1]\n1 \"lo\" ::1\n"));
    assert!(run_on_linux("interfaces").starts_with(loopback));
}

fn names_are_private_to_a_machine() {
    let outside = tempfile::tempdir().unwrap();
    let mut machines = [(), ()].map(|()| start("visit", Some("claim"), outside.path()));
    machines.iter_mut().for_each(|machine| assert_eq!(machine.lines(2), ["hello", "closed"]));
    assert!(!Path::new("/dev/shm/quorate-test").exists() && !outside.path().join("socket").exists());
}

fn what_a_machine_refuses_is_named() {
    let outside = tempfile::tempdir().unwrap();
    let name = SocketAddr::from_abstract_name(format!("{}/name", outside.path().display())).unwrap();
    let listeners = [UnixListener::bind(outside.path().join("socket")).unwrap(), UnixListener::bind_addr(&name).unwrap()];
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    std::fs::write(outside.path().join("port"), tcp.local_addr().unwrap().port().to_string()).unwrap();
    let lacking = finish("ask_too_much", outside.path()).lacking;
    let expected = [
        &format!("connect to {}/socket: EACCES", outside.path().display()),
        "connect to link: EACCES",
        "socket with AF_PACKET: EAFNOSUPPORT",
        "socket with SOCK_RAW and IPPROTO_ICMP: EPROTONOSUPPORT",
        "ioctl with FIOASYNC for a network socket: EOPNOTSUPP",
        "getsockopt with TCP_INFO: ENOPROTOOPT",
        "semget: ENOSYS",
    ];
    assert_eq!(lacking, expected);
    for listener in listeners {
        assert_eq!(listener.set_nonblocking(true).and_then(|()| listener.accept()).unwrap_err().kind(), ErrorKind::WouldBlock);
    }
    assert_eq!(tcp.set_nonblocking(true).and_then(|()| tcp.accept()).unwrap_err().kind(), ErrorKind::WouldBlock);
}
