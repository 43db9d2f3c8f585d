//! Checks of cost, and their common shapes. A protocol states its limits in a [`CostModel`], and declares that in
//! [`Actor::COST_CHECKS`]. As with [invariants](crate::invariants), an error completes the sentence "n1 sends MESSAGE to n2, but …",
//! and `what` is a noun phrase.
//!
//! | shape | states that |
//! |---|---|
//! | [`at_most`] | one message or record is not too large |
//! | [`Budget`] | an operation, a slot or a request takes only so many messages, bytes or forced writes |
//! | [`Known`] | nothing goes to a peer that is known to have it |
//! | [`Repeats`] | nothing is repeated sooner than its timeout |
//! | [`no_longer`] | a timer or the wait for a repeat is not too long |
//! | [`SharedTimers`] | the timer of all repeats or rounds keeps its period, and nothing postpones it |
//! | [`Rate`] | periodic messages keep their period |
//! | [`ForcedWrites`] | each forced write covers a new record, and group commit has only one in progress |
//!
//! ```
//! # use quorate_harness::costs::Budget;
//! let mut votes = Budget::default();
//! // Each request allows one vote.
//! votes.grant("n1", 1);
//! assert_eq!(votes.spend("n1", 1, 0, "votes"), Ok(()));
//! assert_eq!(votes.spend("n1", 1, 0, "votes").unwrap_err(), "that makes 2 votes, and the limit is 1");
//! ```
//!
//! # Writing a model
//!
//! A `CostModel` watches all nodes. It sees each input of a node, then the effects of the handler, and finally the end of the
//! run. This one allows one vote for each request, and no forced write without a new record:
//!
//! ```text
//! use quorate::costs::{Budget, ForcedWrites};
//!
//! #[derive(Default)]
//! struct Limits {
//!     votes: Budget<(NodeId, NodeId)>,
//!     writes: ForcedWrites,
//! }
//!
//! impl CostModel<Node> for Limits {
//!     fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, audit: &mut Audit) {
//!         self.writes.observe(step, event, step.options.group_commit, audit);
//!         match event {
//!             CostEvent::Received(from, Msg::RequestVote { .. }) => self.votes.grant((step.node, from), 1),
//!             CostEvent::Sent(to, Msg::Vote { .. }) => {
//!                 audit.judge(Cost::Messages, self.votes.spend((step.node, to), 1, 0, "votes"))
//!             }
//!             _ => {}
//!         }
//!     }
//! }
//!
//! impl Actor for Node {
//!     const COST_CHECKS: CostChecks<Self> = CostChecks::of::<Limits>(&[
//!         (Cost::Messages, "each request gets one vote"),
//!         (Cost::Syncs, "each forced write covers a new record"),
//!     ]);
//!     // …
//! }
//! ```
//!
//! Ask `audit.is_calm()` before a rule that holds only without faults, loss and duplicates. Ask `audit.has_exact_clocks()`
//! before you compare a timeout with `step.at`, which is the true time, and `audit.has_punctual_timers()` before you call
//! something late by it.
//!
//! Restate each limit from the paper. If the model calls the function with which the actor chooses its recipients, a bug there
//! changes its own limit. To test the model, seed a bug with `#[variant(caught_by = Cost::Messages.name())]`.

#![warn(missing_docs)]

use crate::blocks::invariants::shape;
pub use quorate_engine::actions::{Audit, Cost, CostChecks, CostEvent, CostModel, Step};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::time::{Nanos, Time, format_duration};
use quorate_engine::{Actor, NodeId, Timer};
use std::collections::VecDeque;
use std::fmt::Display;

/// Judges a count or a size. `what` is a plural.
///
/// # Errors
/// If `amount` exceeds `limit`.
pub fn at_most(amount: u64, limit: u64, what: impl Display) -> Result<(), String> {
    if amount <= limit { Ok(()) } else { Err(format!("that makes {amount} {what}, and the limit is {limit}")) }
}

/// Judges a wait for [`Cost::Waits`]. `source` says where the limit comes from, as in "`heartbeat`".
///
/// # Errors
/// If `wait` exceeds `limit`.
pub fn no_longer(wait: Nanos, limit: Nanos, source: impl Display) -> Result<(), String> {
    let error =
        || format!("that makes a wait of {}, and the limit is {} ({source})", format_duration(wait), format_duration(limit));
    if wait <= limit { Ok(()) } else { Err(error()) }
}

/// Judges [`Cost::Waits`] for timers that start each round, or that serve all open requests. A node never cancels them.
#[derive(Clone, Default, Debug)]
pub struct SharedTimers {
    armed: ChunkSet<(NodeId, usize)>,
}

impl SharedTimers {
    /// Takes every event of the run. `period_of` returns the period of such a timer and the option that sets it.
    pub fn observe<A: Actor>(
        &mut self,
        step: &Step<'_, A>,
        event: CostEvent<'_, A>,
        period_of: impl FnOnce(A::Timer) -> Option<(Nanos, &'static str)>,
        audit: &mut Audit,
    ) {
        match event {
            CostEvent::TimerSet(timer, delay) => {
                let Some((period, option)) = period_of(timer) else { return };
                audit.judge(Cost::Waits, no_longer(delay, period, option));
                if !self.armed.insert((step.node, timer.index())) {
                    audit.judge(Cost::Waits, Err("it is running, so all that wait for it are postponed".to_string()));
                }
            }
            CostEvent::Timer(timer) => _ = self.armed.remove(&(step.node, timer.index())),
            CostEvent::Restart => self.armed.retain(|(node, _)| *node != step.node),
            _ => {}
        }
    }
}

#[derive(Clone, Default, Debug)]
struct Account {
    granted: u64,
    spent: u64,
}

shape! {
    /// The messages, bytes or forced writes that each key has used.
    Budget<K>(Account)
}

impl<K: Ord> Budget<K> {
    /// Raises the limit of a key, as when a request arrives that needs an answer.
    pub fn grant(&mut self, key: K, amount: u64) {
        let account = self.0.entry(key).or_default();
        account.granted = account.granted.saturating_add(amount);
    }

    /// Adds to the use of a key. `what` is a plural.
    ///
    /// # Errors
    /// If the key has now used more than `limit` and its grants.
    pub fn spend(&mut self, key: K, amount: u64, limit: u64, what: impl Display) -> Result<(), String> {
        let account = self.0.entry(key).or_default();
        account.spent += amount;
        at_most(account.spent, limit.saturating_add(account.granted), what)
    }

    /// The use of a key so far.
    pub fn spent(&self, key: &K) -> u64 {
        self.0.get(key).map_or(0, |account| account.spent)
    }
}

shape! {
    /// What a sender knows that a peer has. The key names both, and perhaps an item. `V` is a position in a log, or a version.
    Known<K, V = ()>((V, Time))
}

impl<K: Ord, V: PartialOrd> Known<K, V> {
    /// Notes that the peer has everything up to `upto`.
    pub fn learn(&mut self, key: K, upto: V, at: Time) {
        if self.0.get(&key).is_none_or(|(known, _)| *known < upto) {
            self.0.insert(key, (upto, at));
        }
    }

    /// # Errors
    /// If the peer is known to have `sent`.
    pub fn check(&self, key: &K, sent: &V, what: impl Display) -> Result<(), String> {
        match self.0.get(key) {
            Some((known, since)) if sent <= known => {
                Err(format!("it has known since {} that the recipient has {what}", format_duration(since.0)))
            }
            _ => Ok(()),
        }
    }
}

shape! {
    /// When each message was last sent.
    Repeats<K>(Time)
}

impl<K: Ord> Repeats<K> {
    /// Notes a transmission. Returns `None` for the first, and an error if the previous one was less than `timeout` ago.
    pub fn check(&mut self, key: K, at: Time, timeout: Nanos, what: impl Display) -> Option<Result<(), String>> {
        let age = at.since(self.0.insert(key, at)?);
        let error = || format!("it sent {what} only {} ago, and must wait {}", format_duration(age), format_duration(timeout));
        Some(if age < timeout { Err(error()) } else { Ok(()) })
    }
}

shape! {
    /// The times of the recent messages of each key.
    Rate<K>(VecDeque<Time>)
}

impl<K: Ord> Rate<K> {
    /// Notes a message. `what` is a plural.
    ///
    /// # Errors
    /// If that makes more than `count` in less than `period`.
    pub fn check(&mut self, key: K, at: Time, count: u64, period: Nanos, what: impl Display) -> Result<(), String> {
        let times = self.0.entry(key).or_default();
        while times.front().is_some_and(|first| at.since(*first) >= period) {
            times.pop_front();
        }
        times.push_back(at);
        match times.len() as u64 {
            recent if recent <= count => Ok(()),
            recent => at_most(recent, count, format_args!("{what} in less than {}", format_duration(period))),
        }
    }
}

/// Judges [`Cost::Syncs`] by the rules that hold for any log.
#[derive(Clone, Default, Debug)]
pub struct ForcedWrites(ChunkMap<NodeId, Log>);

#[derive(Clone, Default, Debug)]
struct Log {
    has_new_record: bool,
    writes_in_progress: u32,
}

impl ForcedWrites {
    /// Takes every event of the run. A forced write must cover a new record. With group commit, it must also await the one before.
    pub fn observe<A: Actor>(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, has_group_commit: bool, audit: &mut Audit) {
        let log = self.0.entry(step.node).or_default();
        match event {
            CostEvent::Appended(_) => log.has_new_record = true,
            CostEvent::Sync => audit.judge(Cost::Syncs, log.start_write(has_group_commit)),
            CostEvent::Synced => log.writes_in_progress = log.writes_in_progress.saturating_sub(1),
            CostEvent::Restart => *log = Log::default(),
            _ => {}
        }
    }
}

impl Log {
    fn start_write(&mut self, has_group_commit: bool) -> Result<(), String> {
        self.writes_in_progress += 1;
        if !std::mem::take(&mut self.has_new_record) {
            Err("it has logged nothing since its last one".to_string())
        } else if has_group_commit && self.writes_in_progress > 1 {
            Err("another is in progress, and group commit waits for that".to_string())
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Nanos = 1_000_000;

    #[test]
    fn each_shape_holds_at_its_limit_and_fails_beyond() {
        let error = |text: &str| Err(text.to_string());

        let mut bytes = Budget::default();
        bytes.grant(0, 2);
        assert_eq!([bytes.spend(0, 10, 8, "x"), bytes.spend(1, 8, 8, "x")], [Ok(()), Ok(())]);
        assert_eq!(bytes.spend(0, 1, 8, "bytes"), error("that makes 11 bytes, and the limit is 10"));

        let waits = [2, 3].map(|ms| no_longer(ms * MS, 2 * MS, "resend"));
        assert_eq!(waits, [Ok(()), error("that makes a wait of 3ms, and the limit is 2ms (resend)")]);

        let mut entries = Known::default();
        entries.learn(0, 5, Time(MS));
        entries.learn(0, 3, Time(2 * MS));
        assert_eq!([entries.check(&0, &6, "x"), entries.check(&1, &5, "x")], [Ok(()), Ok(())]);
        assert_eq!(entries.check(&0, &5, "entry 5"), error("it has known since 1ms that the recipient has entry 5"));

        let mut repeats = Repeats::default();
        let results = [1, 3, 4].map(|ms| repeats.check(0, Time(ms * MS), 2 * MS, "the vote"));
        assert_eq!(results, [None, Some(Ok(())), Some(error("it sent the vote only 1ms ago, and must wait 2ms"))]);

        let mut beats = Rate::default();
        let results = [0, 2, 3, 4].map(|ms| beats.check(0, Time(ms * MS), 2, 3 * MS, "beats"));
        assert_eq!(results, [Ok(()), Ok(()), Ok(()), error("that makes 3 beats in less than 3ms, and the limit is 2")]);

        let busy = || Log { has_new_record: true, writes_in_progress: 1 };
        assert_eq!(busy().start_write(false), Ok(()));
        assert_eq!(busy().start_write(true), error("another is in progress, and group commit waits for that"));
        assert_eq!(Log::default().start_write(false), error("it has logged nothing since its last one"));
    }
}
