//! Lets one thread run: the program's own code until its next stop, or one system call that the supervisor injects.

use std::io;

use libc::*;

use super::clock::Base;
use super::node::Node;
use super::scheduler::Scheduler;
use super::spinning::Look;
use super::task::{Outcome, State};
use super::tracee::{self, Registers, Stop};
use super::vdso::{self, Readings};
use super::{Errno, affinity, calls, filter};
use crate::Next;

/// The clock readings between two stops.
const READINGS_MAX: u64 = 32;
/// While a portable program starts, each turn takes this time, in which it may read the clock once a ns. Python reads it for each file
/// and module, so the start would otherwise take longer in a virtual environment.
const STARTING_TURN_NS: u64 = 8_192;
/// A system call returns an error as its negated number, which is at most this.
const ERRNO_MAX: i64 = 4095;

impl Node {
    /// Continues a thread with the result of its call, or lets the kernel execute the call.
    pub(super) fn resume(&mut self, thread: usize, result: Option<i64>) -> io::Result<()> {
        let stopped = &mut self.threads[thread];
        let tracee = stopped.tracee;
        match result {
            Some(result) => tracee.set_registers(&Registers { rax: result as u64, orig_rax: u64::MAX, ..stopped.registers }),
            None if stopped.clobbered => tracee.set_registers(&stopped.registers),
            None => {}
        }
        (stopped.clobbered, stopped.written) = (false, 0);
        let executed = result.is_none().then(|| stopped.number());
        let (now, is_starting) = (self.clock.now, stopped.is_starting);
        let (tick, budget) = if is_starting { (1, STARTING_TURN_NS) } else { (self.scheduler.reading_ns(), READINGS_MAX) };
        let (wall_offset, monotonic_offset) = (self.clock.offset(Base::Wall), self.clock.offset(Base::Monotonic));
        self.vdso.set_readings(Readings { now, tick, budget, wall_offset, monotonic_offset });

        self.enter(thread);
        let (id, can_end_spins) = (self.threads[thread].id, self.can_end_spins());
        let (mut signal, mut has_taken_signal, mut interruption) = (0, false, None);
        let ends_others = matches!(executed, Some(SYS_execve | SYS_execveat | SYS_exit_group));
        let mut turn = self.begin_turn(thread);
        let mut look = self.retry_spin(thread)?;
        let stop = loop {
            let stop = match std::mem::replace(&mut look, Look::RunsOn) {
                Look::Paused => break Some(Stop::Signal(SIGSTOP)),
                Look::Stopped(stop) => stop,
                Look::RunsOn if turn.is_followed() => {
                    look = self.follow(thread, &mut turn, std::mem::take(&mut signal), ends_others)?;
                    continue;
                }
                Look::RunsOn => {
                    if can_end_spins && interruption.is_none() {
                        self.watch.invite_interruption();
                    }
                    tracee.resume(signal);
                    self.wait_for(thread, std::mem::take(&mut signal) != 0 || ends_others)?
                }
            };
            interruption = interruption.or(self.watch.take_interruption());
            if let Some(interruption) = interruption.take_if(|_| stop == Stop::Signal(SIGSTOP)) {
                look = self.look_for_spin(thread, &turn, interruption)?;
                continue;
            }
            if stop == Stop::Call {
                self.threads[thread].registers = tracee.registers();
                if interruption.take().is_some() {
                    // An empty call takes the late signal, which could otherwise interrupt the thread's own call.
                    let _ = self.inject(thread, SYS_getuid, &[]);
                }
            }
            match stop {
                Stop::Signal(SIGSEGV) if self.emulate_instruction(thread) => break None,
                Stop::Signal(number) => {
                    signal = self.deliver(thread, number);
                    has_taken_signal |= signal != 0;
                }
                Stop::Call if self.answer_at_once(thread) => {
                    if self.end.is_some() {
                        break None;
                    }
                    self.enter(thread);
                }
                stop => break Some(stop),
            }
        };
        self.watch.leave();

        let readings = budget.saturating_sub(self.vdso.readings().budget);
        self.clock.now += if is_starting { STARTING_TURN_NS } else { readings * tick };
        self.threads[thread].spins += if is_starting { readings / budget * READINGS_MAX } else { readings };
        if stop != Some(Stop::Signal(SIGSTOP)) {
            self.leave_spin(id, has_taken_signal);
        }
        match stop {
            Some(Stop::Call) => self.arrive_at_call(thread),
            Some(Stop::Created) => self.adopt_child(thread)?,
            Some(Stop::Executed) => self.replace_program(thread),
            Some(Stop::Gone(status)) if executed == Some(SYS_exit) && WIFEXITED(status) => self.bury_thread(thread, status)?,
            Some(Stop::Gone(status)) => self.bury_process(self.threads[thread].process, Some((tracee, status)))?,
            Some(Stop::Signal(_)) | None => {}
        }
        Ok(())
    }

    fn enter(&mut self, thread: usize) {
        let process = self.task(thread).pid;
        let thread = &mut self.threads[thread];
        if let Some(core) = self.core.filter(|&core| thread.core.replace(core) != Some(core)) {
            affinity::bind(thread.tracee.0, core);
        }
        self.watch.enter(thread.tracee, process, self.clock.now);
    }

    /// Returns whether the thread has stopped at an instant call, with which it can go on.
    fn answer_at_once(&mut self, thread: usize) -> bool {
        let Some(outcome) = calls::handle_at_once(self, thread) else { return false };
        let stopped = &mut self.threads[thread];
        if let Outcome::Return(result) = outcome {
            stopped.tracee.set_registers(&Registers { rax: result as u64, orig_rax: u64::MAX, ..stopped.registers });
        } else if stopped.clobbered {
            stopped.tracee.set_registers(&stopped.registers);
        }
        stopped.clobbered = false;
        true
    }

    fn arrive_at_call(&mut self, thread: usize) {
        let has_rivals = self.threads.len() > 1;
        let thread = &mut self.threads[thread];
        thread.state = State::Calling;
        self.scheduler.draws.call = thread.number();
        let writes = matches!(thread.number(), SYS_write | SYS_writev | SYS_pwrite64);
        let mut pause = if writes { 0 } else { Scheduler::spin_pause_ns(thread.spins) };
        thread.spins += calls::spin_weight(thread.number());
        if has_rivals {
            pause += self.scheduler.stall_ns(writes);
        }
        thread.stalled_until = self.clock.now + pause;
    }

    /// `ends_others` says whether the thread is in `execve` or `exit_group`, or takes a signal. Waiting for a whole group is slow, so
    /// after any other end of a main thread, the watchdog reaps the others.
    pub(super) fn wait_for(&mut self, thread: usize, ends_others: bool) -> io::Result<Stop> {
        let thread = &self.threads[thread];
        let leads = thread.id == thread.process;
        let is_alone = || self.threads.iter().all(|other| other.process != thread.process || other.id == thread.id);
        if !ends_others || leads && is_alone() || !leads && !matches!(thread.number(), SYS_execve | SYS_execveat) {
            return Ok(tracee::wait(thread.tracee.0, __WNOTHREAD)?.1);
        }
        // The kernel reports the end of a main thread, or an `execve`, only after we have reaped the other threads.
        loop {
            let (tracee, stop) = tracee::wait(-self.group, __WNOTHREAD)?;
            if tracee == thread.tracee || stop == Stop::Executed {
                return Ok(stop);
            }
            if stop == Stop::Signal(SIGSTOP) {
                self.newborn = Some(tracee);
            }
        }
    }

    /// Answers `rdtsc` and `rdtscp`, which fault. The counter runs at 1 GHz.
    fn emulate_instruction(&mut self, thread: usize) -> bool {
        let stopped = &mut self.threads[thread];
        if stopped.tracee.signal_info().code != SI_KERNEL {
            return false;
        }
        let mut registers = stopped.tracee.registers();
        match stopped.tracee.read::<[u8; 3]>(registers.rip) {
            Ok([0x0f, 0x31, _]) => registers.rip += 2,
            Ok([0x0f, 0x01, 0xf9]) => (registers.rip, registers.rcx) = (registers.rip + 3, 0),
            _ => return false,
        }
        let readings = self.vdso.readings();
        self.clock.now += readings.tick;
        let counter = readings.now + readings.tick + readings.monotonic_offset as u64;
        registers.rdx = counter >> 32;
        stopped.registers = registers;
        stopped.state = State::Returning((counter & 0xffff_ffff) as i64);
        stopped.spins += 8;
        stopped.stalled_until = self.clock.now + Scheduler::spin_pause_ns(stopped.spins);
        true
    }

    /// Makes a stopped thread execute a system call that cannot block. The program notices nothing.
    pub(super) fn inject(&mut self, thread: usize, number: c_long, arguments: &[u64]) -> Result<i64, Errno> {
        self.inject_at(vdso::STUB, thread, number, arguments)
    }

    /// Injects the call at which the thread has stopped, with these arguments. If its descriptor blocks, pass the status flags: the
    /// descriptor then has O_NONBLOCK during the call.
    pub(super) fn inject_own_call(
        &mut self,
        thread: usize,
        arguments: [u64; 6],
        blocking_flags: Option<c_int>,
    ) -> Result<i64, Errno> {
        let number = self.threads[thread].number();
        let Some(flags) = blocking_flags else { return self.inject(thread, number, &arguments) };
        let own = std::mem::replace(&mut self.threads[thread].registers.r12, flags as u64);
        let result = self.inject_at(vdso::STUB_WITHOUT_BLOCKING, thread, number, &arguments);
        self.threads[thread].registers.r12 = own;
        result
    }

    pub(super) fn inject_at(&mut self, stub: u64, thread: usize, number: c_long, arguments: &[u64]) -> Result<i64, Errno> {
        if self.end.is_some() {
            return Err(Errno(ESRCH));
        }
        let mut all = [0, 0, 0, 0, 0, filter::PASS];
        all[..arguments.len()].copy_from_slice(arguments);
        let [rdi, rsi, rdx, r10, r8, r9] = all;
        let stopped = &mut self.threads[thread];
        let (tracee, rbx) = (stopped.tracee, number as u64);
        tracee.set_registers(&Registers { rip: stub, orig_rax: u64::MAX, rbx, rdi, rsi, rdx, r10, r8, r9, ..stopped.registers });
        stopped.clobbered = true;

        self.enter(thread);
        let (mut signal, mut mask) = (0, None);
        let result = loop {
            tracee.resume(std::mem::take(&mut signal));
            match self.wait_for(thread, false) {
                Ok(Stop::Call) => match tracee.registers() {
                    registers if registers.orig_rax == vdso::STUB_DONE => break registers.r9 as i64,
                    _ => {}
                },
                // Only the watchdog sends this.
                Ok(Stop::Signal(SIGSTOP)) => {}
                // No handler may run on top of the stub. The kernel queues a signal again if it is blocked by now.
                Ok(Stop::Signal(number)) if tracee.signal_info().code <= SI_USER || number != SIGSEGV => {
                    mask.get_or_insert_with(|| tracee.signal_mask());
                    tracee.set_signal_mask(!0);
                    signal = number;
                }
                Ok(Stop::Signal(_)) => break -i64::from(self.unsupported("has unmapped the vDSO").0),
                _ => {
                    self.end = Some(Next::Ended(crate::Ending::Killed(SIGKILL)));
                    break -i64::from(ESRCH);
                }
            }
        };
        self.watch.leave();
        if let Some(mask) = mask {
            tracee.set_signal_mask(mask);
            self.threads[thread].signalled = true;
        }
        if (-ERRNO_MAX..0).contains(&result) { Err(Errno(-result as i32)) } else { Ok(result) }
    }
}
