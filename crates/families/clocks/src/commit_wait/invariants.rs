//! The invariants of `commit-wait`: the rules of Corbett et al. (section 4.1.2) for timestamps, and what a read must see.

use super::actor::Server;
use super::message::{Message, Version};
use super::options::Uncertainty;
use crate::ns::Ns;
use quorate::invariants::{Input, Step};
use quorate::objects::register::Request;
use quorate::prelude::*;

pub(super) const STAMPS_BOUND_TIME: CheckInfo = CheckInfo::new(
    "stamps-bound-time",
    "an operation's latest time is not before its request; with commit wait, neither is its timestamp, and no version is \
     revealed until its timestamp has passed in true time",
);
pub(super) const VERSIONS_VISIBLE: CheckInfo = CheckInfo::new(
    "versions-visible",
    "a write has one version, the timestamps of a key never fall, and a read misses no version that is below its timestamp or, \
     with read restarts, may precede it",
);

#[derive(Default)]
pub(super) struct StampsBoundTime {
    /// When each read first reached a gateway, and each write its owner.
    began: ChunkMap<OpId, Ns>,
    /// The durable versions, each with the time at which it became durable.
    by_value: ChunkMap<u64, (Version, Ns)>,
    values: ChunkMap<OpId, u64>,
}

fn require_order((earlier, first): (Ns, &str), (later, second): (Ns, &str)) -> Result<(), String> {
    if earlier <= later { Ok(()) } else { Err(format!("{first} is {earlier:?}, which is after {second}, {later:?}")) }
}

impl Invariant<Server> for StampsBoundTime {
    fn note(&mut self, step: &Step<'_, Server>, input: &Input<'_, Server>) {
        let now = Ns::of(step.at.0);
        match *input {
            Input::Request(operation, Request::Read(_)) | Input::Message(_, &Message::Write { operation, .. }) => {
                self.began.entry(operation).or_insert(now);
            }
            Input::Durable(version) => {
                self.by_value.insert(version.value, (*version, now));
                self.values.insert(version.operation, version.value);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Server>, _: NodeId, message: &Message) -> Result<(), String> {
        let waits = step.options.uncertainty == Uncertainty::CommitWait;
        let began = |operation| (self.began.get(&operation).copied().unwrap_or(Ns(i64::MIN)), "the true time of the request");
        let value = match *message {
            Message::Read { stamp, latest, operation, .. } => {
                require_order(began(operation), (latest, "its latest time"))?;
                return if waits { require_order(began(operation), (stamp, "its timestamp")) } else { Ok(()) };
            }
            Message::Written { operation, .. } => self.values.get(&operation).copied(),
            Message::Found { value, .. } => value,
            _ => None,
        };
        let Some(&(version, durable_at)) = value.and_then(|value| self.by_value.get(&value)) else { return Ok(()) };
        require_order((version.earliest, "the version's earliest time"), (durable_at, "the true time of its forced write"))?;
        if waits {
            require_order(began(version.operation), (version.stamp, "the version's timestamp"))?;
            require_order((version.stamp, "the version's timestamp"), (Ns::of(step.at.0), "the true time"))?;
        }
        Ok(())
    }
}

/// An owner's memory is ahead of its disk, so the durable versions are a lower bound of what a read must see.
#[derive(Default)]
pub(super) struct VersionsVisible {
    by_key: ChunkMap<u32, Vec<Version>>,
    operations: ChunkSet<OpId>,
    /// By value: the number of versions of its key up to this one.
    numbers: ChunkMap<u64, usize>,
    /// By read: its key, and the fewest versions that any of its messages must see. An answer does not name its message.
    reads: ChunkMap<OpId, (u32, usize)>,
    /// Only a message can violate an invariant, so a wrong record waits for its node's next one.
    wrong_records: ChunkMap<NodeId, String>,
}

impl Invariant<Server> for VersionsVisible {
    fn note(&mut self, step: &Step<'_, Server>, input: &Input<'_, Server>) {
        match *input {
            Input::Durable(version) => {
                let versions = self.by_key.entry(version.key).or_default();
                if !self.operations.insert(version.operation) || versions.last().is_some_and(|last| last.stamp > version.stamp) {
                    let reason = format!("its version of {} repeats a write, or lowers the key's timestamp", version.value);
                    self.wrong_records.insert(step.node, reason);
                }
                versions.push(*version);
                self.numbers.insert(version.value, versions.len());
            }
            Input::Message(_, &Message::Read { stamp, key, latest, operation }) => {
                let restarts = step.options.uncertainty == Uncertainty::ReadRestart;
                let must_see = |version: &Version| version.stamp <= stamp || restarts && version.earliest <= latest;
                let count =
                    self.by_key.get(&key).and_then(|versions| versions.iter().rposition(must_see)).map_or(0, |index| index + 1);
                let (_, fewest) = self.reads.entry(operation).or_insert((key, count));
                *fewest = count.min(*fewest);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Server>, _: NodeId, message: &Message) -> Result<(), String> {
        self.wrong_records.remove(&step.node).map_or(Ok(()), Err)?;
        let Message::Found { value, operation } = *message else { return Ok(()) };
        let number = value.map_or(Some(0), |value| self.numbers.get(&value).copied());
        match (self.reads.get(&operation), number) {
            (Some(&(key, fewest)), Some(number)) if number < fewest => {
                let missed = self.by_key[&key][fewest - 1];
                Err(format!("the read must see the newer value {}, with the timestamp {:?}", missed.value, missed.stamp))
            }
            _ => Ok(()),
        }
    }
}
