//! Programs for the supervisor. Many check what they see themselves, and fail by a panic.

#![allow(clippy::undocumented_unsafe_blocks, reason = "each block calls C functions with pointers to local values")]

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::Stdio;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::mpsc;
use std::thread::{self, sleep};
use std::time::{Duration, Instant, SystemTime};

use libc::*;

use crate::driver::{Driver, launch};
use crate::programs::{holder, host, myself};
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![
    observe,
    identify,
    race,
    timers,
    wall_clock,
    spin,
    endless,
    endless_count,
    spin_for_others,
    spin_with_signals,
    count_for_others,
    compute_beside_others,
    endless_with_calls,
    flood,
    crash,
    pipes,
    edges,
    lock_and_wait,
    named_pipe,
    idle_waiters,
    renumbered_members,
    file_status,
    sudden_end,
    file_times,
    job_control,
    signal_descriptor,
    trespass,
    daemon,
    orphaned_threads,
    host_daemon,
    host_many,
    host_in_container,
    check_without_ptrace,
];

const MS: Duration = Duration::from_millis(1);

/// Prints one line for each thing that differs between real runs.
fn observe() {
    let mut bytes = [0; 8];
    File::open("/dev/urandom").unwrap().read_exact(&mut bytes).unwrap();
    println!("urandom {bytes:?}");
    println!("getrandom {}", RandomState::new().hash_one(0));
    println!("auxv {:?}", unsafe { *(getauxval(AT_RANDOM) as *const [u8; 16]) });
    print!("uuid {}", fs::read_to_string("/proc/sys/kernel/random/uuid").unwrap());
    println!("clocks {:?} {:?} {}", SystemTime::now(), Instant::now(), unsafe { std::arch::x86_64::_rdtsc() });
    println!("heap {:p}", Box::new(0));
    println!("addresses {:p} {:p} {:p}", &vec![0_u8; 1 << 20][0], &bytes, &ALL);
    // The file system reuses inodes.
    let inodes: Vec<u64> = (0..8).map(|_| replace_file()).collect();
    assert!(inodes.is_sorted_by(|earlier, later| earlier < later), "{inodes:?}");
    println!("file {:?}", fs::metadata("file").unwrap().modified().unwrap());
    print!("stat {}", fs::read_to_string("/proc/self/stat").unwrap());
    let child = myself("identify").stdout(Stdio::piped()).spawn().unwrap();
    assert_eq!(format!("{} {}\n", child.id(), std::process::id()).as_bytes(), child.wait_with_output().unwrap().stdout);
    assert_eq!(thread::available_parallelism().unwrap().get(), 2);
    let (sender, receiver) = mpsc::channel();
    for index in 0..4 {
        let sender = sender.clone();
        thread::spawn(move || (0..8).for_each(|_| (sleep(MS), sender.send((index, unsafe { gettid() })).unwrap()).1));
    }
    drop(sender);
    let (order, ids): (Vec<_>, Vec<_>) = receiver.iter().unzip();
    println!("order {order:?}\nids {ids:?}");
}

fn replace_file() -> u64 {
    fs::write("new", "text").unwrap();
    fs::rename("new", "file").unwrap();
    std::os::unix::fs::MetadataExt::ino(&fs::metadata("file").unwrap())
}

fn identify() {
    println!("{} {}", std::process::id(), std::os::unix::process::parent_id());
}

/// Each request increments a counter in a thread of its own, with a log line between the read and the write.
fn race() {
    static COUNTER: AtomicU64 = AtomicU64::new(0);
    for _ in io::stdin().lock().lines() {
        thread::spawn(|| {
            let value = COUNTER.load(SeqCst);
            io::stderr().write_all(b"incrementing\n").unwrap();
            COUNTER.store(value + 1, SeqCst);
            println!("{value}");
        });
    }
}

#[track_caller]
fn takes(milliseconds: u128, action: impl FnOnce()) {
    let began = Instant::now();
    action();
    let elapsed = began.elapsed();
    assert!((milliseconds * 1000..milliseconds * 1000 + 3000).contains(&(elapsed.as_micros() + 200)), "{elapsed:?}");
}

fn timers() {
    static SIGNALS: AtomicU64 = AtomicU64::new(0);
    extern "C" fn count(_: c_int) {
        SIGNALS.fetch_add(1, SeqCst);
    }
    let every = |ms: i64| itimerspec {
        it_interval: timespec { tv_sec: 0, tv_nsec: ms * 1_000_000 },
        it_value: timespec { tv_sec: 0, tv_nsec: ms * 1_000_000 },
    };
    unsafe {
        signal(SIGALRM, count as *const () as usize);
        alarm(100);
        takes(100_000, || assert_eq!(pause(), -1));
        assert_eq!(SIGNALS.load(SeqCst), 1);

        let mut timer = null_mut();
        assert_eq!(timer_create(CLOCK_MONOTONIC, null_mut(), &raw mut timer), 0);
        timer_settime(timer, 0, &every(30), null_mut());
        takes(100, || sleep(100 * MS));
        assert_eq!(SIGNALS.load(SeqCst), 4);
        // `signal` asks for restarts, so the read outlasts the signals.
        let mut file = File::from_raw_fd(timerfd_create(CLOCK_MONOTONIC, 0));
        timerfd_settime(file.as_raw_fd(), 0, &every(70), null_mut());
        let mut expirations = [0; 8];
        takes(70, || assert_eq!(file.read(&mut expirations).unwrap(), 8));
        assert_eq!((u64::from_ne_bytes(expirations), SIGNALS.load(SeqCst)), (1, 6));
        timer_delete(timer);
        sleep(220 * MS);
        file.read_exact(&mut expirations).unwrap();
        assert_eq!((u64::from_ne_bytes(expirations), SIGNALS.load(SeqCst)), (3, 6));

        takes(250, || assert_eq!(poll(&mut pollfd { fd: 0, events: POLLIN, revents: 0 }, 1, 250), 0));
    }
    takes(40, || thread::park_timeout(40 * MS));
    let (mut socket, _peer) = UnixStream::pair().unwrap();
    socket.set_read_timeout(Some(500 * MS)).unwrap();
    takes(500, || assert!(socket.read(&mut [0]).is_err()));
}

fn wall_clock() {
    let seconds = || SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    println!("{}", seconds());
    assert_ne!(Instant::now(), Instant::now());
    takes(10_000, || sleep(10_000 * MS));
    println!("{}", seconds());
}

fn spin() {
    let began = Instant::now();
    while began.elapsed() < 1000 * MS {}
    while began.elapsed() < 2000 * MS {
        thread::yield_now();
    }
}

fn endless() {
    thread::spawn(|| sleep(1000 * MS));
    loop {
        std::hint::spin_loop();
    }
}

fn endless_count() {
    thread::spawn(|| sleep(1000 * MS));
    (0..u64::MAX).for_each(|count| _ = std::hint::black_box(count));
}

/// Two threads take turns without system calls, and a signal ends the last loop.
fn spin_for_others() {
    static TURN: AtomicU64 = AtomicU64::new(0);
    extern "C" fn end(_: c_int) {
        TURN.store(4, SeqCst);
    }
    #[expect(clippy::missing_spin_loop, reason = "the supervisor must preempt a loop that gives no hint")]
    let wait_for = |turn| while TURN.load(SeqCst) != turn {};
    let began = Instant::now();
    thread::spawn(move || (wait_for(1), TURN.store(2, SeqCst)));
    TURN.store(1, SeqCst);
    wait_for(2);
    let soon = itimerval { it_interval: timeval { tv_sec: 0, tv_usec: 0 }, it_value: timeval { tv_sec: 0, tv_usec: 150 } };
    unsafe { (signal(SIGALRM, end as *const () as usize), setitimer(ITIMER_REAL, &raw const soon, null_mut())) };
    wait_for(4);
    println!("{:?}", began.elapsed());
}

/// Each wait is short, and a signal arrives during each, as in Go's sweeper. Together they outlast a limit of 100 ms.
fn spin_with_signals() {
    static TURN: AtomicU64 = AtomicU64::new(0);
    extern "C" fn stop_once(_: c_int) {
        unsafe { getppid() };
    }
    let main = unsafe { (signal(SIGUSR1, stop_once as *const () as usize), gettid()).1 };
    for turn in 1..=5 {
        thread::spawn(move || (sleep(30 * MS), TURN.store(turn, SeqCst), unsafe { syscall(SYS_tkill, main, SIGUSR1) }));
        while TURN.load(SeqCst) != turn {
            std::hint::spin_loop();
        }
    }
}

/// One thread answers each request of a loop that counts. The last answer takes long, and a signal arrives before it.
fn count_for_others() {
    static TURN: AtomicU64 = AtomicU64::new(0);
    extern "C" fn ignore(_: c_int) {}
    let (began, main) = (Instant::now(), unsafe { (signal(SIGUSR1, ignore as *const () as usize), gettid()).1 });
    thread::spawn(move || {
        for (request, delay) in [(1, MS / 4), (3, MS), (5, 60 * MS)] {
            while TURN.load(SeqCst) != request {
                sleep(MS / 10);
            }
            sleep(delay);
            unsafe { syscall(SYS_tkill, main, SIGUSR1) };
            sleep(delay);
            TURN.store(request + 1, SeqCst);
        }
    });
    for request in std::hint::black_box(&[1, 3, 5][..]) {
        sleep(MS);
        TURN.store(*request, SeqCst);
        let mut count = 0_u64;
        while TURN.load(SeqCst) == *request {
            unsafe { std::arch::asm!("pushfq", "inc {0}", "popfq", inout(reg) count) };
        }
        println!("{count} {:?}", began.elapsed());
    }
}

/// The rounds of the loop differ only in memory.
fn compute_beside_others() {
    thread::spawn(|| sleep(1000 * MS));
    let (began, mut left) = (Instant::now(), 200_000_000_u64);
    unsafe { std::arch::asm!("2: dec qword ptr [{0}]", "jz 3f", "cmp {0}, {0}", "jmp 2b", "3:", in(reg) &raw mut left) };
    assert!(began.elapsed() < MS / 100);
}

fn endless_with_calls() {
    loop {
        (0..20_000_000).for_each(|count| _ = std::hint::black_box(count));
        unsafe { getppid() };
    }
}

fn flood() {
    let block = vec![b'\n'; 100_000];
    while io::stdout().write_all(&block).is_ok() {}
}

fn crash() {
    thread::spawn(|| std::process::abort());
    sleep(1000 * MS);
}

/// Fills pipes to and from a child, kills another, and becomes `fail` from a second thread.
fn pipes() {
    let text = "x".repeat(400_000) + "\n";
    let mut child = myself("echo").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (mut input, bytes) = (child.stdin.take().unwrap(), text.as_bytes());
    thread::scope(|scope| {
        scope.spawn(move || assert_eq!(input.write(bytes).unwrap(), bytes.len()));
        assert!(child.wait_with_output().unwrap().stdout == bytes);
    });
    let mut child = myself("deaf").spawn().unwrap();
    sleep(5 * MS);
    assert_eq!(child.try_wait().unwrap(), None);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(SIGKILL));
    let error = thread::spawn(|| myself("fail").exec()).join();
    panic!("{error:?}");
}

/// Reads once for each edge of its input.
fn edges() {
    let mut event = epoll_event { events: (EPOLLIN | EPOLLET) as u32, u64: 0 };
    let mut buffer = [0; 16];
    unsafe {
        let set = epoll_create1(0);
        epoll_ctl(set, EPOLL_CTL_ADD, 0, &raw mut event);
        while epoll_wait(set, &raw mut event, 1, -1) == 1 {
            println!("{}", read(0, buffer.as_mut_ptr().cast(), buffer.len()));
        }
    }
}

fn lock_and_wait() {
    let first = File::create("lock").unwrap();
    first.lock().unwrap();
    thread::spawn(move || (sleep(300 * MS), drop(first)));
    takes(300, || File::open("lock").unwrap().lock().unwrap());
}

fn signal_descriptor() {
    unsafe {
        let (mut set, mut record): (sigset_t, signalfd_siginfo) = std::mem::zeroed();
        sigaddset(&raw mut set, SIGUSR1);
        sigprocmask(SIG_BLOCK, &raw const set, null_mut());
        thread::spawn(|| (sleep(100 * MS), kill(getpid(), SIGUSR1)));
        takes(100, || _ = read(signalfd(-1, &raw const set, 0), (&raw mut record).cast(), size_of_val(&record)));
        assert_eq!((record.ssi_signo.cast_signed(), record.ssi_pid), (SIGUSR1, std::process::id()));
    }
}

fn new_eventfd() -> File {
    unsafe { File::from_raw_fd(eventfd(0, 0)) }
}

fn epoll_set_of(member: &impl AsRawFd) -> c_int {
    let (set, mut event) = (unsafe { epoll_create1(0) }, epoll_event { events: EPOLLIN as u32, u64: 0 });
    assert_eq!(unsafe { epoll_ctl(set, EPOLL_CTL_ADD, member.as_raw_fd(), &raw mut event) }, 0);
    set
}

fn ready_members(set: c_int, milliseconds: c_int) -> c_int {
    unsafe { epoll_wait(set, &mut epoll_event { events: 0, u64: 0 }, 1, milliseconds) }
}

/// Makes three calls in each of 1,000 rounds, while two threads wait for something else.
fn idle_waiters() {
    let (mut busy, mut idle, silent) = (new_eventfd(), new_eventfd(), new_eventfd());
    let set = epoll_set_of(&silent);
    thread::spawn(move || idle.read(&mut [0; 8]));
    thread::spawn(move || ready_members(set, -1));
    for _ in 0..1000 {
        busy.write_all(&1_u64.to_ne_bytes()).unwrap();
        busy.read_exact(&mut [0; 8]).unwrap();
        assert_eq!(ready_members(set, 1), 0);
    }
    assert_eq!(unsafe { fcntl(busy.as_raw_fd(), F_GETFL) } & O_NONBLOCK, 0);
}

/// epoll(7): a member stays in its set while a duplicate is open, whatever has its number by then.
fn renumbered_members() {
    let new_pipe = || io::pipe().map(|(reader, writer)| [OwnedFd::from(reader), writer.into()].map(File::from)).unwrap();
    let both_ends = |file: File| [file.try_clone().unwrap(), file];
    for ([member, mut writer], [other, _other_writer]) in
        [(new_pipe(), new_pipe()), (both_ends(new_eventfd()), both_ends(new_eventfd()))]
    {
        let (set, _duplicate) = (epoll_set_of(&member), member.try_clone().unwrap());
        assert_ne!(unsafe { dup2(other.as_raw_fd(), member.as_raw_fd()) }, -1);
        (0..3).for_each(|_| assert_eq!(ready_members(set, 1), 0));
        writer.write_all(&1_u64.to_ne_bytes()).unwrap();
        assert_eq!(ready_members(set, 1), 1);
    }
}

/// The supervisor has another working directory and other descriptors, and must not report those.
fn file_status() {
    let folder = tempfile::tempdir_in(".").unwrap();
    std::env::set_current_dir(folder.path()).unwrap();
    fs::write("file", "text").unwrap();
    let (file, here) = (File::open("file").unwrap(), File::open(".").unwrap());
    let by_number = format!("/proc/self/fd/{}", file.as_raw_fd());
    std::os::unix::fs::symlink(&by_number, "link").unwrap();
    let size = |folder: c_int, path: &str, flags: c_int| {
        let (path, mut status) = (std::ffi::CString::new(path).unwrap(), unsafe { std::mem::zeroed::<stat>() });
        let result = unsafe { fstatat(folder, path.as_ptr(), &raw mut status, flags) };
        if result == 0 { Ok(status.st_size) } else { Err(io::Error::last_os_error().raw_os_error().unwrap()) }
    };
    for folder in [AT_FDCWD, here.as_raw_fd()] {
        assert_eq!(["file", "link", &by_number, "/proc/self/cwd/file"].map(|path| size(folder, path, 0)), [Ok(4); 4]);
        assert_eq!(
            ["missing", "", "file/", "file/x"].map(|path| size(folder, path, 0)),
            [ENOENT, ENOENT, ENOTDIR, ENOTDIR].map(Err)
        );
        assert_eq!(size(folder, "link", AT_SYMLINK_NOFOLLOW), Ok(by_number.len() as i64));
    }
    assert_eq!([size(file.as_raw_fd(), "", AT_EMPTY_PATH), size(file.as_raw_fd(), "x", 0)], [Ok(4), Err(ENOTDIR)]);
    assert_eq!([size(999, "", AT_EMPTY_PATH), size(999, "x", 0), size(AT_FDCWD, "file", 1)], [EBADF, EBADF, EINVAL].map(Err));
    // Root can give up its rights, and the supervisor can follow if it has CAP_SYS_PTRACE. The folder is open only to its owner.
    fs::set_permissions(".", std::os::unix::fs::PermissionsExt::from_mode(0o700)).unwrap();
    if unsafe { geteuid() == 0 && prctl(PR_CAPBSET_READ, 19_u64) == 1 && seteuid(65_534) == 0 } {
        assert_eq!(size(AT_FDCWD, "file", 0), Err(EACCES));
        assert_eq!(unsafe { seteuid(0) }, 0);
    }
}

/// The filter kills the process for a 32-bit call, without a stop before.
fn sudden_end() {
    thread::spawn(|| sleep(Duration::MAX));
    unsafe { std::arch::asm!("int 0x80", inout("eax") 20 => _) };
}

fn named_pipe() {
    assert_eq!(unsafe { mkfifo(c"pipe".as_ptr(), 0o600) }, 0);
    thread::spawn(|| (sleep(100 * MS), fs::write("pipe", "one").unwrap(), sleep(200 * MS), fs::read("pipe").unwrap()));
    takes(100, || assert_eq!(fs::read("pipe").unwrap(), b"one"));
    takes(200, || fs::write("pipe", "two").unwrap());
}

/// Names the times that an action changes: those of access, modification and change of `dir/file`, and `d` for its folder's.
/// The action's time must be the new one.
fn changed_times(action: &dyn Fn() -> io::Result<()>) -> String {
    use std::os::unix::fs::MetadataExt;
    let nanos = |seconds: i64, fraction: i64| seconds * 1_000_000_000 + fraction;
    let times = || {
        let (file, folder) = (fs::metadata("dir/file").unwrap(), fs::metadata("dir").unwrap());
        let (accessed, modified) = (nanos(file.atime(), file.atime_nsec()), nanos(file.mtime(), file.mtime_nsec()));
        [accessed, modified, nanos(file.ctime(), file.ctime_nsec()), nanos(folder.mtime(), folder.mtime_nsec())]
    };
    let before = times();
    sleep(100 * MS);
    let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos() as i64;
    // Linux takes these times from a clock that lags by a tick.
    let earliest = now() - 50_000_000;
    action().unwrap();
    let (period, after) = (earliest..=now(), times());
    let changed = (0..4).filter(|&index| before[index] != after[index]);
    changed.inspect(|&index| assert!(period.contains(&after[index]))).map(|index| ['a', 'm', 'c', 'd'][index]).collect()
}

/// Also passes on Linux itself.
fn file_times() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let succeeds = |result: c_int| if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) };
    let open = || File::options().write(true).open("dir/file");
    fs::create_dir("dir").and_then(|()| fs::write("dir/file", "text")).unwrap();
    let cases: [(&dyn Fn() -> io::Result<()>, &str); 15] = [
        (&|| fs::read("dir/file").map(drop), "a"),
        (&|| fs::read("dir/file").map(drop), ""),
        (&|| open()?.write_all(b"x"), "mc"),
        (&|| open()?.set_len(2), "mc"),
        (&|| File::create("dir/file").map(drop), "mc"),
        (&|| succeeds(unsafe { utimes(c"dir/file".as_ptr(), null_mut()) }), "amc"),
        (&|| fs::set_permissions("dir/file", fs::Permissions::from_mode(0o600)), "c"),
        (&|| fs::hard_link("dir/file", "other"), "c"),
        (&|| fs::rename("other", "dir/other"), "cd"),
        (&|| fs::remove_file("dir/other"), "cd"),
        (&|| fs::remove_file("dir/other").or(Ok(())), ""),
        (&|| fs::write("dir/new", ""), "d"),
        (&|| symlink("file", "dir/link"), "d"),
        (&|| fs::create_dir("dir/inner"), "d"),
        (&|| fs::remove_dir("dir/inner"), "d"),
    ];
    for (index, (action, expected)) in cases.into_iter().enumerate() {
        assert_eq!(changed_times(action), expected, "case {index}");
    }
    let (past, accessed) = (SystemTime::now() - 3_600_000 * MS, fs::metadata("dir/file").unwrap().accessed().unwrap());
    open().unwrap().set_modified(past).unwrap();
    fs::rename("dir/file", "moved").unwrap();
    let moved = fs::metadata("moved").unwrap();
    assert_eq!((moved.modified().unwrap(), moved.accessed().unwrap()), (past, accessed));
    assert_eq!(unsafe { syscall(SYS_utime, c"dir".as_ptr(), &utimbuf { actime: 1, modtime: 2 }) }, 0);
    assert_eq!(fs::metadata("dir").unwrap().modified().unwrap(), SystemTime::UNIX_EPOCH + 2000 * MS);
}

/// Also passes on Linux itself.
fn job_control() {
    static CHILD_SIGNALS: AtomicU64 = AtomicU64::new(0);
    extern "C" fn count(_: c_int) {
        CHILD_SIGNALS.fetch_add(1, SeqCst);
    }
    unsafe { signal(SIGCHLD, count as *const () as usize) };
    let mut child = myself("echo").stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0).spawn().unwrap();
    let (id, mut input, mut output) = (child.id().cast_signed(), child.stdin.take().unwrap(), child.stdout.take().unwrap());
    let signal_and_wait = |signal, options| {
        let mut status = 0;
        assert_eq!(unsafe { [kill(id, signal), waitpid(id, &raw mut status, options)] }, [0, id]);
        status
    };
    // On Linux, a wait may end before the child has sent its SIGCHLD.
    let patience = if std::env::var_os("ON_LINUX").is_some() { 10_000 } else { 0 };
    let await_signals = |count| (0..patience).take_while(|_| CHILD_SIGNALS.load(SeqCst) < count).for_each(|_| sleep(MS));
    sleep(100 * MS);
    for (stop, count) in [(SIGSTOP, 1), (SIGTSTP, 3)] {
        assert_eq!(signal_and_wait(stop, WUNTRACED), W_STOPCODE(stop));
        await_signals(count);
        input.write_all(b"\n").unwrap();
        assert_eq!(unsafe { poll(&mut pollfd { fd: output.as_raw_fd(), events: POLLIN, revents: 0 }, 1, 100) }, 0);
        assert!(WIFCONTINUED(signal_and_wait(SIGCONT, WCONTINUED)));
        output.read_exact(&mut [0]).unwrap();
        await_signals(count + 1);
    }
    assert_eq!(CHILD_SIGNALS.load(SeqCst), 4);
    // Only SIGKILL ends a stopped process at once.
    signal_and_wait(SIGSTOP, WUNTRACED);
    unsafe { kill(id, SIGTERM) };
    sleep(100 * MS);
    assert_eq!(unsafe { waitpid(id, null_mut(), WNOHANG | WUNTRACED) }, 0);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(SIGKILL));
}

/// Takes the address of a TCP listener, the path of a Unix listener and the id of a process.
fn trespass() {
    let arguments: Vec<String> = std::env::args().collect();
    assert_eq!(std::net::TcpStream::connect(&arguments[1]).unwrap_err().raw_os_error(), Some(EAFNOSUPPORT));
    assert_eq!(std::net::UdpSocket::bind("127.0.0.1:0").unwrap_err().raw_os_error(), Some(EAFNOSUPPORT));
    assert_eq!(UnixStream::connect(&arguments[2]).unwrap_err().raw_os_error(), Some(EACCES));
    assert_eq!(unsafe { kill(arguments[3].parse().unwrap(), 0) }, -1);
}

/// Leaves a grandchild in a session of its own.
fn daemon() {
    unsafe {
        if fork() == 0 {
            setsid();
            if fork() == 0 {
                holder();
            }
            _exit(0);
        }
    }
    sleep(3_600_000 * MS);
}

fn orphaned_threads() {
    thread::spawn(|| (sleep(5 * MS), println!("alone"), unsafe { syscall(SYS_exit, 0) }));
    unsafe { syscall(SYS_exit, 0) };
}

fn host_daemon() {
    host("daemon", |launch| quorate_host::start_supervised(launch, &Default::default()));
}

/// Starts and drops many families at different points, and then has no child and no more descriptors than before.
fn host_many() {
    let descriptors = || fs::read_dir("/proc/self/fd").unwrap().count();
    let before = descriptors();
    for seed in 0..40 {
        let (launch, folder) = launch("pipes", seed);
        Driver::new(quorate_host::start_supervised(&launch, &Default::default()).unwrap(), folder).run_for(seed * 20_000);
    }
    assert_eq!(descriptors(), before);
    assert_eq!(unsafe { waitpid(-1, null_mut(), WNOHANG | __WALL) }, -1);
}

/// Makes a call fail in this process, as a container would.
fn forbid(call: c_long) {
    unsafe {
        let mut code = [
            BPF_STMT((BPF_LD | BPF_W | BPF_ABS) as u16, 0),
            BPF_JUMP((BPF_JMP | BPF_JEQ | BPF_K) as u16, call as u32, 0, 1),
            BPF_STMT(BPF_RET as u16, SECCOMP_RET_ERRNO | EPERM as u32),
            BPF_STMT(BPF_RET as u16, SECCOMP_RET_ALLOW),
        ];
        prctl(PR_SET_NO_NEW_PRIVS, 1_u64, 0_u64, 0_u64, 0_u64);
        assert_eq!(prctl(PR_SET_SECCOMP, u64::from(SECCOMP_MODE_FILTER), &sock_fprog { len: 4, filter: code.as_mut_ptr() }), 0);
    }
}

fn host_in_container() {
    forbid(SYS_personality);
    quorate_host::check_supervisor().unwrap();
    crate::supervised::a_seed_repeats();
}

fn check_without_ptrace() {
    forbid(SYS_ptrace);
    assert!(quorate_host::check_supervisor().unwrap_err().starts_with("this machine forbids ptrace"));
}
