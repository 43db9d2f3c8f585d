//! Judges finality and slashing by the votes that were sent, and by those in blocks.

use super::{Message, Options, Record, Validator};
use crate::chain::report::Chains;
use crate::chain::seal::{Link, Slashing};
use crate::chain::{BEST_CHAIN, Block, ChainMonitor, Fact};
use quorate::prelude::*;

pub(super) const ACCOUNTABLE_SAFETY: CheckInfo = CheckInfo::new(
    "accountable-safety",
    "votes of consecutive epochs back every final block, and if two final blocks conflict, votes convict a third of the stake",
);
pub(super) const HONEST_NOT_SLASHED: CheckInfo =
    CheckInfo::new("honest-not-slashed", "no honest validator sends conflicting votes, or is slashed in an accepted block");
pub(super) const FINALITY_ADVANCES: CheckInfo = CheckInfo::new(
    "finality-advances",
    "after the last fault, each honest validator ends with a final block of the last 16 epochs",
);

#[derive(Clone, Default)]
pub(super) struct VotesOnDisk(ChunkSet<Link>);

impl DurableState<Validator> for VotesOnDisk {
    fn add_record(&mut self, record: &Record) {
        if let Record::Vote(link) = record {
            self.0.insert(*link);
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let Message::Vote(vote) = message else { return Ok(()) };
        require_durable(self.0.contains(vote), format_args!("the vote of epoch {}", vote.target.epoch))
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct StakeMonitor {
    pub(super) chain: ChainMonitor,
    /// The votes that each validator has sent, or holds on its disk and may put into its own block.
    votes: ChunkSet<(NodeId, Link)>,
}

impl Monitor<Validator> for StakeMonitor {
    const PROPERTIES: &'static [&'static str] = &[BEST_CHAIN.name];
    const SEES_MESSAGES: bool = true;

    fn fact_at(&mut self, options: &Options, now: Time, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        self.chain.observe(&options.chain, now, node, fact)
    }

    fn durable(&mut self, node: NodeId, records: &[Record]) {
        self.votes
            .extend(records.iter().filter_map(|record| if let Record::Vote(link) = record { Some((node, *link)) } else { None }));
    }

    fn message_sent(&mut self, _: Time, from: NodeId, _: NodeId, message: &Message) {
        if let Message::Vote(vote) = message {
            self.votes.insert((from, **vote));
        }
    }

    fn byzantine(&mut self, node: NodeId) {
        self.chain.distrust(node);
    }
}

impl StakeMonitor {
    pub(super) fn find_defect(&self, options: &Options, dishonest: &NodeSet, block: &Block) -> Option<String> {
        let (proposal, slot, parent) = (block.proposal()?, block.slot(), block.parent());
        let slashed = parent.finality().slashed;
        if slot <= parent.slot() || options.leader(slot) != block.producer || slashed.contains(block.producer) {
            return Some(format!("{} may not propose it in slot {slot}", block.producer));
        }
        let votes = proposal.justification.as_ref()?;
        if votes.source != parent.finality().justified || !parent.extends(votes.target.block) {
            return Some("its votes are for another chain".to_string());
        }
        let has_voted = |voter: NodeId| dishonest.contains(voter) || self.votes.contains(&(voter, **votes));
        let voters = votes.signers().iter().copied().filter(|voter| has_voted(*voter) && !slashed.contains(*voter));
        let (stake, total) = (options.stakes.sum(voters), options.stakes.total);
        (3 * stake <= 2 * total).then(|| format!("only a stake of {stake} of {total} justifies epoch {}", votes.target.epoch))
    }

    pub(super) fn find_honest_offender(&self, chains: &Chains<'_>) -> Option<String> {
        let is_honest = |node: &NodeId| !chains.conditions.dishonest.contains(*node);
        // If any two votes of a validator conflict, two with neighbouring targets do.
        let mut neighbours = self.votes.iter().zip(self.votes.iter().skip(1)).filter(|(a, b)| a.0 == b.0 && is_honest(&a.0));
        if let Some(((node, first), (_, second))) = neighbours.find(|(a, b)| a.1.conflicts_with(&b.1)) {
            let describe = |link: &Link| {
                format!("from epoch {} to {:?} in epoch {}", link.source.epoch, link.target.block, link.target.epoch)
            };
            return Some(format!("{node} voted {}, and also {}", describe(first), describe(second)));
        }
        chains.accepted().find_map(|(node, block)| {
            let victim = block.finality().slashed.iter().find(is_honest)?;
            Some(format!("{node} accepted {block:?}, which slashes the honest {victim}"))
        })
    }
}

fn justifications<'a>(chains: &Chains<'a>) -> impl Iterator<Item = &'a Certificate<Link>> {
    chains.accepted().filter_map(|(_, block)| block.proposal()?.justification.as_ref())
}

/// The validators whose signatures in accepted blocks break a slashing condition. It takes no knowledge of who was byzantine.
pub(super) fn convict(chains: &Chains<'_>) -> NodeSet {
    let mut by_target: Vec<_> = justifications(chains).collect();
    by_target.compact_sort_by_key(|votes| ***votes);
    let conflicts = by_target.windows(2).filter(|pair| pair[0].conflicts_with(pair[1]));
    conflicts.flat_map(|pair| Vec::from_iter(Slashing(pair[0].clone(), pair[1].clone()).accused())).collect()
}

/// Looks for a block that a node finalised before any accepted block had the votes for that.
pub(super) fn find_unproven_finality(chains: &Chains<'_>) -> Option<String> {
    let blocks = &chains.monitor.blocks;
    let mut proven_at = ChunkMap::new();
    // Proofs lie above the blocks that they finalise, and pass from a block to its parent.
    for observed in blocks.values().rev() {
        let (block, proven) = (&observed.block, proven_at.remove(&observed.block.id).unwrap_or(Time::NEVER));
        if let Some(at) = observed.confirmed.filter(|at| *at < proven) {
            return Some(format!("{block:?} became final at {at}, without votes that link it to the next epoch"));
        }
        let link = block.proposal()?.justification.as_ref().filter(|link| link.source.epoch + 1 == link.target.epoch);
        for (id, at) in link.map(|link| (link.source.block, observed.created)).into_iter().chain([(block.parent().id, proven)]) {
            proven_at.entry(id).and_modify(|earliest: &mut Time| *earliest = at.min(*earliest)).or_insert(at);
        }
    }
    None
}
