//! The weight of each node. All nodes know these weights, which stay the same during a run.

use super::options::{Basis, Settings};
use quorate::prelude::*;
use quorate_engine::random::{Draw, mix};
use std::cmp::Reverse;

/// The weight of all nodes together, up to rounding.
pub(super) const TOTAL: u64 = 1_000_000_000_000_000;
/// Exceeds the sum of all rounding errors, so that exactly two thirds never count as more than two thirds.
const ROUNDING_MARGIN: u64 = 100_000;

#[derive(Clone, Default, Debug)]
pub(super) struct Weights {
    by_node: Vec<u64>,
    /// The least weight that passes a motion.
    pub(super) quorum: u64,
    /// Honest nodes with about half of the honest weight. An equivocating attacker tells them the second value.
    pub(super) second_half: ChunkSet<NodeId>,
}

impl Weights {
    pub(super) fn new(settings: &Settings, seed: u64) -> Weights {
        let by_node: Vec<u64> = shares(settings, settings.weigh_by, seed).into_iter().map(to_weight).collect();
        let second_half = second_half(&by_node[..settings.honest_count as usize]);
        Weights { by_node, quorum: more_than(settings.quorum), second_half }
    }

    pub(super) fn of(&self, node: NodeId) -> u64 {
        self.by_node[node.index()]
    }

    pub(super) fn sum(&self, is_included: impl Fn(NodeId) -> bool) -> u64 {
        (0..).zip(&self.by_node).filter(|(node, _)| is_included(NodeId(*node))).map(|(_, weight)| weight).sum()
    }

    /// The least weight that any two quorums share.
    pub(super) fn overlap(&self) -> u64 {
        2 * self.quorum - TOTAL
    }

    /// The most nodes among the first `count` that together weigh at most `limit`, even if they are the heaviest.
    pub(super) fn heaviest_within(&self, count: u32, limit: u64) -> u32 {
        let mut weights = self.by_node[..count as usize].to_vec();
        weights.compact_sort();
        let remainders = weights.into_iter().rev().scan(limit, |rest, weight| {
            *rest = rest.checked_sub(weight)?;
            Some(*rest)
        });
        remainders.count() as u32
    }
}

pub(super) fn more_than(share: f64) -> u64 {
    to_weight(share) + ROUNDING_MARGIN
}

fn to_weight(share: f64) -> u64 {
    (share * TOTAL as f64) as u64
}

/// Rounds to nine digits, which removes the rounding errors of the weights.
pub(super) fn to_share(weight: u64) -> f64 {
    libm::round(weight as f64 / TOTAL as f64 * 1e9) / 1e9
}

pub(super) fn format_percent(weight: u64) -> String {
    format!("{:.1} %", 100.0 * to_share(weight))
}

/// The share of each node, the attacker's identities included.
fn shares(settings: &Settings, basis: Basis, seed: u64) -> Vec<f64> {
    let Settings { holdings, attackers, honest_count, .. } = settings;
    let node_count = (honest_count + attackers) as usize;
    // `bonus` is relative to the sum of the honest amounts.
    let with_attacker = |honest: &[f64], share: f64, bonus: f64| {
        let mut amounts = normalize(honest);
        amounts.resize(node_count, (share / (1.0 - share) + bonus) / f64::from(*attackers));
        amounts
    };
    normalize(&match basis {
        Basis::Heads => vec![1.0; node_count],
        Basis::Stake => with_attacker(&holdings.stake, settings.attacker_stake, 0.0),
        Basis::Reputation => {
            let bonus = settings.newcomer_reputation * f64::from(attackers.saturating_sub(1)) / f64::from(*honest_count);
            with_attacker(&holdings.reputation, settings.attacker_reputation, bonus)
        }
        Basis::Work => solved_puzzles(&with_attacker(&holdings.work, settings.attacker_work, 0.0), settings.puzzles, seed),
        Basis::Mix => {
            let parts: Vec<Vec<f64>> = holdings.mix.iter().map(|part| shares(settings, *part, seed)).collect();
            (0..node_count).map(|node| parts.iter().map(|part| part[node]).sum()).collect()
        }
    })
}

fn normalize(amounts: &[f64]) -> Vec<f64> {
    let sum: f64 = amounts.iter().sum();
    amounts.iter().map(|amount| amount / sum).collect()
}

/// Draws the solver of each puzzle in proportion to `power`, and counts the puzzles of each node.
fn solved_puzzles(power: &[f64], puzzle_count: u32, seed: u64) -> Vec<f64> {
    let (mut prefix_sums, mut sum) = (Vec::new(), 0);
    for share in normalize(power) {
        sum += to_weight(share);
        prefix_sums.push(sum);
    }
    let mut solved = vec![0.0; power.len()];
    for puzzle in 0..puzzle_count {
        let point = Draw(mix(seed, puzzle.into())).below(sum);
        solved[prefix_sums.partition_point(|prefix| *prefix <= point)] += 1.0;
    }
    solved
}

/// Splits the nodes greedily: each joins the lighter half, the heaviest node first.
fn second_half(weights: &[u64]) -> ChunkSet<NodeId> {
    let mut nodes: Vec<NodeId> = (0..weights.len() as u32).map(NodeId).collect();
    nodes.compact_sort_by_key(|node| Reverse(weights[node.index()]));
    let mut sums = [0, 0];
    nodes.retain(|node| {
        let is_second = sums[1] < sums[0];
        sums[usize::from(is_second)] += weights[node.index()];
        is_second
    });
    nodes.into_iter().collect()
}
