//! Runs a program freely, over plain pipes. One thread serves each pipe, so that no call blocks.

use std::io::{self, Read, Write};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

use crate::{Clocks, Launch, Next, Process, Slice};

const POLL_INTERVAL_NS: u64 = 500_000;
const CHUNK_SIZE: usize = 64 << 10;
/// Bounds the output of one slice. A program that writes faster has to wait.
const CHUNKS_MAX: usize = 64;
/// How long the output of an ended program may take to arrive. Its children can hold the pipes open for ever.
const LAST_OUTPUT_WAIT: Duration = Duration::from_millis(200);

struct RealTime {
    child: Child,
    group: Option<Group>,
    origin: Instant,
    input: Sender<Vec<u8>>,
    backlog: Arc<AtomicUsize>,
    output: Receiver<Vec<u8>>,
    errors: Receiver<Vec<u8>>,
}

pub(crate) fn start(launch: &Launch, origin: Instant) -> io::Result<Box<dyn Process>> {
    let mut command = Command::new(&launch.program);
    command.args(&launch.arguments).env_clear().envs(launch.environment.iter().cloned()).current_dir(&launch.folder);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let group = Group::around(&mut command)?;
    let mut child = command.spawn()?;
    let (Some(stdin), Some(stdout), Some(stderr)) = (child.stdin.take(), child.stdout.take(), child.stderr.take()) else {
        unreachable!("all three streams are piped")
    };
    let (input, queued) = mpsc::channel();
    let (output_sender, output) = mpsc::sync_channel(CHUNKS_MAX);
    let (errors_sender, errors) = mpsc::sync_channel(CHUNKS_MAX);
    let backlog = Arc::new(AtomicUsize::new(0));
    let process = RealTime { child, group: Some(group), origin, input, backlog: backlog.clone(), output, errors };
    thread::Builder::new().spawn(move || feed(stdin, &queued, &backlog))?;
    thread::Builder::new().spawn(move || collect(stdout, &output_sender))?;
    thread::Builder::new().spawn(move || collect(stderr, &errors_sender))?;
    Ok(Box::new(process))
}

fn feed(mut pipe: ChildStdin, queued: &Receiver<Vec<u8>>, backlog: &AtomicUsize) {
    for bytes in queued {
        for chunk in bytes.chunks(CHUNK_SIZE) {
            if pipe.write_all(chunk).is_err() {
                return;
            }
            backlog.fetch_sub(chunk.len(), Ordering::Relaxed);
        }
    }
}

fn collect(mut pipe: impl Read, chunks: &SyncSender<Vec<u8>>) {
    let mut buffer = vec![0; CHUNK_SIZE];
    loop {
        match pipe.read(&mut buffer) {
            Ok(size) if size > 0 && chunks.send(buffer[..size].to_vec()).is_ok() => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            _ => return,
        }
    }
}

fn take(chunks: &Receiver<Vec<u8>>, ended: Option<ExitStatus>) -> Vec<u8> {
    let chunks: Vec<_> = match ended {
        None => chunks.try_iter().take(CHUNKS_MAX).collect(),
        Some(_) => std::iter::from_fn(|| chunks.recv_timeout(LAST_OUTPUT_WAIT).ok()).take(2 * CHUNKS_MAX).collect(),
    };
    chunks.concat()
}

impl Process for RealTime {
    fn write(&mut self, bytes: &[u8]) {
        self.backlog.fetch_add(bytes.len(), Ordering::Relaxed);
        // If the program has closed its input, the bytes count as backlog for ever.
        let _ = self.input.send(bytes.to_vec());
    }

    fn run(&mut self, now: Clocks) -> io::Result<Slice> {
        thread::sleep(Duration::from_nanos(now.monotonic).saturating_sub(self.origin.elapsed()));
        let ended = self.child.try_wait()?;
        if ended.is_some() {
            self.group = None;
        }
        let next = ended.map_or(Next::Sleeps(now.monotonic + POLL_INTERVAL_NS), |status| Next::Ended(status.into()));
        Ok(Slice {
            output: take(&self.output, ended),
            errors: take(&self.errors, ended),
            backlog: self.backlog.load(Ordering::Relaxed),
            ..Slice::empty(now.monotonic, next)
        })
    }
}

impl Drop for RealTime {
    fn drop(&mut self) {
        // Both calls fail only if the program has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A process group whose leader, a shell, kills the group when its input ends. That happens even if we die by SIGKILL.
#[cfg(unix)]
struct Group(Child);

#[cfg(unix)]
impl Group {
    fn around(command: &mut Command) -> io::Result<Group> {
        use std::os::unix::process::CommandExt;
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", "trap '' HUP INT TERM; read line; kill -s KILL 0"]).env_clear().process_group(0);
        let leader = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let leader = leader.map_err(|error| io::Error::other(format!("cannot start /bin/sh: {error}")))?;
        command.process_group(leader.id().cast_signed());
        Ok(Group(leader))
    }
}

#[cfg(unix)]
impl Drop for Group {
    fn drop(&mut self) {
        let group = -self.0.id().cast_signed();
        // SAFETY: the status pointer may be null. The leader is not reaped yet, so the id still names our group.
        unsafe {
            libc::kill(group, libc::SIGKILL);
            // Orphans are our children too if the supervisor has made this process their reaper.
            while libc::waitpid(group, std::ptr::null_mut(), 0) > 0 {}
        }
    }
}

/// Without process groups, only the first process is killed.
#[cfg(not(unix))]
struct Group;

#[cfg(not(unix))]
impl Group {
    fn around(_command: &mut Command) -> io::Result<Group> {
        Ok(Group)
    }
}
