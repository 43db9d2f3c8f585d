//! The checks and metrics of a chain. Common prefix, chain growth and chain quality are the properties of the "Bitcoin backbone".

use super::monitor::GROWTH_DIVISOR;
use super::{Block, ChainMonitor, ChainOptions};
use crate::common::{BlockFate, CONFIRMATION_TIME, Conditions, confirmation_time};
use quorate::judge::FALSE_ALARM_RATE;
use quorate::liveness::UNANSWERED_OPERATIONS;
use quorate::measurements::measured::add_notes;
use quorate::measurements::{mean, ratio};
use quorate::prelude::*;
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::outcome::Outcome;

pub(crate) const COMMON_PREFIX: CheckInfo =
    CheckInfo::new("common-prefix", "all blocks that honest nodes ever confirm or finalise lie on one chain");
pub(crate) const CHAIN_GROWTH: CheckInfo = CheckInfo::new(
    "chain-growth",
    "after the last fault, each honest chain gains a quarter of check-window blocks in the time that honest nodes need for all of them; chance accuses fewer than one in a million correct runs",
);
pub(crate) const CHAIN_QUALITY: CheckInfo =
    CheckInfo::new("chain-quality", "any check-window consecutive blocks that an honest node accepts include an honest one");
pub(crate) const VALID_CHAIN: CheckInfo =
    CheckInfo::new("valid-chain", "honest nodes accept only blocks with a valid proof, and no chain spends a coin twice");

/// The chains at the end of a run.
pub(crate) struct Chains<'a> {
    pub(crate) options: &'a ChainOptions,
    pub(crate) monitor: &'a ChainMonitor,
    pub(crate) conditions: &'a Conditions,
    /// The live honest nodes with their tips.
    pub(crate) tips: Vec<(NodeId, &'a Block)>,
}

impl<'a> Chains<'a> {
    /// The best tip or, if all honest nodes are down, the best block that one had.
    pub(crate) fn best(&self) -> Block {
        let live = self.tips.iter().map(|(_, tip)| *tip).max_by_key(|tip| tip.rank);
        let accepted = || self.accepted().map(|(_, block)| block).max_by_key(|block| block.rank);
        live.or_else(accepted).map_or_else(Block::genesis, Block::clone)
    }

    /// The blocks that honest nodes stored, by height, each with the first such node.
    pub(crate) fn accepted(&self) -> impl Iterator<Item = (NodeId, &'a Block)> + use<'a> {
        self.monitor.blocks.values().filter_map(|observed| Some((observed.accepted_by?, &observed.block)))
    }

    pub(crate) fn fates(&self) -> Vec<BlockFate<'a>> {
        let mut kept: Vec<_> = self.best().chain().map(|block| block.id).collect();
        let fates = self.monitor.blocks.iter().map(|(id, observed)| BlockFate {
            id: *id,
            parents: [observed.block.parent().id; 2],
            producer: observed.block.producer,
            transactions: &observed.block.transactions,
            created: observed.created,
            confirmed: observed.confirmed,
            is_kept: kept.pop_if(|lowest| lowest == id).is_some(),
        });
        fates.collect()
    }

    fn is_honest(&self, block: &Block) -> bool {
        !self.conditions.dishonest.contains(block.producer)
    }

    /// `honest_interval_ns` is the mean time between two blocks of the live honest nodes, and `spread_ns` the time that a block
    /// needs to reach all of them.
    pub(crate) fn check_growth(&self, honest_interval_ns: f64, spread_ns: f64, excuse: Option<&str>) -> Finding {
        if !honest_interval_ns.is_finite() {
            return Finding::not_judged("no live honest node can produce blocks");
        }
        let (conditions, window) = (self.conditions, self.options.check_window);
        let (limit, step) = (self.longest_period(honest_interval_ns, spread_ns), window / GROWTH_DIVISOR);
        let flaw = self.tips.iter().find_map(|(node, _)| {
            let milestones = self.monitor.nodes.get(node.index())?.milestones.iter().filter(|at| **at > conditions.calm_since);
            let mut periods =
                [&conditions.calm_since].into_iter().chain(milestones.clone()).zip(milestones.chain([&conditions.ended]));
            let (from, until) = periods.find(|(from, until)| until.since(**from) > limit)?;
            let evidence = format!("the chain of {node} gained fewer than {step} blocks between {from} and {until}");
            Some(Finding::stalled(evidence).on(*node).at(*from).at(*until))
        });
        let period_count = conditions.ended.since(conditions.calm_since) / limit.max(1);
        let finding = flaw.into_finding().with_cases(period_count as usize).unless(excuse);
        conditions.lacks_period(limit).unwrap_or_else(|| conditions.allow_for_loss(finding))
    }

    /// How long a chain may take to gain a quarter of the window: the time for the whole window, or else the time that chance and
    /// delays can explain.
    fn longest_period(&self, honest_interval_ns: f64, spread_ns: f64) -> Nanos {
        let window = self.options.check_window;
        let step = f64::from(window / GROWTH_DIVISOR);
        // Chernoff's bound on a Poisson count, over all the periods that the check tries.
        let tries = (self.monitor.blocks.len() + self.tips.len()) as f64;
        let mut expected = step + 1.0;
        while tries * libm::exp(step - expected + step * libm::log(expected / step)) >= FALSE_ALARM_RATE {
            expected += 1.0;
        }
        // Blocks that are found while another spreads may add no height.
        let explained = expected * honest_interval_ns + (step + 1.0) * spread_ns;
        explained.max(f64::from(window) * honest_interval_ns) as Nanos
    }

    pub(crate) fn check_quality(&self) -> Finding {
        let mut lengths = ChunkMap::new();
        let flaw = self.accepted().filter(|(_, block)| !self.is_honest(block)).find_map(|(node, block)| {
            let length = lengths.get(&block.parent().id).unwrap_or(&0) + 1;
            lengths.insert(block.id, length);
            (length >= self.options.check_window)
                .then(|| format!("{node} accepted {length} dishonest blocks in a row, up to {block:?}"))
        });
        flaw.into_finding().unless(self.conditions.excuse_for_chance())
    }

    /// `find_defect` says what is wrong with the seal of a block.
    pub(crate) fn check_validity(&self, find_defect: &dyn Fn(&Block) -> Option<String>) -> Finding {
        let mut spends = ChunkSet::new();
        let flaw = self.accepted().find_map(|(node, block)| {
            let second_spend = block.transactions.iter().find_map(|transaction| {
                let coin = transaction.coin();
                let mut earlier = spends.range((coin, Default::default())..=(coin, block.id));
                let is_spent = earlier.any(|(_, id)| block.extends(*id));
                spends.insert((coin, block.id));
                is_spent.then(|| format!("its chain has already spent the coin of {transaction:?}"))
            });
            Some(format!("{node} accepted {block:?}, although {}", second_spend.or_else(|| find_defect(block))?))
        });
        flaw.into_finding()
    }
}

#[metrics(pub(crate) CHAIN_METRICS)]
pub(crate) fn measure_chains(
    chains: &Chains<'_>,
    fates: &[BlockFate<'_>],
    outcome: &Outcome,
    unanswered_count: f64,
) -> MetricSet {
    let best = chains.best();
    let (height, accepted_count) = (u64::from(best.height()), chains.accepted().count() as u64);
    /// Share of the blocks that honest nodes accepted but the best chain lacks
    share!("chain.stale_rate", ratio(accepted_count.saturating_sub(height), accepted_count));
    shared!(CONFIRMATION_TIME, confirmation_time(fates, chains.conditions, outcome));
    /// Blocks in the best chain of a live honest node
    count!("chain.height", height);
    /// The most blocks that an honest node abandoned at once
    number!("chain.reorganisation_max", chains.monitor.reorganisation_max);
    /// Duration of the run per block of the best chain
    #[total]
    seconds!("chain.interval", (height > 0).then(|| outcome.end().seconds() / height as f64));
    let honest = chains.monitor.blocks.values().filter(|observed| chains.is_honest(&observed.block));
    let is_recipient = |node: &NodeId| outcome.faults().is_up(*node, Time::NEVER) && !chains.conditions.dishonest.contains(*node);
    let recipient_count = (0..outcome.faults().node_count()).map(NodeId).filter(is_recipient).count().saturating_sub(1);
    let receipts = Waits::of(outcome, honest.clone().map(|observed| (observed.created, observed.mean_receipt(recipient_count))));
    /// Mean time from an honest block until another honest node has it
    seconds!("chain.propagation_time", receipts.qualify(mean(honest.filter_map(|observed| observed.mean_delay_sec()))));
    /// Share of the best chain that the attacker and byzantine nodes produced
    share!("chain.attacker_share", ratio(best.chain().filter(|block| !chains.is_honest(block)).count() as u64, height));
    shared!(UNANSWERED_OPERATIONS, unanswered_count);
}

/// A chain grows with or without transactions, so these metrics depend on the duration.
pub(crate) fn note_empty_blocks(report: &mut Report) {
    for metric in ["cost.messages", "cost.bytes", "cost.syncs", "convergence.time", "convergence.rounds"] {
        add_notes(report, metric, Some(Note::of(NoteKind::StateMovesOn)));
    }
}
