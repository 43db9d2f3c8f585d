//! Runs an unmodified program as a node. The caller owns time: it passes input to a [`Process`], lets it run for a short
//! [`Slice`], and calls again when the slice says so. This crate knows no protocol and no simulator.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

#![warn(missing_docs)]
#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "real processes need real clocks and threads")]

mod console;
mod counting_loops;
mod ending;
pub mod hosting;
mod machine;
mod real_time;
pub mod records;
pub mod storage;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64", target_pointer_width = "64")), path = "unsupported.rs")]
mod supervisor;

use hosting::Hosting;
use std::cell::Cell;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

pub use console::Console;
pub use counting_loops::CountingLoops;
pub use ending::Ending;
pub use machine::{MachineLaunch, Packet, PacketKind, TestEnd, TestLaunch, TestSlice};

/// How to start one life of a node.
#[derive(Clone, Debug)]
pub struct Launch {
    /// An absolute path.
    pub program: PathBuf,
    /// Without the name of the program.
    pub arguments: Vec<OsString>,
    /// The complete environment.
    pub environment: Vec<(OsString, OsString)>,
    /// The working directory, which exists.
    pub folder: PathBuf,
    /// Decides random bytes, process ids, addresses, the order of threads and how long they take.
    pub seed: u64,
    /// The real processor time that a process may use within 20 ms of virtual time, without reading or writing,
    /// before it counts as [`Next::Stuck`]. Also the virtual time for which a thread may wait in a loop for another.
    pub compute_limit: Duration,
}

/// A node's clocks, in ns since the run began.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Clocks {
    /// Never decreases.
    pub monotonic: u64,
    /// May be negative, and may jump between two slices.
    pub wall: i64,
}

/// What a process did in one call of [`Process::run`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Slice {
    /// The bytes written to standard output, which need not be whole lines.
    pub output: Vec<u8>,
    /// The bytes written to standard error.
    pub errors: Vec<u8>,
    /// The monotonic time at which the slice ended. No clock reading of the program was later.
    pub until: u64,
    /// The number of bytes of input that the pipe has not taken yet.
    pub backlog: usize,
    /// When to run the process again.
    pub next: Next,
    /// The system calls that the supervisor lacks, each when a program first makes it.
    pub lacking: Vec<Lacking>,
    /// The packets that a machine sends to other machines.
    pub packets: Vec<Packet>,
    /// A forced write that a machine has begun. Threads wait for [`Process::finish_sync`] with this number.
    pub sync: Option<u64>,
    /// Events of a machine, in words that follow its name.
    pub notes: Vec<String>,
}

impl Slice {
    fn empty(until: u64, next: Next) -> Slice {
        let (output, errors, lacking, packets, notes) = Default::default();
        Slice { output, errors, until, backlog: 0, next, lacking, packets, sync: None, notes }
    }
}

/// A system call, or one use of it, that has failed because the supervisor lacks it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Lacking {
    /// The file name of the program that made the call.
    pub program: String,
    /// The name of the call.
    pub call: String,
    /// The name of the error that the program got.
    pub error: String,
    /// What the user can try.
    pub advice: &'static str,
    /// Whether common runtimes try the call and do without it.
    pub is_optional: bool,
}

/// A program with a thread in a loop without system calls.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Spinner {
    /// The file name of the program.
    pub program: String,
    /// The virtual time in which no other thread has ended the loop. The maximum if the program is [`Next::Stuck`].
    pub waited_ns: u64,
}

/// The simulated times of the files in a node's folder, which outlast its processes.
#[derive(Clone, Default, Debug)]
pub struct FileTimes(#[allow(dead_code, reason = "only the supervisor reads them")] Vec<(PathBuf, [i64; 3])>);

/// The state of a process after a slice.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Next {
    /// It has more to do at [`Slice::until`].
    Busy,
    /// It waits for input, or until this monotonic time.
    Sleeps(u64),
    /// It waits for input.
    Waits,
    /// The first process has ended.
    Ended(Ending),
    /// The same for the server of a machine.
    ServerEnded(Ending),
    /// The program has exceeded [`Launch::compute_limit`]. If it made system calls meanwhile, the time of this differs between runs.
    Stuck,
    /// The program needs something that cannot be simulated, in words that follow its name.
    Unsupported(String),
}

/// A running program with all its threads and child processes. Dropping it kills them. It must stay on the thread that started it.
pub trait Process {
    /// Appends bytes to the program's standard input. Never blocks; the program sees them in the next slice.
    fn write(&mut self, bytes: &[u8]);

    /// Runs the program from `now`, which is not before the end of the previous slice.
    ///
    /// # Errors
    /// If the machine failed. Faults of the program are reported in [`Slice::next`].
    fn run(&mut self, now: Clocks) -> io::Result<Slice>;

    /// What supervised programs have written to [`records::FILE`] since the last call.
    fn take_records(&mut self) -> records::Records {
        records::Records::default()
    }

    /// What the tests of a machine have done since the last call.
    fn take_test_slices(&mut self) -> Vec<TestSlice> {
        Vec::new()
    }

    /// The program that is stuck, or else the one that has waited longest in a loop.
    fn spinner(&self) -> Option<Spinner> {
        None
    }

    /// Lets the process use and extend what earlier attempts of its run have found. Call this before the first slice.
    fn share_loops(&mut self, _loops: &CountingLoops) {}

    /// `None` unless this is a machine.
    fn console(&mut self) -> Option<&mut dyn Console> {
        None
    }

    /// Passes a packet to a machine, which sees it in the next slice.
    fn receive(&mut self, _packet: Packet) {}

    /// Ends the forced write of a [`Slice::sync`]. The threads that wait for it go on in the next slice.
    fn finish_sync(&mut self, _sync: u64, _has_succeeded: bool) {}

    /// The times of the files in `folder`, for the node's next process.
    fn file_times(&self, _folder: &Path) -> FileTimes {
        FileTimes::default()
    }

    /// Gives the files that still exist the times that they had for an earlier process.
    fn restore_file_times(&mut self, _times: FileTimes) {}

    /// The further settings and faults of a machine.
    fn storage(&mut self) -> Option<&mut dyn storage::Storage> {
        None
    }

    /// Kills the program. A machine also loses some of its unsynced changes, and says which.
    ///
    /// # Errors
    /// If the real files cannot be changed.
    fn lose_power(self: Box<Self>) -> io::Result<Option<storage::PowerLoss>> {
        Ok(None)
    }
}

/// Checks whether [`start_supervised`] works here. The answer is computed once.
///
/// # Errors
/// Says why not, such as `this machine forbids ptrace`.
pub fn check_supervisor() -> Result<(), String> {
    static ANSWER: OnceLock<Result<(), String>> = OnceLock::new();
    ANSWER.get_or_init(supervisor::check).clone()
}

thread_local! {
    static STOP_COUNT: Cell<u64> = const { Cell::new(0) };
}

/// How often the programs that this thread supervises have stopped so far. Each stop costs two switches of the processor.
pub fn stop_count() -> u64 {
    STOP_COUNT.get()
}

/// Starts a program in virtual time. It runs only within [`Process::run`].
///
/// # Errors
/// If the program cannot be executed, with the error of `execve`, or if the machine failed.
pub fn start_supervised(launch: &Launch, hosting: &Hosting) -> io::Result<Box<dyn Process>> {
    supervisor::start(launch, hosting)
}

/// Starts programs in virtual time, on a machine with a simulated network and disk.
///
/// # Errors
/// Like [`start_supervised`], with the program that is concerned, if one is.
pub fn start_machine<'l>(
    launch: &'l MachineLaunch,
    hosting: &Hosting,
) -> Result<Box<dyn Process>, (Option<&'l Launch>, io::Error)> {
    supervisor::start_machine(launch, hosting)
}

/// Starts a program that runs freely. [`Process::run`] waits until the real time since `origin` has reached the monotonic clock.
///
/// # Errors
/// Like [`start_supervised`].
pub fn start_in_real_time(launch: &Launch, origin: Instant) -> io::Result<Box<dyn Process>> {
    real_time::start(launch, origin)
}
