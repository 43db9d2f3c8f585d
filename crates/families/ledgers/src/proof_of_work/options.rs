//! The options and planted mistakes of proof of work. The defaults are Bitcoin's.

use crate::chain::report::{CHAIN_GROWTH, CHAIN_QUALITY, COMMON_PREFIX};
use crate::chain::seal::Work;
use crate::chain::{BEST_CHAIN, Block, ChainOptions};
use crate::common::{CONFIRMED_ANSWERS, last_node_as_attacker};
use quorate::options::Tables;
use quorate::prelude::*;

/// One adjustment changes the difficulty by at most this factor.
const ADJUSTMENT_MAX: f64 = 4.0;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// The mean time between blocks that the difficulty aims at.
    #[option(default = "600s")]
    pub(super) interval: Nanos,
    /// A transaction is confirmed when this many blocks of the chain hold or follow it.
    #[option(default = 6, range = 1..=100_000)]
    pub(super) confirmations: u32,
    #[option(group)]
    groups: Tables<MinerGroup>,
    /// Each node's share of the hash rate.
    #[option(computed)]
    pub(super) shares: Vec<f64>,
    /// The hash rate of all miners, as a multiple of the rate for which the first difficulty is right.
    #[option(default = 1.0, range = 0.001..=1000.0)]
    hash_rate: f64,
    /// The number of blocks between adjustments of the difficulty; 0 keeps it constant.
    #[option(default = 2_016, range = 0..=1_000_000)]
    pub(super) retarget_every: u32,
    #[option(group)]
    pub(super) chain: ChainOptions,
    /// The probability that an honest miner switches to a later block with equal work: the gamma of selfish mining.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub(super) tie_switch: f64,
    /// The strategy of the last node.
    #[option(default = Attack::None)]
    pub(super) attack: Attack,
    /// The attacker's share of the hash rate, if there is an attack. The other nodes divide the rest by their power.
    #[option(default = 0.1, range = 0.0..=0.99, when = is_not("attack", "none"))]
    attacker_share: f64,
    /// A double spender gives up when it is this many blocks behind.
    #[option(default = 20, range = 1..=100_000, when = is("attack", "double-spend"))]
    pub(super) give_up: u32,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) attacker: Option<NodeId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Attack {
    /// It mines honestly.
    None,
    /// It mines one secret block that spends a coin, pays with the same coin, and races the others; then it starts again.
    DoubleSpend,
    /// It withholds blocks and publishes them to displace honest ones (Eyal and Sirer).
    Selfish,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A miner prefers the chain with more blocks to the one with more work.
    #[variant(caught_by = BEST_CHAIN.name)]
    #[exempt(worlds = "needs an adjustment of the difficulty", search = "needs an adjustment of the difficulty")]
    CountsBlocks,
    /// A miner never leaves its branch, so a fork lasts for ever.
    #[variant(caught_by = COMMON_PREFIX.name)]
    #[exempt(worlds = "faults excuse a deep fork", search = "needs a long fork")]
    NeverReorganises,
    /// A miner ignores a block whose parent it lacks, so it mines alone after it has missed one.
    #[variant(caught_by = CHAIN_GROWTH.name)]
    #[exempt(worlds = "needs a longer run", search = "shows only at the end of a run")]
    DropsOrphans,
    /// A miner does not check the proof of work, so a liar gets any number of blocks for free.
    #[variant(caught_by = CHAIN_QUALITY.name)]
    #[exempt(worlds = "needs a liar", search = "needs a liar")]
    UncheckedWork,
    /// A node answers its client one confirmation too early.
    #[variant(caught_by = CONFIRMED_ANSWERS.name)]
    #[exempt(search = "shows only at the end of a run")]
    ConfirmsEarly,
    /// The transactions of an abandoned branch do not return to the pool, so their clients wait for ever.
    #[variant(caught_by = crate::chain::inclusion::NAME)]
    #[exempt(search = "needs a long fork")]
    DropsAbandoned,
}

#[derive(Clone, Debug, Options)]
#[options(table = "miner.NAME")]
struct MinerGroup {
    /// The number of miners with this power. The tables take nodes in order, from node 0. Any further node has the power 1.
    #[option(default = 1, range = 0..=1_000_000)]
    count: u32,
    /// The relative hash rate of each of these miners. A node with 0 only relays.
    #[option(default = 1.0, range = 0.0..=1000000000.0, when = above("count", 0))]
    power: f64,
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let (shares, node_count) = (&mut self.shares, job.setup.nodes as usize);
        for (name, group) in &self.groups.0 {
            shares.extend((0..group.count).map(|_| group.power));
            if shares.len() > node_count {
                let message = format!("there are more miners than nodes; write at least nodes = {}", shares.len());
                return Err(OptionError::at(&format!("miner.{name}"), message));
            }
        }
        shares.resize(node_count, 1.0);
        let mut honest_share = 1.0;
        if self.attack != Attack::None {
            self.attacker = Some(last_node_as_attacker(job)?);
            shares.pop();
            honest_share -= self.attacker_share;
        }
        let total: f64 = shares.iter().sum();
        if total == 0.0 {
            let message = "no honest node could mine; give one a power above 0".to_string();
            return Err(OptionError::at("miner", message));
        }
        shares.iter_mut().for_each(|share| *share *= honest_share / total);
        shares.extend(self.attacker.map(|_| self.attacker_share));
        Ok(())
    }

    /// The mean time in ns that this share of the hash rate needs for a block.
    pub(super) fn mining_time(&self, share: f64, difficulty: u64) -> f64 {
        self.interval as f64 * difficulty as f64 / (Work::GENESIS.difficulty as f64 * share * self.hash_rate)
    }

    pub(super) fn difficulty_after(&self, parent: &Block) -> u64 {
        let Work { difficulty, timestamp, .. } = parent.work();
        if parent.height() == 0 || parent.height().checked_rem(self.retarget_every) != Some(0) {
            return difficulty;
        }
        let elapsed = timestamp - parent.ancestor(parent.height() - self.retarget_every).work().timestamp;
        let factor = self.interval as f64 * f64::from(self.retarget_every) / elapsed.max(1) as f64;
        ((difficulty as f64 * factor.clamp(1.0 / ADJUSTMENT_MAX, ADJUSTMENT_MAX)) as u64).max(1)
    }
}
