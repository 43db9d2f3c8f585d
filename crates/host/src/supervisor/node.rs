//! The state of a supervised program, and the loop that runs it for a slice.

use quorate_collections::{ChunkMap, ChunkSet};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::rc::Rc;

use libc::*;

use super::affinity::Binding;
use super::aliases::Aliases;
use super::calls;
use super::channels::{Channels, OwnChannels, Source};
use super::clock::Clock;
use super::counter::Trap;
use super::exec::Starter;
use super::file_times::TimeTable;
use super::files::Files;
use super::machine::Devices;
use super::machine::Layout;
use super::quiet::Quiet;
use super::random::Random;
use super::scheduler::Scheduler;
use super::sockets::Sockets;
use super::spinning::Spin;
use super::streams::{PIPE_CAPACITY, Streams};
use super::task::{Id, Outcome, State, Task, Thread, Wait};
use super::tracee::{self, Stop, Tracee};
use super::vdso::Vdso;
use super::watchdog::Watch;
use super::{Errno, filter, spawn};
use crate::hosting::Hosting;
use crate::{Clocks, CountingLoops, FileTimes, Lacking, Launch, Next, Process, Slice, Spinner};

const SLICE_NS: u64 = 50_000;
/// A deadline further away than this, about 70 years, stands for "never".
const FOREVER_NS: i64 = i64::MAX / 4;

pub(super) struct Node {
    /// In the order of their creation. Functions name a thread by its index, which is valid until a thread ends.
    pub(super) threads: Vec<Thread>,
    pub(super) tasks: ChunkMap<Id, Task>,
    /// The real id of the first process, and of the process group that holds all others.
    pub(super) group: pid_t,
    pub(super) first_id: Id,
    pub(super) last_id: Id,
    pub(super) clock: Clock,
    pub(super) scheduler: Scheduler,
    pub(super) hosting: Hosting,
    /// `None` unless the program is portable.
    pub(super) aliases: Option<Aliases>,
    /// That of a portable program without a machine.
    pub(super) layout: Option<Layout>,
    pub(super) watches: calls::Watches,
    pub(super) streams: Streams,
    pub(super) records: calls::RecordFiles,
    pub(super) files: Files,
    /// `None` unless the program runs on a machine.
    pub(super) devices: Option<Rc<Devices>>,
    pub(super) sockets: Sockets,
    /// The calls that the supervisor lacks and the program has made, and those of them that are new in this slice.
    pub(super) refused_calls: ChunkSet<String>,
    pub(super) lacking: Vec<Lacking>,
    pub(super) seed: u64,
    pub(super) loops: CountingLoops,
    pub(super) spins: Vec<Spin>,
    pub(super) vdso: Vdso,
    pub(super) watch: Watch,
    /// The real core of the present slice.
    pub(super) core: Option<usize>,
    /// What may have changed since the waiting threads last tried their calls.
    pub(super) changed: Channels,
    pub(super) own_channels: OwnChannels,
    /// The eventfds that have ever joined an epoll set, each with the descriptor that it had then.
    pub(super) watched_eventfds: ChunkSet<(c_int, Source)>,
    pub(super) quiet: Vec<Quiet>,
    /// Whether a thread may have other real ids or capabilities than the supervisor.
    pub(super) has_changed_rights: bool,
    /// Whether the supervisor has to undo address space randomization, here or on another computer.
    pub(super) relocates: bool,
    /// Orders the waiters of a futex, and the sockets of an epoll set.
    pub(super) tickets: u64,
    /// A new thread whose first stop was reported before that of its creator.
    pub(super) newborn: Option<Tracee>,
    /// Processes that have been sent SIGKILL in this step.
    pub(super) killed: Vec<Id>,
    pub(super) end: Option<Next>,
    /// Whether the real processes are gone, after which `group` may name something else.
    reaped: bool,
    /// Whether to mix a line for each system call into standard error.
    logs_calls: bool,
    can_trap_counter: bool,
}

impl Node {
    pub(super) fn start(launch: &Launch, devices: Option<Rc<Devices>>, hosting: &Hosting) -> io::Result<Node> {
        Node::spawn(launch, devices, hosting, true)
    }

    pub(super) fn start_without_input(launch: &Launch, devices: Rc<Devices>) -> io::Result<Node> {
        Node::spawn(launch, Some(devices.clone()), &devices.hosting, false)
    }

    fn spawn(launch: &Launch, devices: Option<Rc<Devices>>, hosting: &Hosting, has_input: bool) -> io::Result<Node> {
        spawn::prepare_supervisor();
        let is_portable = hosting.portable.is_some();
        let aliases = hosting.portable.as_ref().map(|portable| Aliases::new(portable, &launch.folder)).transpose()?;
        let layout = (is_portable && devices.is_none()).then(|| Layout::new(&launch.folder, aliases.clone())).transpose()?;
        let mut random = Random::new(launch.seed);
        let id = random.within(10_000_000..90_000_000) as Id;
        let (streams, mut ends) = Streams::new()?;
        if !has_input {
            ends[0] = std::fs::File::open("/dev/null")?;
        }
        let times = devices.as_ref().map_or_else(|| Rc::new(TimeTable::new().into()), |devices| devices.file_times.clone());
        let (vdso, files) = (Vdso::new()?, Files::new(times));
        let watch = Watch::new(launch.compute_limit)?;
        let binding = Binding::here();
        let spawn::Spawned { pid, randomized } =
            spawn::spawn(launch, ends.each_ref().map(AsRawFd::as_raw_fd), filter::program(devices.is_some(), is_portable))?;
        let mut node = Node {
            threads: Vec::new(),
            tasks: ChunkMap::from([(id, Task { pid, parent: id - 1, group: id, ..Task::default() })]),
            group: pid,
            first_id: id,
            last_id: id,
            clock: Clock::default(),
            scheduler: Scheduler::new(random.split(), random.split(), is_portable),
            hosting: hosting.clone(),
            aliases,
            layout,
            watches: calls::Watches::default(),
            streams,
            records: calls::RecordFiles::default(),
            files,
            devices,
            sockets: Sockets::default(),
            refused_calls: ChunkSet::new(),
            lacking: Vec::new(),
            seed: launch.seed,
            loops: CountingLoops::default(),
            spins: Vec::new(),
            vdso,
            watch,
            core: binding.core,
            changed: Channels::NONE,
            own_channels: OwnChannels::default(),
            watched_eventfds: ChunkSet::new(),
            quiet: Vec::new(),
            has_changed_rights: false,
            relocates: randomized || is_portable,
            tickets: 0,
            newborn: None,
            killed: Vec::new(),
            end: None,
            reaped: false,
            logs_calls: std::env::var_os("QUORATE_LOG_CALLS").is_some(),
            can_trap_counter: Trap::is_safe(),
        };
        node.watch.register(pid);
        let (first, stop) = tracee::wait(pid, 0)?;
        if stop != Stop::Signal(SIGTRAP) {
            node.reaped = matches!(stop, Stop::Gone(_));
            return Err(io::Error::new(io::ErrorKind::Unsupported, "a new process does not stop for ptrace on this machine"));
        }
        first.set_options()?;
        first.set_signal_mask(0);
        node.threads.push(Thread::new(id, id, first));
        node.prepare_program(0, &Starter::Supervisor);
        Ok(node)
    }

    pub(super) fn task(&mut self, thread: usize) -> &mut Task {
        let process = self.threads[thread].process;
        self.tasks.get_mut(&process).unwrap_or_else(|| panic!("a thread has outlived process {process}"))
    }

    pub(super) fn call(&self, thread: usize) -> (Tracee, [u64; 6]) {
        (self.threads[thread].tracee, self.threads[thread].arguments())
    }

    /// As for another namespace in pid_namespaces(7), a process of another program has the id 0.
    pub(super) fn id_of(&self, real: pid_t) -> Id {
        self.tasks.iter().find(|(_, task)| task.pid == real).map_or(0, |(&id, _)| id)
    }

    pub(super) fn is_portable(&self) -> bool {
        self.hosting.portable.is_some()
    }

    pub(super) fn entropy(&mut self, thread: usize) -> &mut Random {
        self.scheduler.draws.entropy(self.threads[thread].id)
    }

    /// `answer` follows the name of the call in a note.
    pub(super) fn note_made_up(&self, call: impl Into<String>, answer: &'static str) {
        self.hosting.observations.borrow_mut().made_up.insert((call.into(), answer));
    }

    /// The thread has read or written something.
    pub(super) fn note_progress(&mut self, thread: usize) {
        self.threads[thread].spins = 0;
        self.finish_spin(self.threads[thread].id);
        self.watch.begin_stretch(self.clock.now);
    }

    /// Something has come from outside, so threads that spin may have work now.
    pub(super) fn note_input(&mut self, channels: Channels) {
        self.changed |= channels;
        self.scheduler.draws.note_input();
        for thread in self.threads.iter_mut().filter(|thread| Scheduler::spin_pause_ns(thread.spins) > 0) {
            thread.stalled_until = 0;
        }
    }

    pub(super) fn backlog(&self) -> usize {
        self.streams.input.len().saturating_sub(PIPE_CAPACITY)
    }

    /// Ends the node. The error is for the caller to pass on.
    pub(super) fn unsupported(&mut self, words: impl Into<String>) -> Errno {
        self.end.get_or_insert(Next::Unsupported(words.into()));
        Errno(ENOSYS)
    }

    fn run_until(&mut self, limit: u64) -> io::Result<Next> {
        loop {
            self.close_abandoned_sockets();
            self.fire_timers();
            self.wake_threads();
            if let Some(end) = self.watch.verdict().or_else(|| self.end.clone()) {
                return Ok(self.end.insert(end).clone());
            }
            let now = self.clock.now;
            if now >= limit && self.threads.iter().any(|thread| thread.is_ready() && thread.stalled_until <= now) {
                return Ok(Next::Busy);
            }
            match self.scheduler.pick(&self.threads, self.clock.now) {
                Some(thread) => self.step(thread)?,
                None => match self.next_deadline() {
                    Some(deadline) if deadline < limit => self.clock.idle_until(deadline),
                    deadline => return Ok(deadline.map_or(Next::Waits, Next::Sleeps)),
                },
            }
        }
    }

    fn step(&mut self, thread: usize) -> io::Result<()> {
        if let State::Returning(result) = self.threads[thread].state {
            return self.resume(thread, Some(result));
        }
        self.scheduler.draws.call = self.threads[thread].number();
        self.clock.now += self.scheduler.call_ns();
        calls::expect_file_events(self, thread);
        let outcome = calls::handle(self, thread);
        self.log(thread, outcome);
        match outcome {
            _ if self.end.is_some() => {}
            Outcome::Execute => self.resume(thread, None)?,
            Outcome::Return(result) => self.threads[thread].state = State::Returning(result),
            Outcome::Block(wait, mut deadline) => {
                self.threads[thread].is_starting = false;
                if deadline.is_none_or(|deadline| self.clock.left(deadline) > 0) {
                    self.threads[thread].spins = 0;
                    deadline.iter_mut().for_each(|deadline| deadline.at = deadline.at.saturating_add(self.scheduler.slack_ns()));
                }
                self.threads[thread].state = State::Blocked(wait, deadline);
            }
        }
        self.bury_killed()?;
        self.sockets.has_acted |= self.changed.meets(Channels::SOCKETS);
        Ok(())
    }

    /// Ends each wait whose event, signal or deadline has come.
    fn wake_threads(&mut self) {
        loop {
            self.streams.show_readiness();
            let changed = std::mem::take(&mut self.changed);
            if changed == Channels::NONE {
                break;
            }
            self.quiet.retain(|quiet| !changed.concerns(quiet.channels));
            for thread in 0..self.threads.len() {
                if let State::Blocked(Wait::Change(channels), deadline) = self.threads[thread].state
                    && changed.concerns(channels)
                    && !self.threads[thread].is_suspended
                {
                    self.threads[thread].state = match calls::handle(self, thread) {
                        Outcome::Execute => State::Calling,
                        Outcome::Return(result) => State::Returning(result),
                        Outcome::Block(wait, _) => State::Blocked(wait, deadline),
                    };
                }
            }
            self.expect_io_signals();
            self.sockets.has_acted |= self.changed.meets(Channels::SOCKETS);
            if self.changed == Channels::NONE || self.end.is_some() {
                break;
            }
        }
        for thread in 0..self.threads.len() {
            if self.threads[thread].is_suspended {
                continue;
            }
            if self.threads[thread].signalled {
                self.interrupt(thread);
            }
            if let State::Blocked(wait, Some(deadline)) = self.threads[thread].state
                && self.clock.left(deadline) <= 0
            {
                self.threads[thread].state = State::Returning(calls::time_out(self, thread, wait));
            }
        }
    }

    fn next_deadline(&self) -> Option<u64> {
        let threads = self.threads.iter().filter(|thread| !thread.is_suspended).filter_map(|thread| match thread.state {
            State::Blocked(_, deadline) => Some(self.clock.left(deadline?)),
            State::Calling | State::Returning(_) => Some((thread.stalled_until - self.clock.now) as i64),
        });
        let timers = self.tasks.values().flat_map(|task| &task.timers).filter_map(|timer| Some(self.clock.left(timer.deadline?)));
        threads.chain(timers).min().filter(|&left| left < FOREVER_NS).map(|left| self.clock.now + left.max(1) as u64)
    }

    fn log(&mut self, thread: usize, outcome: Outcome) {
        if self.logs_calls {
            let thread = &self.threads[thread];
            let [first, second, third, ..] = thread.arguments();
            let outcome = match outcome {
                Outcome::Execute => "executes".to_string(),
                Outcome::Return(result) => format!("returns {result}"),
                Outcome::Block(..) => "blocks".to_string(),
            };
            let (now, index, number) = (self.clock.now, thread.id - self.first_id, thread.number());
            let line = format!("[{now} ns] thread {index}: call {number}({first:#x}, {second:#x}, {third:#x}) {outcome}\n");
            self.streams.errors.extend(line.bytes());
        }
    }

    fn kill_all(&mut self) {
        self.watch.cancel();
        if !std::mem::replace(&mut self.reaped, true) {
            tracee::send_signal(-self.group, SIGKILL);
            while tracee::wait(-self.group, 0).is_ok() {}
        }
    }
}

impl Process for Node {
    fn take_records(&mut self) -> crate::records::Records {
        std::mem::take(&mut self.records.new)
    }

    fn spinner(&self) -> Option<Spinner> {
        self.longest_spinner()
    }

    fn share_loops(&mut self, loops: &CountingLoops) {
        self.loops = loops.clone();
    }

    fn write(&mut self, bytes: &[u8]) {
        self.streams.input.extend(bytes);
        self.streams.arrived = true;
        self.note_input(Channels::INPUT);
    }

    fn run(&mut self, now: Clocks) -> io::Result<Slice> {
        self.clock.set(now);
        self.tasks.entry(self.first_id).and_modify(|first| first.started = first.started.or(Some(now.monotonic)));
        let binding = Binding::here();
        self.core = binding.core;
        let _trap = self.can_trap_counter.then(Trap::set);
        let next = match &self.end {
            Some(end) if self.reaped => end.clone(),
            _ => self.run_until(self.clock.now + SLICE_NS)?,
        };
        if self.end.is_some() {
            self.kill_all();
        }
        Ok(Slice {
            output: std::mem::take(&mut self.streams.output),
            errors: std::mem::take(&mut self.streams.errors),
            backlog: self.backlog(),
            lacking: std::mem::take(&mut self.lacking),
            ..Slice::empty(self.clock.now, next)
        })
    }

    fn file_times(&self, folder: &Path) -> FileTimes {
        self.files.times.borrow().save(folder)
    }

    fn restore_file_times(&mut self, times: FileTimes) {
        self.files.times.borrow_mut().restore(times);
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill_all();
    }
}
