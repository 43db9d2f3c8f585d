//! Operations that wait for another node. Each has its own deadline, which doubles with every retransmission, so the work for a
//! node that never answers stays small.

use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Pending<T, K> {
    timer: K,
    entries: ChunkMap<OpId, Entry<T>>,
    /// The deadline of each entry, on the monotonic clock.
    deadlines: ChunkSet<(u64, OpId)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Entry<T> {
    task: T,
    deadline: u64,
    timeout: Nanos,
}

impl<T: Clone, K: Copy> Pending<T, K> {
    /// The actor must call [`Pending::overdue`] when `timer` fires.
    pub(crate) fn new(timer: K) -> Self {
        Pending { timer, entries: ChunkMap::new(), deadlines: ChunkSet::new() }
    }

    pub(crate) fn get(&self, operation: OpId) -> Option<&T> {
        self.entries.get(&operation).map(|entry| &entry.task)
    }

    /// Adds the operation, or replaces its task and deadline.
    pub(crate) fn insert<A: Actor<Timer = K>>(&mut self, ctx: &mut Context<'_, A>, operation: OpId, task: T, timeout: Nanos) {
        self.remove(operation);
        let deadline = ctx.monotonic_clock().saturating_add(timeout);
        self.entries.insert(operation, Entry { task, deadline, timeout });
        self.deadlines.insert((deadline, operation));
        self.arm(ctx);
    }

    pub(crate) fn remove(&mut self, operation: OpId) -> Option<T> {
        let entry = self.entries.remove(&operation)?;
        self.deadlines.remove(&(entry.deadline, operation));
        Some(entry.task)
    }

    /// Returns the operations whose requests must be sent again, and gives them new deadlines.
    pub(crate) fn overdue<A: Actor<Timer = K>>(&mut self, ctx: &mut Context<'_, A>) -> Vec<(OpId, T)> {
        let now = ctx.monotonic_clock();
        let passed = self.deadlines.iter().take_while(|(deadline, _)| *deadline <= now);
        let overdue: Vec<_> = passed.map(|(_, operation)| (*operation, self.entries[operation].task.clone())).collect();
        for (operation, task) in &overdue {
            self.insert(ctx, *operation, task.clone(), self.entries[operation].timeout.saturating_mul(2));
        }
        self.arm(ctx);
        overdue
    }

    fn arm<A: Actor<Timer = K>>(&self, ctx: &mut Context<'_, A>) {
        if let Some((deadline, _)) = self.deadlines.first() {
            let delay = deadline.saturating_sub(ctx.monotonic_clock());
            ctx.set_timer(self.timer, delay);
        }
    }
}
