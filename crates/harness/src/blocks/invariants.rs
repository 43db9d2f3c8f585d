//! The common shapes of [invariants](Invariant). Each keeps a value for each key, such as a node, a slot or both. Its errors
//! complete the sentence "n1 sends MESSAGE to n2, but …", and `what` is a noun phrase. Pass `format_args!`, which costs nothing
//! while the invariant holds.
//!
//! | shape | states that |
//! |---|---|
//! | [`NeverFalls`] | a term, a version or a counter only grows |
//! | [`Unique`] | a slot, a term or an id has one value |
//! | [`Support`] | enough nodes have said what an action relies on |
//! | [`Age`] | what is served was confirmed recently, or an action is not repeated too soon |
//! | [`Staleness`] | what is served was not replaced long ago |
//! | [`Capacity`] | no more than so many things are held at once |
//!
//! [`PerNode`] gives each node an invariant of its own, which knows only what that node has received and stored.
//!
//! ```
//! # use quorate_engine::Time;
//! # use quorate_harness::invariants::NeverFalls;
//! let mut terms = NeverFalls::default();
//! assert_eq!(terms.check("n1", 5, Time(1_000_000), "its term"), Ok(()));
//! assert_eq!(terms.check("n1", 4, Time(2_000_000), "its term").unwrap_err(), "its term is 4, and was 5 at 1ms");
//! ```

#![warn(missing_docs)]

mod per_node;

pub use per_node::PerNode;
use quorate_engine::NodeId;
pub use quorate_engine::actions::{Input, Invariant, Reply, Step};
use quorate_engine::collections::ChunkMap;
use quorate_engine::time::{Nanos, Time, format_duration};
use std::fmt::{Debug, Display};

/// A condition that needs no shape.
///
/// # Errors
/// `reason`, unless the condition `holds`.
#[inline(always)]
pub fn require(holds: bool, reason: impl Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(spell_out(&reason)) }
}

#[cold]
fn spell_out(reason: &dyn Display) -> String {
    reason.to_string()
}

/// # Errors
/// If `count` nodes are fewer than the `needed` ones.
#[inline]
pub fn require_quorum(count: usize, needed: usize, what: impl Display) -> Result<(), String> {
    match count {
        _ if count >= needed => Ok(()),
        0 if needed == 1 => Err(format!("no node has given {what}")),
        _ => Err(format!("only {count} of the {needed} nodes that it needs have given {what}")),
    }
}

/// Declares a shape that wraps a map.
macro_rules! shape {
    ($(#[$doc:meta])* $name:ident<K $(, $value:ident $(= $default:ty)?)?>($entry:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Debug)]
        pub struct $name<K $(, $value $(= $default)?)?>(ChunkMap<K, $entry>);

        impl<K $(, $value)?> Default for $name<K $(, $value)?> {
            fn default() -> Self {
                $name(ChunkMap::new())
            }
        }

        impl<K: Ord $(, $value)?> $name<K $(, $value)?> {
            /// Starts a key afresh, as when its node restarts, or when no step will name it again.
            pub fn forget(&mut self, key: &K) {
                self.0.remove(key);
            }

            /// Like `forget`, for all keys that match.
            pub fn forget_all(&mut self, matches: impl Fn(&K) -> bool) {
                self.0.retain(|key, _| !matches(key));
            }
        }
    };
}
pub(crate) use shape;

shape! {
    /// A value that may only grow.
    NeverFalls<K, V>((V, Time))
}

impl<K: Ord, V: PartialOrd + Debug> NeverFalls<K, V> {
    /// Notes a value that later ones must reach, such as one that a node has received.
    pub fn raise(&mut self, key: K, value: V, at: Time) {
        if self.highest(&key).is_none_or(|highest| *highest < value) {
            self.0.insert(key, (value, at));
        }
    }

    /// The highest value so far.
    pub fn highest(&self, key: &K) -> Option<&V> {
        self.0.get(key).map(|(value, _)| value)
    }

    /// Judges a value, and notes it.
    ///
    /// # Errors
    /// If it is not at least the highest one so far.
    pub fn check(&mut self, key: K, value: V, at: Time, what: impl Display) -> Result<(), String> {
        match self.0.get(&key) {
            Some((highest, since)) if value.partial_cmp(highest).is_none_or(|order| order.is_lt()) => {
                Err(format!("{what} is {value:?}, and was {highest:?} at {}", format_duration(since.0)))
            }
            _ => {
                self.raise(key, value, at);
                Ok(())
            }
        }
    }
}

shape! {
    /// A value that never changes once a node has stated it.
    Unique<K, V>((V, NodeId, Time))
}

impl<K: Ord, V: PartialEq + Debug> Unique<K, V> {
    /// The value that was stated first.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.0.get(key).map(|(value, ..)| value)
    }

    /// Judges the value that `node` states, and notes it.
    ///
    /// ```
    /// # use quorate_engine::{NodeId, Time};
    /// # use quorate_harness::invariants::Unique;
    /// let mut decided = Unique::default();
    /// let slot = 3;
    /// assert_eq!(decided.check(slot, 'a', NodeId(0), Time(1_000_000), "slot 3"), Ok(()));
    /// assert_eq!(decided.check(slot, 'a', NodeId(1), Time(2_000_000), "slot 3"), Ok(()));
    /// let conflict = decided.check(slot, 'b', NodeId(2), Time(3_000_000), "slot 3");
    /// assert_eq!(conflict.unwrap_err(), "slot 3 is 'b', and n0 gave 'a' at 1ms");
    /// ```
    ///
    /// # Errors
    /// If any node has stated another one.
    pub fn check(&mut self, key: K, value: V, node: NodeId, at: Time, what: impl Display) -> Result<(), String> {
        match self.0.get(&key) {
            Some((first, ..)) if *first == value => Ok(()),
            Some((first, by, since)) => {
                Err(format!("{what} is {value:?}, and {by} gave {first:?} at {}", format_duration(since.0)))
            }
            None => {
                self.0.insert(key, (value, node, at));
                Ok(())
            }
        }
    }
}

shape! {
    /// The distinct nodes that have said something, such as a vote or an acknowledgement.
    Support<K>(Vec<NodeId>)
}

impl<K: Ord> Support<K> {
    /// Notes that a node has said it.
    ///
    /// ```
    /// # use quorate_engine::NodeId;
    /// # use quorate_harness::invariants::Support;
    /// let mut votes = Support::default();
    /// let term = 4;
    /// votes.add(term, NodeId(1));
    /// // A duplicated vote counts once.
    /// votes.add(term, NodeId(1));
    /// assert_eq!(votes.check(&term, 2, "a vote").unwrap_err(), "only 1 of the 2 nodes that it needs have given a vote");
    /// votes.add(term, NodeId(2));
    /// assert_eq!(votes.check(&term, 2, "a vote"), Ok(()));
    /// ```
    pub fn add(&mut self, key: K, node: NodeId) {
        let nodes = self.0.entry(key).or_default();
        if let Err(position) = nodes.binary_search(&node) {
            nodes.insert(position, node);
        }
    }

    /// The nodes that have said it, in ascending order.
    pub fn nodes(&self, key: &K) -> &[NodeId] {
        self.0.get(key).map_or(&[], Vec::as_slice)
    }

    /// # Errors
    /// If fewer than `needed` nodes have said it.
    pub fn check(&self, key: &K, needed: usize, what: impl Display) -> Result<(), String> {
        require_quorum(self.nodes(key).len(), needed, what)
    }
}

shape! {
    /// The last time that something happened, such as a heartbeat or the renewal of a lease.
    Age<K>(Time)
}

impl<K: Ord> Age<K> {
    /// Notes that it has happened.
    ///
    /// ```
    /// # use quorate_engine::time::{MILLISECOND, Time};
    /// # use quorate_harness::invariants::Age;
    /// let mut renewals = Age::default();
    /// renewals.renew("lease", Time(100 * MILLISECOND));
    /// let check_read = |now| renewals.check_at_most(&"lease", now, 50 * MILLISECOND, "the renewal");
    /// assert_eq!(check_read(Time(150 * MILLISECOND)), Ok(()));
    /// assert_eq!(check_read(Time(170 * MILLISECOND)).unwrap_err(), "the renewal was 70ms ago, and the limit is 50ms");
    /// ```
    pub fn renew(&mut self, key: K, at: Time) {
        let last = self.0.entry(key).or_insert(at);
        *last = at.max(*last);
    }

    /// How long ago it happened, if ever.
    pub fn age(&self, key: &K, now: Time) -> Option<Nanos> {
        self.0.get(key).map(|last| now.0.saturating_sub(last.0))
    }

    /// # Errors
    /// Unless it has happened within the last `limit`.
    pub fn check_at_most(&self, key: &K, now: Time, limit: Nanos, what: impl Display) -> Result<(), String> {
        match self.age(key, now) {
            Some(age) if age <= limit => Ok(()),
            Some(age) => Err(format!("{what} was {} ago, and the limit is {}", format_duration(age), format_duration(limit))),
            None => Err(format!("{what} has not happened")),
        }
    }

    /// # Errors
    /// If it has happened less than `limit` ago.
    pub fn check_at_least(&self, key: &K, now: Time, limit: Nanos, what: impl Display) -> Result<(), String> {
        match self.age(key, now).filter(|age| *age < limit) {
            Some(age) => {
                Err(format!("{what} was only {} ago, and it must wait {}", format_duration(age), format_duration(limit)))
            }
            None => Ok(()),
        }
    }
}

shape! {
    /// When each version of a thing became the newest.
    Staleness<K, V>(Vec<(V, Time)>)
}

impl<K: Ord, V: Ord + Debug> Staleness<K, V> {
    /// Notes a version, unless a newer one is known.
    pub fn publish(&mut self, key: K, version: V, at: Time) {
        let versions = self.0.entry(key).or_default();
        if versions.last().is_none_or(|(newest, _)| *newest < version) {
            versions.push((version, at));
        }
    }

    /// # Errors
    /// If a newer version than the `served` one was published more than `limit` ago.
    pub fn check(&self, key: &K, served: &V, now: Time, limit: Nanos, what: impl Display) -> Result<(), String> {
        let versions = self.0.get(key).map_or(&[][..], Vec::as_slice);
        match versions.get(versions.partition_point(|(version, _)| version <= served)) {
            Some((newer, at)) if now.0.saturating_sub(at.0) > limit => {
                let (age, limit) = (format_duration(now.since(*at)), format_duration(limit));
                Err(format!("{what} is {served:?}, which {newer:?} replaced {age} ago, and the limit is {limit}"))
            }
            _ => Ok(()),
        }
    }
}

shape! {
    /// The distinct things that are held at once, such as the tasks of a worker.
    Capacity<K, V>(Vec<V>)
}

impl<K: Ord, V: Ord> Capacity<K, V> {
    /// Notes that a thing is held, unless it already is.
    ///
    /// # Errors
    /// If that makes more than `limit`. `what` is a plural.
    pub fn acquire(&mut self, key: K, thing: V, limit: usize, what: impl Display) -> Result<(), String> {
        let held = self.0.entry(key).or_default();
        if let Err(position) = held.binary_search(&thing) {
            held.insert(position, thing);
        }
        if held.len() > limit { Err(format!("that makes {} {what}, and the limit is {limit}", held.len())) } else { Ok(()) }
    }

    /// Notes that a thing is no longer held.
    pub fn release(&mut self, key: &K, thing: &V) {
        if let Some(held) = self.0.get_mut(key) {
            held.retain(|other| other != thing);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Nanos = 1_000_000;

    #[test]
    fn each_shape_holds_at_its_limit_and_fails_beyond() {
        let (first, second) = (NodeId(0), NodeId(1));
        let error = |text: &str| Err(text.to_string());

        let mut terms = NeverFalls::default();
        terms.raise(0, 5, Time(MS));
        assert_eq!([terms.check(0, 5, Time(2 * MS), "x"), terms.check(1, 0, Time(2 * MS), "x")], [Ok(()), Ok(())]);
        assert_eq!(terms.check(0, 4, Time(3 * MS), "its term"), error("its term is 4, and was 5 at 1ms"));
        terms.forget(&0);
        assert_eq!(terms.check(0, 4, Time(3 * MS), "x"), Ok(()));

        let mut slots = Unique::default();
        assert_eq!([first, second].map(|node| slots.check(3, 'a', node, Time(MS), "x")), [Ok(()), Ok(())]);
        assert_eq!(slots.check(3, 'b', second, Time(MS), "slot 3"), error("slot 3 is 'b', and n0 gave 'a' at 1ms"));

        let mut votes = Support::default();
        assert_eq!(votes.check(&0, 1, "a vote"), error("no node has given a vote"));
        [first, second, first].into_iter().for_each(|node| votes.add(0, node));
        assert_eq!(votes.check(&0, 2, "x"), Ok(()));
        assert_eq!(votes.check(&0, 3, "a vote"), error("only 2 of the 3 nodes that it needs have given a vote"));

        let mut beats = Age::default();
        assert_eq!(beats.check_at_most(&0, Time(MS), MS, "a beat"), error("a beat has not happened"));
        beats.renew(0, Time(MS));
        assert_eq!(
            [beats.check_at_most(&0, Time(3 * MS), 2 * MS, "x"), beats.check_at_least(&0, Time(3 * MS), 2 * MS, "x")],
            [Ok(()), Ok(())]
        );
        assert_eq!(beats.check_at_most(&0, Time(4 * MS), 2 * MS, "a beat"), error("a beat was 3ms ago, and the limit is 2ms"));
        assert_eq!(
            beats.check_at_least(&0, Time(2 * MS), 2 * MS, "a beat"),
            error("a beat was only 1ms ago, and it must wait 2ms")
        );

        let mut versions = Staleness::default();
        (1..=3).for_each(|version| versions.publish(0, version, Time(version * MS)));
        assert_eq!(
            [versions.check(&0, &1, Time(4 * MS), 2 * MS, "x"), versions.check(&0, &3, Time(9 * MS), 0, "x")],
            [Ok(()), Ok(())]
        );
        let stale = versions.check(&0, &1, Time(5 * MS), 2 * MS, "its version");
        assert_eq!(stale, error("its version is 1, which 2 replaced 3ms ago, and the limit is 2ms"));

        let mut tasks = Capacity::default();
        assert_eq!(['a', 'a'].map(|task| tasks.acquire(0, task, 1, "x")), [Ok(()), Ok(())]);
        tasks.release(&0, &'a');
        assert_eq!(tasks.acquire(0, 'b', 1, "x"), Ok(()));
        assert_eq!(tasks.acquire(0, 'c', 1, "tasks"), error("that makes 2 tasks, and the limit is 1"));
    }
}
