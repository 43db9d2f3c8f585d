//! Lets other threads run while one waits for them in a loop without a system call.
//!
//! The watchdog interrupts a thread that has not stopped for a while, and the supervisor follows it for some instructions. If its
//! registers and memory return to the same values, only another thread can end the loop. All rounds are then alike, so the moment
//! of the interruption leaves no trace: the thread pauses at an instruction that the seed chooses. In any other case it runs on.
//!
//! A loop that counts its rounds is [followed](super::following) instead.

use std::fs::File;
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::os::unix::fs::FileExt;

use libc::{SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
use quorate_collections::ChunkMap;

use super::abi::{from_bytes, to_bytes};
use super::following::{Turn, Wait};
use super::mappings::mappings;
use super::node::Node;
use super::signals::bit;
use super::task::{Id, State, Thread};
use super::tracee::{Registers, Stop, Tracee};
use super::vdso::PAGE_SIZE;
use super::watchdog::Interruption;
use crate::{Next, Spinner};

/// The instructions that are followed at the first interruption of a thread, and at most. The number doubles in between.
const STEPS_MIN: usize = 512;
const STEPS_MAX: usize = 16_384;
/// A thread that is back in its loop within this time has not finished it. Runtimes preempt loops, and resume them.
const ABSENCE_NS_MAX: u64 = 20_000_000;
const PAUSE_NS_MIN: u64 = 100_000;
/// The signals that an instruction can raise, which must not be blocked then.
const FAULTS: u64 = bit(SIGSEGV) | bit(SIGBUS) | bit(SIGFPE) | bit(SIGILL);
/// The errors with which the kernel marks a call that it will start again.
const RESTARTS: std::ops::RangeInclusive<i64> = -516..=-512;
/// The processor sets this flag to resume an instruction that was interrupted.
const RESUME_FLAG: u64 = 1 << 16;

/// A loop in which a thread has been paused.
pub(super) struct Spin {
    process: Id,
    thread: Id,
    program: String,
    since: u64,
    rounds: Rounds,
    /// When the thread reached a stop.
    left_at: Option<u64>,
    has_left_for_signal: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Rounds {
    /// Each has so many instructions.
    Alike {
        length: usize,
    },
    Counted(Wait),
}

/// What has become of an interrupted thread.
pub(super) enum Look {
    RunsOn,
    Paused,
    /// It has reached a stop of its own.
    Stopped(Stop),
}

/// Why a thread cannot be followed further.
enum Obstacle {
    Instruction,
    Stop(Stop),
    Failure(io::Error),
}

impl Rounds {
    /// Most waits are for a thread that stalls for less than 2 ms. Following a loop that counts takes 10 ms of real time.
    fn pause_ns(self, waited_ns: u64) -> u64 {
        match self {
            Rounds::Alike { .. } => PAUSE_NS_MIN.max(waited_ns / 16),
            Rounds::Counted(_) => waited_ns.clamp(PAUSE_NS_MIN, 2_000_000).max(waited_ns / 4),
        }
    }
}

impl Node {
    /// Whether anything could end a loop of the running thread.
    pub(super) fn can_end_spins(&self) -> bool {
        let has_network = self.devices.as_ref().is_some_and(|devices| devices.has_network);
        self.threads.len() > 1 || has_network || self.tasks.values().any(|task| !task.timers.is_empty())
    }

    pub(super) fn look_for_spin(&mut self, thread: usize, turn: &Turn, interruption: Interruption) -> io::Result<Look> {
        let tracee = self.threads[thread].tracee;
        let registers = tracee.registers();
        if registers.orig_rax as i64 >= 0 && RESTARTS.contains(&(registers.rax as i64)) {
            return Ok(Look::RunsOn);
        }
        // If a step raised a blocked SIGTRAP, the kernel would remove the program's handler.
        let mask = tracee.signal_mask();
        tracee.set_signal_mask(mask & !bit(SIGTRAP));
        let steps = match interruption {
            Interruption::Early { earlier_count } => STEPS_MAX.min(STEPS_MIN << earlier_count.min(16)),
            Interruption::AtLimit => STEPS_MAX,
        };
        let length = self.find_cycle(thread, steps);
        tracee.set_signal_mask(mask);
        match length {
            Ok(Some(length)) => {
                let since = self.take_spin(thread).map_or(self.clock.now, |earlier| earlier.since);
                Ok(self.pause(thread, since, Rounds::Alike { length }))
            }
            Ok(None) | Err(Obstacle::Instruction) if interruption == Interruption::AtLimit => Ok(self.give_up(thread, turn)),
            Ok(None) | Err(Obstacle::Instruction) => Ok(Look::RunsOn),
            Err(Obstacle::Stop(stop)) => Ok(Look::Stopped(stop)),
            Err(Obstacle::Failure(error)) => Err(error),
        }
    }

    /// Call this before a thread runs. If it was paused in a cycle, one more round shows whether the cycle still holds it.
    pub(super) fn retry_spin(&mut self, thread: usize) -> io::Result<Look> {
        let Some(Rounds::Alike { length }) = self.rounds_of(thread) else { return Ok(Look::RunsOn) };
        let tracee = self.threads[thread].tracee;
        // Signals wait until after the round. Otherwise a loop that is over would look like one that was preempted.
        let (mask, has_signal) = (tracee.signal_mask(), self.interrupting_signal(thread, None).is_some());
        tracee.set_signal_mask((mask | !FAULTS) & !bit(SIGTRAP));
        let (before, offset) = (comparable_registers(tracee), self.scheduler.place_in_cycle(length));
        let mut is_held = self.advance(thread, length).map(|after| to_bytes(&[after]) == to_bytes(&[before]));
        if matches!(is_held, Ok(true)) {
            is_held = self.advance(thread, offset).map(|_| true);
        }
        tracee.set_signal_mask(mask);
        if matches!(is_held, Ok(true)) && has_signal {
            return Ok(Look::RunsOn);
        }
        let spin = self.take_spin(thread).expect("the thread was paused in a loop");
        match is_held {
            Ok(true) => Ok(self.pause(thread, spin.since, spin.rounds)),
            Ok(false) | Err(Obstacle::Instruction) => Ok(Look::RunsOn),
            Err(Obstacle::Stop(stop)) => Ok(Look::Stopped(stop)),
            Err(Obstacle::Failure(error)) => Err(error),
        }
    }

    /// The length of a cycle in which the thread repeats itself exactly. The thread is left at a point that the seed chooses.
    fn find_cycle(&mut self, thread: usize, steps: usize) -> Result<Option<usize>, Obstacle> {
        let tracee = self.threads[thread].tracee;
        let first = self.advance(thread, 1)?;
        let (mut cycle, mut registers) = (Vec::new(), first);
        while cycle.is_empty() || to_bytes(&[registers]) != to_bytes(&[first]) {
            if cycle.len() == steps {
                return Ok(None);
            }
            cycle.push(registers);
            registers = self.single_step(thread, &registers)?;
        }
        let before = fingerprint(tracee);
        if to_bytes(&[self.advance(thread, cycle.len())?]) != to_bytes(&[first])
            || before.is_none()
            || before != fingerprint(tracee)
        {
            return Ok(None);
        }
        // The least registers that occur once mark the same point wherever the cycle was entered. The seed moves on from there,
        // because at some points the thread may hold a lock that the others need.
        let mut places: ChunkMap<&[u8], Option<usize>> = ChunkMap::new();
        for (index, registers) in cycle.iter().enumerate() {
            places.entry(to_bytes(std::slice::from_ref(registers))).and_modify(|place| *place = None).or_insert(Some(index));
        }
        let origin = places.values().find_map(|place| *place).unwrap_or(0);
        let offset = self.scheduler.place_in_cycle(cycle.len());
        self.advance(thread, (origin + offset) % cycle.len()).map(|_| Some(cycle.len()))
    }

    fn advance(&mut self, thread: usize, steps: usize) -> Result<Registers, Obstacle> {
        (0..steps)
            .try_fold(comparable_registers(self.threads[thread].tracee), |registers, _| self.single_step(thread, &registers))
    }

    fn single_step(&mut self, thread: usize, registers: &Registers) -> Result<Registers, Obstacle> {
        let tracee = self.threads[thread].tracee;
        // `syscall` and `pushf` would show the trap flag to the program, `popf` would leave it set, and `int3` raises the signal of a step.
        if matches!(
            tracee.read::<[u8; 2]>(registers.rip),
            Err(_) | Ok([0x0f, 0x05] | [0x9c | 0x9d | 0xcc | 0xcd, _] | [0x66, 0x9c | 0x9d])
        ) {
            return Err(Obstacle::Instruction);
        }
        tracee.step(0);
        match self.wait_for(thread, false).map_err(Obstacle::Failure)? {
            Stop::Signal(SIGTRAP) => Ok(comparable_registers(tracee)),
            stop => Err(Obstacle::Stop(stop)),
        }
    }

    /// The rounds of the loop in which the thread is paused.
    pub(super) fn rounds_of(&self, thread: usize) -> Option<Rounds> {
        let id = self.threads[thread].id;
        self.spins.iter().find(|spin| spin.thread == id && spin.left_at.is_none()).map(|spin| spin.rounds)
    }

    /// The loop that the thread is in or may go back to. Go may resume a preempted loop in another thread.
    fn find_spin(&mut self, thread: usize) -> Option<usize> {
        let (Thread { id, process, .. }, now) = (&self.threads[thread], self.clock.now);
        self.spins.retain(|spin| spin.left_at.is_none_or(|left_at| now - left_at <= ABSENCE_NS_MAX));
        let own = self.spins.iter().position(|spin| spin.thread == *id);
        own.or_else(|| self.spins.iter().position(|spin| spin.process == *process && spin.has_left_for_signal))
    }

    pub(super) fn take_spin(&mut self, thread: usize) -> Option<Spin> {
        self.find_spin(thread).map(|index| self.spins.remove(index))
    }

    /// The wait in a loop that counts, if a signal has lately preempted one.
    pub(super) fn preempted_wait(&mut self, thread: usize) -> Option<Wait> {
        let index = self.find_spin(thread)?;
        if let Rounds::Counted(wait) = self.spins[index].rounds { Some(Wait { has_taken_signal: false, ..wait }) } else { None }
    }

    pub(super) fn pause(&mut self, thread: usize, since: u64, rounds: Rounds) -> Look {
        let Thread { id, process, tracee, .. } = self.threads[thread];
        let (now, program) = (self.clock.now, tracee.program());
        let deadline = match rounds {
            Rounds::Alike { .. } => since.saturating_add(self.watch.compute_limit.as_nanos() as u64),
            Rounds::Counted(wait) => wait.until,
        };
        if now >= deadline {
            self.watch.condemn(Next::Stuck, program.clone());
        }
        let until = deadline.min(now + rounds.pause_ns(now - since));
        self.spins.push(Spin { process, thread: id, program, since, rounds, left_at: None, has_left_for_signal: false });
        self.watch.begin_stretch(now);
        let paused = &mut self.threads[thread];
        paused.registers = tracee.registers();
        paused.state = State::Returning(paused.registers.rax as i64);
        paused.stalled_until = until;
        paused.spins = 0;
        Look::Paused
    }

    /// The thread has reached a stop of its own, perhaps in the handler of a signal.
    pub(super) fn leave_spin(&mut self, thread: Id, has_taken_signal: bool) {
        let now = self.clock.now;
        self.spins.retain_mut(|spin| {
            if spin.thread == thread && spin.left_at.is_none() {
                let is_in_handler = matches!(spin.rounds, Rounds::Counted(Wait { has_taken_signal: true, .. }));
                (spin.left_at, spin.has_left_for_signal) = (Some(now), has_taken_signal || is_in_handler);
            }
            spin.left_at.is_none() || spin.has_left_for_signal
        });
    }

    /// The thread has read or written something.
    pub(super) fn finish_spin(&mut self, thread: Id) {
        self.spins.retain(|spin| spin.thread != thread || spin.has_left_for_signal);
    }

    /// The program that is stuck, or else the one with the longest wait in a loop.
    pub(super) fn longest_spinner(&self) -> Option<Spinner> {
        if let Some(program) = self.watch.stuck_program() {
            return Some(Spinner { program, waited_ns: u64::MAX });
        }
        let is_waiting = |spin: &&Spin| spin.left_at.is_none() && self.threads.iter().any(|thread| thread.id == spin.thread);
        let spin = self.spins.iter().filter(is_waiting).min_by_key(|spin| spin.since)?;
        Some(Spinner { program: spin.program.clone(), waited_ns: self.clock.now - spin.since })
    }
}

fn comparable_registers(tracee: Tracee) -> Registers {
    let registers = tracee.registers();
    Registers { eflags: registers.eflags & !RESUME_FLAG, ..registers }
}

/// A hash of the vector registers, and of all pages that the thread can have written.
fn fingerprint(tracee: Tracee) -> Option<u64> {
    /// proc_pid_pagemap(5): the page is present, or is swapped.
    const IN_USE: u64 = 0b11 << 62;
    const BATCH_PAGES: u64 = 4096;
    let (mut hasher, page_map) = (DefaultHasher::new(), File::open(format!("/proc/{}/pagemap", tracee.0)).ok()?);
    hasher.write(&tracee.vector_registers()?);
    let (mut entries, mut page) = (vec![0; 8 * BATCH_PAGES as usize], [0_u8; PAGE_SIZE as usize]);
    for mapping in mappings(tracee).iter().filter(|mapping| mapping.writable) {
        let end = mapping.end / PAGE_SIZE;
        for first in (mapping.start / PAGE_SIZE..end).step_by(BATCH_PAGES as usize) {
            let entries = &mut entries[..8 * BATCH_PAGES.min(end - first) as usize];
            page_map.read_exact_at(entries, 8 * first).ok()?;
            for (number, _) in (first..).zip(entries.chunks(8)).filter(|(_, entry)| from_bytes::<u64>(entry) & IN_USE != 0) {
                // A guard page counts as swapped, and cannot be read.
                if tracee.read_into(number * PAGE_SIZE, &mut page).is_ok() {
                    hasher.write(&page);
                }
            }
        }
    }
    Some(hasher.finish())
}
