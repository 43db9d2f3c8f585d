//! Follows a thread instruction by instruction where [a loop that counts](crate::CountingLoops) may lie ahead.
//!
//! The thread pauses after each few hundred instructions, until it reaches a stop of its own. The loop may be over although no stop
//! is near, so after a short wait the thread runs freely. If it reaches the compute limit again, the next attempt waits for long.
//!
//! A step unblocks SIGTRAP, and removes the program's handler if it was blocked.

use std::io;

use libc::{SIGTRAP, c_int};

use super::node::Node;
use super::spinning::{Look, Rounds};
use super::tracee::{Stop, Tracee};
use crate::Next;
use crate::counting_loops::Origin;

const SHORT_WAIT_NS: u64 = 100_000_000;
/// The values of `si_code` after a step, after a step over a system call, and at the entry of a signal's handler.
const STEP_CODES: [c_int; 3] = [libc::TRAP_TRACE, libc::TRAP_BRKPT, SIGTRAP];

/// The wait of a thread in a loop that counts.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub(super) origin: Origin,
    /// From this time on, the thread runs freely.
    pub(super) until: u64,
    /// Whether a signal has arrived since the thread's last stop. Its handler can take several turns.
    pub(super) has_taken_signal: bool,
}

/// One turn of a thread on the core.
pub(super) struct Turn {
    origin: Origin,
    wait: Option<Wait>,
    /// The instructions that are left to follow. 0 if the thread runs freely.
    steps: u64,
}

impl Turn {
    pub(super) fn is_followed(&self) -> bool {
        self.steps > 0
    }
}

impl Node {
    pub(super) fn begin_turn(&mut self, thread: usize) -> Turn {
        let (registers, now) = (&self.threads[thread].registers, self.clock.now);
        let origin = Origin { place: [self.seed, registers.rip, registers.rsp], at: now };
        let wait = match self.rounds_of(thread) {
            Some(Rounds::Counted(wait)) => Some(wait),
            None if self.loops.may_follow(origin) => Some(self.preempted_wait(thread).unwrap_or_else(|| {
                let limit = self.watch.compute_limit.as_nanos() as u64;
                let length = if self.loops.is_long(origin) { limit } else { limit.min(SHORT_WAIT_NS) };
                Wait { origin, until: now.saturating_add(length), has_taken_signal: false }
            })),
            Some(Rounds::Alike { .. }) | None => None,
        };
        let steps = if wait.is_some_and(|wait| now < wait.until) { self.scheduler.followed_steps() } else { 0 };
        Turn { origin, wait, steps }
    }

    /// Delivers `signal` unless it is 0. `ends_others` is as for [`Node::wait_for`].
    pub(super) fn follow(&mut self, thread: usize, turn: &mut Turn, mut signal: c_int, ends_others: bool) -> io::Result<Look> {
        let (tracee, wait) = (self.threads[thread].tracee, turn.wait.as_mut().expect("only a thread that waits is followed"));
        wait.has_taken_signal |= signal != 0;
        while turn.steps > 0 {
            tracee.step(signal);
            match self.wait_for(thread, std::mem::take(&mut signal) != 0 || ends_others)? {
                Stop::Signal(SIGTRAP) if STEP_CODES.contains(&tracee.signal_info().code) => turn.steps -= 1,
                stop => return Ok(Look::Stopped(stop)),
            }
            while emulate_flags(tracee).is_some() {}
        }
        self.take_spin(thread);
        Ok(self.pause(thread, wait.origin.at, Rounds::Counted(*wait)))
    }

    /// The thread has run freely up to the compute limit, and not in a cycle.
    pub(super) fn give_up(&mut self, thread: usize, turn: &Turn) -> Look {
        match turn.wait {
            None => self.loops.add(turn.origin, false),
            Some(Wait { origin, until, .. }) if until - origin.at < self.watch.compute_limit.as_nanos() as u64 => {
                self.loops.add(origin, true);
            }
            Some(_) => {}
        }
        self.watch.condemn(Next::Stuck, self.threads[thread].tracee.program());
        Look::Paused
    }
}

/// Executes the next instruction if it saves or restores the flags, as Go does when it preempts a loop. After a step over either,
/// the kernel would take the trap flag for the program's own.
fn emulate_flags(tracee: Tracee) -> Option<()> {
    const PUSHF: u8 = 0x9c;
    const POPF: u8 = 0x9d;
    let mut registers = tracee.registers();
    match tracee.read(registers.rip).ok()? {
        PUSHF => {
            registers.rsp -= 8;
            tracee.write(registers.rsp, registers.eflags).ok()?;
        }
        POPF => {
            registers.eflags = tracee.read(registers.rsp).ok()?;
            registers.rsp += 8;
        }
        _ => return None,
    }
    registers.rip += 1;
    tracee.set_registers(&registers);
    Some(())
}
