//! Stops and continues processes. The kernel never stops one: the scheduler merely leaves its threads out.

use libc::*;

use super::abi::SignalInfo;
use super::channels::Channels;
use super::node::Node;
use super::signals::{STOPPING, bit};
use super::task::{Id, State, Thread, Wait};
use super::tracee::numbers;

/// What a parent learns of a child that `signal` has stopped or continued.
pub(super) fn child_info(child: Id, signal: c_int) -> SignalInfo {
    SignalInfo::new(SIGCHLD, if signal == SIGCONT { CLD_CONTINUED } else { CLD_STOPPED }, child, signal as u64)
}

impl Node {
    /// Whether the signal stops the process, instead of being delivered.
    pub(super) fn is_stopped_by(&self, process: Id, signal: c_int) -> bool {
        // The first process leads an orphaned process group, in which Linux discards the stop signals of terminals.
        if bit(signal) & STOPPING == 0 || signal != SIGSTOP && process == self.first_id {
            return false;
        }
        self.threads.iter().filter(|thread| thread.process == process && !thread.has_exited()).any(|thread| {
            let status = thread.tracee.describe("status");
            ["SigCgt:", "SigIgn:", "SigBlk:"].iter().all(|key| numbers(&status, key, 16).all(|set| set & bit(signal) == 0))
        })
    }

    /// `signal` is SIGCONT, or one that stops the process.
    pub(super) fn stop_or_continue(&mut self, process: Id, signal: c_int) {
        let (stops, mut has_changed) = (signal != SIGCONT, false);
        for thread in self.threads.iter_mut().filter(|thread| thread.process == process) {
            has_changed |= std::mem::replace(&mut thread.is_suspended, stops) != stops;
        }
        let Some(task) = self.tasks.get_mut(&process).filter(|_| has_changed) else { return };
        task.unreported = Some(signal);
        let parent = task.parent;
        self.changed = Channels::ALL;
        // A thread within `vfork` cannot execute another call.
        let can_ask = |thread: &Thread| !matches!(thread.state, State::Blocked(Wait::Vfork(_) | Wait::Siblings, _));
        if let Some(thread) = self.threads.iter().position(|thread| thread.process == parent && can_ask(thread))
            && !self.has_action_flag(thread, SIGCHLD, SA_NOCLDSTOP)
        {
            self.send(parent, None, child_info(process, signal));
        }
    }
}
