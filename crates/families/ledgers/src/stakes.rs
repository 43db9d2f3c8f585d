//! The voting power of validators, and the rotation of proposers.

use quorate::options::Tables;
use quorate::options::conditions::{Condition, Scope, custom};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use std::cmp::Reverse;

#[derive(Clone, Debug, Options)]
#[options(table = "validator.NAME")]
pub(crate) struct ValidatorGroup {
    /// The number of validators with this stake. The tables take nodes in order, from node 0. Any further node has the stake 1.
    #[option(default = 1, range = 0..=1_000_000)]
    pub(crate) count: u32,
    /// The voting power of each of these validators.
    #[option(default = 1, range = 1..=1_000_000_000, when = above("count", 0))]
    stake: u64,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Stakes {
    by_node: Vec<u64>,
    pub(crate) total: u64,
}

impl Stakes {
    pub(crate) fn new(groups: &Tables<ValidatorGroup>, job: &Job<'_>) -> Result<Stakes, OptionError> {
        let (mut stakes, node_count) = (Vec::new(), job.setup.nodes as usize);
        for (name, group) in &groups.0 {
            stakes.extend((0..group.count).map(|_| group.stake));
            if stakes.len() > node_count {
                let message = format!("there are more validators than nodes; write at least nodes = {}", stakes.len());
                return Err(OptionError::at(&format!("validator.{name}"), message));
            }
        }
        stakes.resize(node_count, 1);
        Ok(Stakes { total: stakes.iter().sum(), by_node: stakes })
    }

    /// The owner of a unit of stake, which must be below the total.
    pub(crate) fn owner(&self, mut unit: u64) -> NodeId {
        let mut node = NodeId(0);
        while unit >= self.of(node) {
            unit -= self.of(node);
            node.0 += 1;
        }
        node
    }

    pub(crate) fn of(&self, node: NodeId) -> u64 {
        self.by_node[node.index()]
    }

    pub(crate) fn sum(&self, nodes: impl IntoIterator<Item = NodeId>) -> u64 {
        nodes.into_iter().map(|node| self.of(node)).sum()
    }

    /// Whether validators with this much stake include an honest one.
    pub(crate) fn exceeds_one_third(&self, stake: u64) -> bool {
        3 * stake > self.total
    }

    /// How many validators may lie, even if they are the richest.
    pub(crate) fn liars_max(&self) -> u32 {
        let mut sorted = self.by_node.clone();
        sorted.compact_sort();
        let mut sum = 0;
        let is_tolerated = |stake: &&u64| {
            sum += **stake;
            3 * sum < self.total
        };
        sorted.iter().rev().take_while(is_tolerated).count() as u32
    }
}

/// The assumption of both protocols with stakes.
pub(crate) fn few_liars() -> Condition {
    custom("byzantine nodes with less than a third of the stake", |scope: &Scope<'_>| {
        let mut liars = NodeSet::default();
        for planned in &scope.job.setup.faults {
            if let Fault::Byzantine(nodes, _) = &planned.fault {
                liars = liars.union(nodes);
            }
        }
        let stakes = Tables::from_job(scope.job).and_then(|groups| Stakes::new(&groups, scope.job));
        stakes.is_ok_and(|stakes| 3 * stakes.sum(liars.iter()) < stakes.total)
    })
}

/// CometBFT's weighted round robin. It advances once for each height; the rounds of a height advance a copy.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Rotation {
    priorities: Vec<i64>,
}

impl Rotation {
    pub(crate) fn new(node_count: u32) -> Rotation {
        Rotation { priorities: vec![0; node_count as usize] }
    }

    /// Adds each stake to its owner's priority, and charges the total to the first validator with the highest priority.
    pub(crate) fn advance(&mut self, stakes: &Stakes) -> NodeId {
        self.priorities.iter_mut().zip(&stakes.by_node).for_each(|(priority, stake)| *priority += *stake as i64);
        let chosen = (0..self.priorities.len()).min_by_key(|index| Reverse(self.priorities[*index])).expect("a run has a node");
        self.priorities[chosen] -= stakes.total as i64;
        NodeId(chosen as u32)
    }

    pub(crate) fn proposer(&self, stakes: &Stakes, round: u32) -> NodeId {
        let mut rotation = self.clone();
        for _ in 0..round {
            rotation.advance(stakes);
        }
        rotation.advance(stakes)
    }
}
