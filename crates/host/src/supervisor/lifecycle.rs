//! Keeps track of threads and processes as they are created, execute programs and end.

use quorate_collections::CompactSort;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use libc::*;

use super::channels::Channels;
use super::credentials::Credentials;
use super::draws::Purpose;
use super::exec::Starter;
use super::node::Node;
use super::task::{Id, State, Task, Thread, Wait};
use super::tracee::{self, Stop, Tracee};
use crate::Next;

impl Node {
    /// Gives a new thread or process its virtual id, in every place where the kernel has put the real one. See clone(2).
    pub(super) fn adopt_child(&mut self, thread: usize) -> io::Result<()> {
        let (creator, [flags, _, parent_word, child_word, ..]) = self.call(thread);
        let flags = match self.threads[thread].number() {
            SYS_clone => flags as c_int,
            SYS_vfork => CLONE_VFORK,
            _ => 0,
        };
        let tracee = creator.created();
        if self.newborn.take() != Some(tracee) {
            tracee::wait(tracee.0, __WNOTHREAD)?;
        }
        self.last_id += 1;
        let (id, process) = (self.last_id, self.threads[thread].process);
        let mut child = Thread::new(id, if flags & CLONE_THREAD == 0 { id } else { process }, tracee);
        child.credentials.clone_from(&self.threads[thread].credentials);
        let kind = if flags & CLONE_THREAD == 0 { Purpose::Process } else { Purpose::Thread };
        self.scheduler.draws.note_child(self.threads[thread].id, id, kind);
        if flags & CLONE_THREAD == 0 {
            let Task { parent, group, .. } = *self.task(thread);
            let parent = if flags & CLONE_PARENT == 0 { process } else { parent };
            let (started, limits) = (Some(self.clock.now), self.task(thread).limits.clone());
            self.tasks.insert(id, Task { pid: tracee.0, parent, group, started, limits, ..Task::default() });
        }
        // The kernel ignores bad pointers here too.
        if flags & CLONE_PARENT_SETTID != 0 {
            let _ = creator.write(parent_word, id);
        }
        if flags & CLONE_CHILD_SETTID != 0 {
            let _ = tracee.write(child_word, id);
        }
        if flags & CLONE_CHILD_CLEARTID != 0 {
            child.clear_address = child_word;
        }
        self.threads[thread].spins = 0;
        self.threads[thread].is_starting = false;
        self.threads.push(child);
        if flags & CLONE_VFORK == 0 {
            self.finish_clone(thread, id);
        } else {
            self.threads[thread].state = State::Blocked(Wait::Vfork(id), None);
        }
        Ok(())
    }

    /// The creator is stopped within its call. An empty injected call takes it to a stop where the result can be set.
    fn finish_clone(&mut self, thread: usize, child: Id) {
        let _ = self.inject(thread, SYS_getuid, &[]);
        self.threads[thread].state = State::Returning(child.into());
    }

    fn release_vfork_parent(&mut self, child: Id) {
        let waits = |thread: &Thread| matches!(thread.state, State::Blocked(Wait::Vfork(id), _) if id == child);
        if let Some(parent) = self.threads.iter().position(waits) {
            self.finish_clone(parent, child);
        }
    }

    /// After `execve`, the process has one thread, with the ids of the process.
    pub(super) fn replace_program(&mut self, thread: usize) {
        let process = self.threads[thread].process;
        let credentials = self.threads[thread].credentials.take().map(Credentials::after_exec);
        let starter = Starter::Program { path: std::mem::take(&mut self.threads[thread].executed) };
        let task = self.task(thread);
        task.timers.retain(|timer| timer.survives_exec());
        let tracee = Tracee(task.pid);
        self.threads.retain(|thread| thread.process != process);
        self.threads.push(Thread { credentials, ..Thread::new(process, process, tracee) });
        self.prepare_program(self.threads.len() - 1, &starter);
        self.forget_descriptors();
        self.sockets.may_have_closed = true;
        self.release_vfork_parent(process);
    }

    pub(super) fn bury_thread(&mut self, thread: usize, status: c_int) -> io::Result<()> {
        let Thread { id, process, tracee, clear_address, .. } = self.threads[thread];
        if id == process {
            return self.bury_process(process, Some((tracee, status)));
        }
        self.threads.remove(thread);
        self.wake_joiner(process, clear_address);
        if self.threads.iter().all(|other| other.process != process || other.has_exited()) {
            // Only the parked main thread is left. It exits at last.
            self.threads.iter_mut().filter(|other| other.process == process).for_each(|main| main.state = State::Calling);
        }
        Ok(())
    }

    pub(super) fn bury_killed(&mut self) -> io::Result<()> {
        while let Some(process) = self.killed.pop() {
            self.bury_process(process, None)?;
        }
        Ok(())
    }

    /// Reaps all threads of a dying process. `reaped` is a thread whose end has been reported already.
    pub(super) fn bury_process(&mut self, process: Id, reaped: Option<(Tracee, c_int)>) -> io::Result<()> {
        let mut status = reaped.map_or(SIGKILL, |(_, status)| status);
        let mut dying: Vec<Thread> = self.threads.extract_if(.., |thread| thread.process == process).collect();
        dying.compact_sort_by_key(|thread| thread.id == process);
        for thread in dying.iter().filter(|thread| reaped.is_none_or(|(tracee, _)| tracee != thread.tracee)) {
            // The wait fails for a thread that was reaped while we waited for the main thread.
            if let Ok((_, Stop::Gone(last))) = tracee::wait(thread.tracee.0, __WNOTHREAD) {
                status = last;
            }
        }
        if process == self.first_id {
            self.end.get_or_insert(Next::Ended(ExitStatus::from_raw(status).into()));
            return Ok(());
        }
        self.tasks.retain(|_, task| task.parent != process || !task.zombie);
        self.tasks.values_mut().filter(|task| task.parent == process).for_each(|orphan| orphan.parent = 1);
        let Some(task) = self.tasks.get_mut(&process) else { return Ok(()) };
        task.zombie = true;
        self.sockets.may_have_closed = true;
        task.timers.clear();
        let parent = task.parent;
        if !self.tasks.contains_key(&parent) {
            self.tasks.remove(&process);
        }
        // The kernel has sent SIGCHLD.
        self.threads.iter_mut().filter(|thread| thread.process == parent).for_each(|thread| thread.signalled = true);
        self.changed = Channels::ALL;
        self.release_vfork_parent(process);
        Ok(())
    }
}
