//! Plays the part of the simulator.

use std::time::{Duration, Instant};

use quorate_host::{Clocks, Launch, Next, Process};
use tempfile::TempDir;

pub(crate) const MS: u64 = 1_000_000;
pub(crate) const SECOND: u64 = 1000 * MS;

pub(crate) fn launch(program: &str, seed: u64) -> (Launch, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let launch = Launch {
        program: std::env::current_exe().unwrap(),
        arguments: Vec::new(),
        environment: vec![("TEST_PROGRAM".into(), program.into())],
        folder: folder.path().to_path_buf(),
        seed,
        compute_limit: Duration::from_secs(20),
    };
    (launch, folder)
}

pub(crate) struct Driver {
    pub(crate) process: Box<dyn Process>,
    pub(crate) now: u64,
    pub(crate) wall_jump: i64,
    pub(crate) output: Vec<u8>,
    pub(crate) errors: Vec<u8>,
    pub(crate) backlog: usize,
    /// A machine passes its own packets on in further slices at the same time.
    pub(crate) is_machine: bool,
    /// The calls that were refused, each with its error.
    pub(crate) lacking: Vec<String>,
    /// The end of each slice.
    pub(crate) slices: Vec<u64>,
    _folder: TempDir,
}

impl Driver {
    pub(crate) fn new(process: Box<dyn Process>, folder: TempDir) -> Driver {
        Driver {
            process,
            now: 0,
            wall_jump: 0,
            output: Vec::new(),
            errors: Vec::new(),
            backlog: 0,
            is_machine: false,
            lacking: Vec::new(),
            slices: Vec::new(),
            _folder: folder,
        }
    }

    pub(crate) fn in_real_time(program: &str) -> Driver {
        let (launch, folder) = launch(program, 0);
        Driver::new(quorate_host::start_in_real_time(&launch, Instant::now()).unwrap(), folder)
    }

    /// Runs the program for a time, unless it ends before.
    pub(crate) fn run_for(&mut self, duration: u64) -> Next {
        let end = self.now + duration;
        loop {
            let slice = self.process.run(Clocks { monotonic: self.now, wall: self.now.cast_signed() + self.wall_jump }).unwrap();
            assert!(slice.until >= self.now);
            self.output.extend(slice.output);
            self.errors.extend(slice.errors);
            self.backlog = slice.backlog;
            self.lacking.extend(slice.lacking.iter().map(|lacking| format!("{}: {}", lacking.call, lacking.error)));
            self.slices.push(slice.until);
            let due = match slice.next {
                Next::Busy => slice.until,
                Next::Sleeps(due) => due,
                Next::Waits => u64::MAX,
                ended => return ended,
            };
            assert!((due > self.now || self.is_machine) && due >= slice.until);
            self.now = due.min(end).max(slice.until);
            if due > end {
                return slice.next;
            }
        }
    }

    /// Runs the program until its output has so many lines.
    pub(crate) fn lines(&mut self, count: usize) -> Vec<String> {
        while self.output.iter().filter(|&&byte| byte == b'\n').count() < count {
            assert!(matches!(self.run_for(10 * MS), Next::Busy | Next::Sleeps(_) | Next::Waits) && self.now < 600 * SECOND);
        }
        self.text().lines().map(String::from).collect()
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.output).into_owned()
    }
}

pub(crate) fn exited(status: i32) -> Next {
    Next::Ended(quorate_host::Ending::Exited(status))
}

/// Waits until all processes that have locked a file are gone.
pub(crate) fn assert_released(lock: &std::fs::File) {
    let patience = Instant::now() + Duration::from_secs(60);
    while lock.try_lock().is_err() {
        assert!(Instant::now() < patience, "a process has survived");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Starts a supervisor of `family` as a process of its own, kills it, and checks that the family goes too.
#[cfg(unix)]
pub(crate) fn check_kill_of(supervisor: &str) {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};
    let lock = tempfile::NamedTempFile::new().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.env("TEST_PROGRAM", supervisor).arg(lock.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let folder = BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    assert!(lock.as_file().try_lock().is_err());
    child.kill().unwrap();
    child.wait().unwrap();
    assert_released(lock.as_file());
    std::fs::remove_dir(folder).unwrap();
}
