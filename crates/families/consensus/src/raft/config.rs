//! Cluster configurations (Raft paper, §6; Ongaro's thesis, chapter 4): voters, outgoing voters in joint consensus, and learners.

use quorate_derive::Wire;
use quorate_engine::workload::AdminCommand;
use quorate_engine::{NodeId, NodeSet};
use std::collections::BTreeSet;
use std::fmt;

/// A member's identity: a node and the generation of its disk. A node that loses its disk has forgotten its votes and its log, so
/// the node rejoins as a different server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct Server {
    pub node: NodeId,
    /// 0 for the node's first disk; greater for each replacement.
    pub generation: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct Configuration {
    pub voters: BTreeSet<Server>,
    /// The previous voters during joint consensus, when every decision needs a majority of both sets. Otherwise empty.
    pub outgoing: BTreeSet<Server>,
    /// Servers that receive the log and do not vote.
    pub learners: BTreeSet<Server>,
}

impl Configuration {
    /// Builds a configuration in which every server has generation 0.
    pub fn new(voters: impl IntoIterator<Item = NodeId>, learners: impl IntoIterator<Item = NodeId>) -> Configuration {
        let initial_server = |node| Server { node, generation: 0 };
        Configuration {
            voters: voters.into_iter().map(initial_server).collect(),
            outgoing: BTreeSet::new(),
            learners: learners.into_iter().map(initial_server).collect(),
        }
    }

    /// Whether a server votes. During joint consensus, the voters of both sets do.
    pub fn is_voter(&self, server: Server) -> bool {
        self.voters.contains(&server) || self.outgoing.contains(&server)
    }

    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// All servers that receive the log. During joint consensus, servers in both sets of voters appear twice.
    pub fn members(&self) -> impl Iterator<Item = Server> {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied()
    }

    /// Whether the servers for which `has_agreed` is true include a majority of every set of voters.
    pub fn is_quorum(&self, has_agreed: impl Fn(Server) -> bool) -> bool {
        let has_majority = |set: &BTreeSet<Server>| set.iter().filter(|server| has_agreed(**server)).count() > set.len() / 2;
        has_majority(&self.voters) && (!self.is_joint() || has_majority(&self.outgoing))
    }

    /// Whether every quorum of `self` is guaranteed to intersect every quorum of `other`. The test is sufficient but not
    /// necessary: it looks for one voter set in each configuration such that majorities of the two sets always intersect.
    pub fn overlaps(&self, other: &Configuration) -> bool {
        let majority_size = |set: &BTreeSet<Server>| set.len() / 2 + 1;
        let always_intersect =
            |a: &BTreeSet<Server>, b: &BTreeSet<Server>| majority_size(a) + majority_size(b) > a.union(b).count();
        self.voter_sets().any(|set| other.voter_sets().any(|other_set| always_intersect(set, other_set)))
    }

    /// Whether the change would leave the nodes of the voters and learners as they are. No node may appear twice among those.
    pub(super) fn fulfils(&self, change: &AdminCommand) -> bool {
        let count_in = |servers: &BTreeSet<Server>, nodes: &NodeSet| {
            servers.iter().filter(|server| nodes.contains(server.node)).count() as u64
        };
        match change {
            AdminCommand::AddMembers(nodes) => count_in(&self.voters, nodes) == nodes.len(),
            AdminCommand::AddLearners(nodes) => count_in(&self.learners, nodes) == nodes.len(),
            AdminCommand::RemoveMembers(nodes) => count_in(&self.voters, nodes) + count_in(&self.learners, nodes) == 0,
            AdminCommand::SetMembers(nodes) => self.voters.iter().map(|server| server.node).eq(nodes.iter()),
            AdminCommand::TransferLeadership(_) => true,
        }
    }

    /// The voter sets that each need a majority: two during joint consensus, otherwise one.
    fn voter_sets(&self) -> impl Iterator<Item = &BTreeSet<Server>> {
        [&self.voters, &self.outgoing].into_iter().filter(|set| !set.is_empty())
    }

    /// The nodes of each set of voters.
    pub(super) fn voting_nodes(&self) -> Vec<NodeSet> {
        self.voter_sets().map(|set| set.iter().map(|server| server.node).collect()).collect()
    }

    /// Returns the highest `v` such that a quorum of servers has `value_of(server) >= v`.
    pub fn reached_by_quorum(&self, value_of: impl Fn(Server) -> u64) -> u64 {
        let reached_by_voters = reached_by_majority(&self.voters, &value_of);
        if self.is_joint() { reached_by_voters.min(reached_by_majority(&self.outgoing, &value_of)) } else { reached_by_voters }
    }
}

/// Returns the highest value that a majority of `set` has reached. This function runs on every append response, so it avoids
/// allocating and sorting for up to five servers.
fn reached_by_majority(set: &BTreeSet<Server>, value_of: impl Fn(Server) -> u64) -> u64 {
    let majority_size = set.len() / 2 + 1;
    // The three highest values so far, in descending order. The loop below inserts each value at its place.
    let mut highest = [0; 3];
    if majority_size > highest.len() {
        let mut values: Vec<u64> = set.iter().map(|server| value_of(*server)).collect();
        return *values.select_nth_unstable(set.len() - majority_size).1;
    }
    for server in set {
        let mut value = value_of(*server);
        for kept in &mut highest {
            (*kept, value) = (value.max(*kept), value.min(*kept));
        }
    }
    highest[majority_size - 1]
}

impl fmt::Display for Server {
    /// The node, followed by `@generation` if its disk was replaced.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.generation {
            0 => self.node.fmt(f),
            generation => write!(f, "{}@{generation}", self.node),
        }
    }
}

/// A cluster's members as node ids, without generations.
pub(super) struct MemberNodes {
    pub(super) voters: BTreeSet<NodeId>,
    pub(super) learners: BTreeSet<NodeId>,
}

impl MemberNodes {
    pub(super) fn from_configuration(configuration: &Configuration) -> MemberNodes {
        let nodes = |servers: &BTreeSet<Server>| servers.iter().map(|server| server.node).collect();
        MemberNodes { voters: nodes(&configuration.voters), learners: nodes(&configuration.learners) }
    }

    pub(super) fn apply(&mut self, change: &AdminCommand) {
        match change {
            AdminCommand::AddMembers(nodes) => self.voters.extend(nodes.iter()),
            AdminCommand::AddLearners(nodes) => {
                self.voters.retain(|node| !nodes.contains(*node));
                self.learners.extend(nodes.iter());
            }
            AdminCommand::RemoveMembers(nodes) => {
                self.voters.retain(|node| !nodes.contains(*node));
                self.learners.retain(|node| !nodes.contains(*node));
            }
            AdminCommand::SetMembers(nodes) => self.voters = nodes.iter().collect(),
            AdminCommand::TransferLeadership(_) => {}
        }
        self.learners.retain(|node| !self.voters.contains(node));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::sample;

    fn servers_from_bits(bits: u32) -> BTreeSet<Server> {
        (0..5).filter(|bit| bits >> bit & 1 == 1).map(|bit| Server { node: NodeId(bit), generation: 0 }).collect()
    }

    fn configuration((voters, outgoing): (u32, u32)) -> Configuration {
        Configuration { voters: servers_from_bits(voters), outgoing: servers_from_bits(outgoing), learners: BTreeSet::new() }
    }

    #[test]
    fn quorums_of_overlapping_configurations_have_a_server_in_common() {
        let has_quorum =
            |configuration: &Configuration, members: u32| configuration.is_quorum(|server| members >> server.node.0 & 1 == 1);
        let bit_set_pairs: Vec<(u32, u32)> = (1..16).flat_map(|voters| [0, 7, 12].map(|outgoing| (voters, outgoing))).collect();
        for (first, second) in bit_set_pairs.iter().flat_map(|first| bit_set_pairs.iter().map(move |second| (*first, *second))) {
            let (first, second) = (configuration(first), configuration(second));
            let has_disjoint_quorums = (0..16).any(|members| has_quorum(&first, members) && has_quorum(&second, !members));
            let is_joint = first.is_joint() || second.is_joint();
            assert!(!(first.overlaps(&second) && has_disjoint_quorums), "{first:?} {second:?}");
            assert!(first.overlaps(&second) || has_disjoint_quorums || is_joint, "{first:?} {second:?}");
        }
    }

    #[test]
    fn a_fulfilled_change_has_no_effect() {
        let current = Configuration::new([0, 2].map(NodeId), [NodeId(1)]);
        let before = MemberNodes::from_configuration(&current);
        for make in [AdminCommand::AddMembers, AdminCommand::AddLearners, AdminCommand::RemoveMembers, AdminCommand::SetMembers] {
            for bits in 0..16 {
                let change = make(servers_from_bits(bits).iter().map(|server| server.node).collect());
                let mut after = MemberNodes::from_configuration(&current);
                after.apply(&change);
                assert_eq!(
                    current.fulfils(&change),
                    after.voters == before.voters && after.learners == before.learners,
                    "{change:?}"
                );
            }
        }
    }

    #[test]
    fn reached_by_quorum_returns_the_highest_value_that_a_quorum_has() {
        for configuration in (1..32).flat_map(|voters| (0..32).map(move |outgoing| configuration((voters, outgoing)))) {
            // Each base-3 digit of `code` is the value of one of the five servers.
            for assignment in sample(20, 0..243u32) {
                let value_of = |server: Server| u64::from(assignment / 3u32.pow(server.node.0) % 3);
                let is_reached = |value: u64| configuration.is_quorum(|server| value_of(server) >= value);
                let reached = configuration.reached_by_quorum(value_of);
                assert!(reached == 0 || is_reached(reached), "{configuration:?} {assignment}");
                assert!(!is_reached(reached + 1), "{configuration:?} {assignment}");
            }
        }
    }
}
