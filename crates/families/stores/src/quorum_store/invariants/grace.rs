//! Judges the ages at which tombstones and hints end. With exact clocks, a timestamp is the true time of its write.

use crate::quorum_store::actor::Node;
use crate::quorum_store::message::{Message, Record};
use crate::steps::{WrongRecords, require};
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

#[derive(Default)]
pub(in crate::quorum_store) struct GraceKept {
    /// By node and key, and for a hint by its replica.
    timestamps: ChunkMap<(NodeId, u32, Option<NodeId>), Option<i64>>,
    wrong_records: WrongRecords,
}

fn has_passed(period: Nanos, timestamp: Option<i64>, now: Time) -> bool {
    timestamp.is_some_and(|timestamp| now.0.cast_signed().saturating_sub(timestamp) >= period.cast_signed())
}

impl Invariant<Node> for GraceKept {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let (Input::Durable(record), options) = (input, step.options) else { return };
        let place = |replica| (step.node, record.key(), replica);
        let (what, replica, period) = match **record {
            Record::Row(_, ref row) => {
                self.timestamps.insert(place(None), row.timestamp());
                return;
            }
            Record::Hint(replica, _, ref row) => {
                self.timestamps.insert(place(Some(replica)), row.timestamp());
                return;
            }
            Record::Purged(_) => ("the tombstone", None, options.gc_grace + options.compaction_delay),
            Record::HintExpired(replica, _) => ("a hint", Some(replica), options.gc_grace),
            _ => return,
        };
        let is_due = self.timestamps.remove(&place(replica)).is_none_or(|timestamp| has_passed(period, timestamp, step.at));
        let result =
            require(is_due, format_args!("it has dropped {what} of key {} before the age of {}", record.key(), Time(period)));
        self.wrong_records.note(step.node, result);
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        self.wrong_records.check(step.node)?;
        let Message::Handoff { rows } = message else { return Ok(()) };
        rows.iter().try_for_each(|(key, row)| {
            let is_expired = has_passed(step.options.gc_grace, row.timestamp(), step.at);
            require(!is_expired, format_args!("the hint for key {key} is older than gc-grace"))
        })
    }
}
