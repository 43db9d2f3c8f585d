//! Judges the records and answers of replicas. A replica's memory is ahead of its disk, so the disk gives lower bounds.

use super::covers;
use crate::quorum_store::actor::Node;
use crate::quorum_store::message::{Message, Record, RoundId};
use crate::quorum_store::paxos::Ballot;
use crate::quorum_store::row::Row;
use crate::steps::{Floors, WrongRecords, require};
use quorate::invariants::{Input, NeverFalls, Step};
use quorate::prelude::*;

#[derive(Default)]
pub(in crate::quorum_store) struct NothingForgotten {
    /// By node and key.
    rows: ChunkMap<(NodeId, u32), Row>,
    purged: ChunkSet<(NodeId, u32)>,
    promised: NeverFalls<(NodeId, u32), Ballot>,
    accepted: NeverFalls<(NodeId, u32), Ballot>,
    /// By node, replica and key.
    hints: ChunkMap<(NodeId, NodeId, u32), Row>,
    receipts: ChunkSet<((NodeId, NodeId, u32), u64)>,
    /// By replica, coordinator and round.
    reads: Floors<(NodeId, NodeId, RoundId), Row>,
    wrong_records: WrongRecords,
}

fn replace<K: Ord>(rows: &mut ChunkMap<K, Row>, place: K, new: &Row, key: u32) -> Result<(), String> {
    let Some(old) = rows.insert(place, new.clone()) else { return Ok(()) };
    require(covers(new, &old), format_args!("it has replaced {old:?} by the older {new:?} for key {key}"))
}

impl NothingForgotten {
    fn add_record(&mut self, node: NodeId, record: &Record) -> Result<(), String> {
        match *record {
            Record::Row(key, ref row) => replace(&mut self.rows, (node, key), row, key),
            Record::Hint(replica, key, ref row) => replace(&mut self.hints, (node, replica, key), row, key),
            Record::Purged(key) => {
                self.purged.insert((node, key));
                let row = self.rows.remove(&(node, key)).unwrap_or_default();
                let has_value = row.versions.iter().any(|version| version.value.is_some());
                require(!has_value, format_args!("it has purged key {key}, which held {row:?}"))
            }
            Record::HintDelivered(replica, key) => {
                let place = (node, replica, key);
                let is_confirmed = |hint: Row| self.receipts.contains(&(place, hint.wire_digest()));
                let holds = self.hints.remove(&place).is_none_or(is_confirmed);
                require(holds, format_args!("it has dropped a hint for key {key} that {replica} has not acknowledged"))
            }
            Record::HintExpired(replica, key) => {
                self.hints.remove(&(node, replica, key));
                Ok(())
            }
            Record::Promised(..) | Record::Accepted(..) => Ok(()),
        }
    }
}

impl Invariant<Node> for NothingForgotten {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let node = step.node;
        match *input {
            Input::Durable(record) => {
                let result = self.add_record(node, record);
                self.wrong_records.note(node, result);
            }
            Input::Message(from, &Message::Read { key, round }) => {
                self.reads.open((node, from, round), self.rows.get(&(node, key)).cloned().unwrap_or_default());
            }
            Input::Message(from, Message::HandoffAck { receipts }) => {
                self.receipts.extend(receipts.iter().map(|&(key, _, digest)| ((node, from, key), digest)));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let node = step.node;
        self.wrong_records.check(node)?;
        match *message {
            Message::Data { ref value, key, round } => {
                let floor = self.reads.close(&(node, to, round)).unwrap_or_default();
                let may_be_withheld = floor.removed_at().is_some() && step.options.compaction_delay > 0;
                let holds = covers(value, &floor) || may_be_withheld || self.purged.contains(&(node, key));
                require(holds, format_args!("it had the newer {floor:?} on disk when the read arrived"))
            }
            Message::Promise { key, ballot, ref accepted, .. } => {
                self.promised.check((node, key), ballot, step.at, "its ballot")?;
                let reported = accepted.as_ref().map(|proposal| &proposal.ballot);
                match self.accepted.highest(&(node, key)).filter(|highest| Some(*highest) > reported) {
                    Some(highest) => Err(format!("it has accepted the later proposal of ballot {highest:?}")),
                    None => Ok(()),
                }
            }
            Message::Accept { key, ballot, .. } => {
                self.accepted.raise((node, key), ballot, step.at);
                self.promised.check((node, key), ballot, step.at, "its ballot")
            }
            _ => Ok(()),
        }
    }
}
