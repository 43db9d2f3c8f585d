//! Signals are real, but their target is stopped, so they arrive at a known point. The supervisor only has to end the target's
//! virtual wait, and to hide real ids.

use libc::*;
use linux_raw_sys::general::kernel_sigaction;

use super::abi::{SIGNAL_SET_SIZE, SignalInfo, Unit};
use super::channels::Channels;
use super::node::Node;
use super::task::{Id, State, Wait};
use super::tracee::{self, numbers};
use super::vdso::SCRATCH;

pub(super) const fn bit(signal: c_int) -> u64 {
    1 << (signal - 1)
}

const IGNORED_BY_DEFAULT: u64 = bit(SIGCHLD) | bit(SIGURG) | bit(SIGWINCH) | bit(SIGCONT);
pub(super) const STOPPING: u64 = bit(SIGSTOP) | bit(SIGTSTP) | bit(SIGTTIN) | bit(SIGTTOU);
const FIRST_REAL_TIME_SIGNAL: c_int = 32;

impl Node {
    /// Sends a signal to one thread of a process, or to the first that does not block it.
    pub(super) fn send(&mut self, process: Id, thread: Option<Id>, info: SignalInfo) {
        let signal = info.signal;
        if signal != 0 && self.is_stopped_by(process, signal) {
            return self.stop_or_continue(process, signal);
        }
        if signal == SIGCONT {
            self.stop_or_continue(process, signal);
        }
        let Some(task) = self.tasks.get_mut(&process).filter(|task| !task.zombie && signal != 0) else { return };
        if signal == SIGKILL {
            tracee::send_signal(task.pid, signal);
            return self.killed.push(process);
        }
        // signal(7): only real-time signals queue.
        if signal < FIRST_REAL_TIME_SIGNAL {
            task.signal_infos.retain(|earlier| earlier.signal != signal);
        }
        task.signal_infos.push(info);
        let mut live = self.threads.iter().filter(|other| other.process == process && !other.has_exited());
        match live.find(|other| thread.map_or_else(|| other.tracee.signal_mask() & bit(signal) == 0, |id| id == other.id)) {
            Some(target) => {
                let target = target.id;
                for other in self.threads.iter_mut().filter(|other| other.id == target) {
                    other.tracee.send_signal(task.pid, signal);
                    other.signalled = true;
                }
            }
            None => {
                tracee::send_signal(task.pid, signal);
                self.threads.iter_mut().filter(|other| other.process == process).for_each(|other| other.signalled = true);
            }
        }
        self.changed |= Channels::SIGNALS;
    }

    /// The kernel may have sent SIGIO for a change of a descriptor.
    pub(super) fn expect_io_signals(&mut self) {
        for (&id, _) in self.tasks.iter().filter(|(_, task)| task.owns_descriptors) {
            self.threads.iter_mut().filter(|thread| thread.process == id).for_each(|thread| thread.signalled = true);
        }
    }

    /// Called before the delivery of a signal. Returns the signal to deliver, or 0.
    pub(super) fn deliver(&mut self, thread: usize, signal: c_int) -> c_int {
        let tracee = self.threads[thread].tracee;
        if bit(signal) & STOPPING != 0 && numbers(&tracee.describe("status"), "SigCgt:", 16).all(|set| set & bit(signal) == 0) {
            return 0;
        }
        let real = tracee.signal_info();
        let shown = self.disguise(thread, real);
        if shown != real {
            tracee.set_signal_info(&shown);
        }
        signal
    }

    pub(super) fn disguise(&mut self, thread: usize, mut info: SignalInfo) -> SignalInfo {
        if info.code > SI_USER && info.signal != SIGCHLD {
            return info;
        }
        let sent = &mut self.task(thread).signal_infos;
        if let Some(index) = sent.iter().position(|sent| sent.signal == info.signal && info.code <= SI_USER) {
            return sent.remove(index);
        }
        let sender = self.tasks.iter().find(|(_, task)| task.pid == info.sender);
        info.sender = sender.map_or(self.threads[thread].process, |(&id, _)| id);
        info.child_times.fill(0);
        info
    }

    /// Like `disguise`, for a record of signalfd(2).
    pub(super) fn disguise_record(&mut self, thread: usize, mut record: signalfd_siginfo) -> signalfd_siginfo {
        let shown = self.disguise(thread, SignalInfo::new(record.ssi_signo as c_int, record.ssi_code, record.ssi_pid as Id, 0));
        (record.ssi_code, record.ssi_pid) = (shown.code, shown.sender as u32);
        (record.ssi_int, record.ssi_ptr) = (shown.value as c_int, shown.value);
        (record.ssi_utime, record.ssi_stime) = (0, 0);
        record
    }

    /// The mask that a call installs while it waits.
    pub(super) fn temporary_mask(&self, thread: usize) -> Option<u64> {
        let (tracee, arguments) = self.call(thread);
        let address = match self.threads[thread].number() {
            SYS_rt_sigsuspend => arguments[0],
            SYS_ppoll => arguments[3],
            SYS_epoll_pwait | SYS_epoll_pwait2 => arguments[4],
            SYS_pselect6 if arguments[5] != 0 => tracee.read(arguments[5]).ok()?,
            _ => 0,
        };
        if address == 0 { None } else { tracee.read(address).ok() }
    }

    /// The pending signal that would end a wait of the thread.
    pub(super) fn interrupting_signal(&self, thread: usize, mask: Option<u64>) -> Option<c_int> {
        let status = self.threads[thread].tracee.describe("status");
        let set = |key| numbers(&status, key, 16).next().unwrap_or(0);
        let ignored = set("SigIgn:") | (IGNORED_BY_DEFAULT | STOPPING) & !set("SigCgt:");
        let pending = (set("SigPnd:") | set("ShdPnd:")) & !mask.unwrap_or_else(|| set("SigBlk:")) & !ignored;
        (pending != 0).then(|| pending.trailing_zeros() as c_int + 1)
    }

    /// Ends the wait of a thread if a signal is pending for it, as the kernel would.
    pub(super) fn interrupt(&mut self, thread: usize) {
        let State::Blocked(wait @ (Wait::Sleep | Wait::Futex { .. } | Wait::Change(_)), deadline) = self.threads[thread].state
        else {
            return;
        };
        let mask = self.temporary_mask(thread);
        let signal = self.interrupting_signal(thread, mask);
        self.threads[thread].signalled = false;
        let Some(signal) = signal else { return };
        let (tracee, [_, second, _, fourth, ..]) = self.call(thread);
        let number = self.threads[thread].number();
        let left = deadline.map_or(0, |deadline| self.clock.left(deadline).max(0));
        let _ = match number {
            SYS_nanosleep => tracee.write_time(second, left, Unit::Nanos),
            SYS_clock_nanosleep if second == 0 => tracee.write_time(fourth, left, Unit::Nanos),
            _ => Ok(()),
        };
        if let Some(number) = self.threads[thread].opening.take() {
            let _ = self.inject(thread, SYS_close, &[number]);
        }
        // signal(7): SA_RESTART has no effect on sleeps, on polls and on sockets with a timeout.
        let restartable = wait != Wait::Sleep && deadline.is_none() && !super::calls::polls(number);
        self.threads[thread].state = if mask.is_some() {
            // The handler must run under the temporary mask, so the kernel has to execute the call.
            State::Calling
        } else if self.threads[thread].written > 0 {
            State::Returning(self.threads[thread].written as i64)
        } else if restartable && self.has_action_flag(thread, signal, SA_RESTART) {
            const SYSCALL_INSTRUCTION_SIZE: u64 = 2;
            self.threads[thread].registers.rip -= SYSCALL_INSTRUCTION_SIZE;
            State::Returning(number)
        } else {
            State::Returning((-EINTR).into())
        };
        // Any thread that runs earlier would take a signal that is pending for the whole process.
        let (id, process) = (self.threads[thread].id, self.threads[thread].process);
        self.scheduler.run_next(id);
        if signal == SIGCHLD {
            self.threads.iter_mut().filter(|other| other.process == process).for_each(|other| other.signalled = false);
        }
    }

    pub(super) fn has_action_flag(&mut self, thread: usize, signal: c_int, flag: c_int) -> bool {
        let action = self.inject(thread, SYS_rt_sigaction, &[signal as u64, 0, SCRATCH, SIGNAL_SET_SIZE]);
        let action = action.and_then(|_| self.threads[thread].tracee.read::<kernel_sigaction>(SCRATCH));
        action.is_ok_and(|action| action.sa_flags & flag as u64 != 0)
    }
}
