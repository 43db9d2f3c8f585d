//! Watches a run: checks agreement and durable promises, and collects what each validator has really signed.

use super::checks::AGREEMENT;
use super::message::{Block, Message, Record, Vote};
use super::options::Settings;
use super::validator::Validator;
use quorate::prelude::*;
use quorate_byzantine::vote::Digest;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Event {
    /// A validator proposed a block.
    #[fact(not_stored)]
    #[story("proposed {block} in round {round} of height {height}")]
    Proposed { height: u32, round: u32, block: Digest },
    /// A validator saw a quorum of prevotes for a block, and locked on it.
    #[fact(not_stored)]
    #[story("locked on {block} in round {round}")]
    Locked { round: u32, block: Digest },
    /// A validator gave up a round, and entered a later one.
    #[fact(not_stored)]
    #[story("entered round {round} of height {height}")]
    NewRound { height: u32, round: u32 },
    /// A validator decided a block.
    #[story("decided {block} for height {height}")]
    Decided { height: u32, round: u32, block: Digest, content: Block },
    /// A validator restarted from a new or damaged disk.
    #[fact(monitor_only)]
    #[story("could read {readable_count} records of its disk")]
    DiskDamaged { readable_count: usize },
}

/// The first decision of an honest validator on a height.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Decision {
    pub(super) node: NodeId,
    pub(super) round: u32,
    pub(super) block: Block,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ChainMonitor {
    /// The statements that each validator has sent or forced to its disk.
    pub(super) signed: ChunkSet<(NodeId, Vote)>,
    pub(super) decisions: ChunkMap<u32, Decision>,
    /// The validators that have lied or lost durable records.
    pub(super) faulty: ChunkSet<NodeId>,
    durable_record_counts: ChunkMap<NodeId, usize>,
}

impl Monitor<Validator> for ChainMonitor {
    const PROPERTIES: &'static [&'static str] = &[AGREEMENT];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Settings, node: NodeId, event: &Event) -> Result<(), PropertyViolation> {
        match event {
            Event::Decided { height, round, block, content } if !self.faulty.contains(&node) => {
                let first = self.decisions.entry(*height).or_insert(Decision { node, round: *round, block: content.clone() });
                let first_block = Digest::of(&first.block);
                if first_block != *block {
                    let earlier = format!("{} decided {first_block:?} in round {}", first.node, first.round);
                    let evidence = format!("{node} decides {block:?} in round {round} of height {height}, but {earlier}");
                    return Err(PropertyViolation { property: AGREEMENT, evidence });
                }
            }
            // A torn write also damages the log, but loses no durable record.
            Event::DiskDamaged { readable_count } if self.durable_record_counts.get(&node) > Some(readable_count) => {
                self.faulty.insert(node);
            }
            _ => {}
        }
        Ok(())
    }

    fn durable(&mut self, node: NodeId, records: &[Record]) {
        *self.durable_record_counts.entry(node).or_default() += records.len();
        for record in records {
            if let Record::Signed(vote) = record {
                self.signed.insert((node, **vote));
            }
        }
    }

    fn message_sent(&mut self, _: Time, from: NodeId, _: NodeId, message: &Message) {
        self.signed.extend(message.own_vote().map(|vote| (from, **vote)));
    }

    fn byzantine(&mut self, node: NodeId) {
        self.faulty.insert(node);
    }
}

/// The statements on a validator's disk.
#[derive(Clone, Default)]
pub(super) struct OnDisk(ChunkSet<Vote>);

impl DurableState<Validator> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        if let Record::Signed(vote) = record {
            self.0.insert(**vote);
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        message.own_vote().map_or(Ok(()), |vote| require_durable(self.0.contains(&**vote), format_args!("{}", **vote)))
    }
}
