//! The shrinking pass that removes nodes from a failing scenario. Removing a node decrements all higher node IDs.

use super::{Shrinker, remove_idle_clients};
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::workload::{AdminCommand, ClientOperation, LoadModel};
use quorate_harness::options::OptionValue;
use quorate_scenario::plan::{FaultAction, Plan};
use std::ops::Range;

/// A cluster with more nodes than this first loses them in blocks, of at least one part in this many.
const BLOCKS_MAX: u32 = 16;

/// A cluster that stays larger than this does not lose nodes one by one, because that would take a run for each.
const SINGLE_NODES_MAX: u32 = 64;

impl Shrinker<'_> {
    /// Tries to remove blocks of nodes and then each node, highest ID first. Returns whether any node was removed.
    pub(super) fn remove_nodes(&mut self, seed_count: u64) -> bool {
        // `remove_range` does not renumber regions, link settings or scripted messages. Other passes usually remove those first.
        let network = &self.plan.network;
        let refers_to_nodes = !self.plan.regions.is_empty() || !network.links.is_empty() || !network.changes.is_empty();
        let is_steered = self.plan.settings.initial.is_some() || !self.plan.settings.steps.is_empty();
        if refers_to_nodes || is_steered || network.matrix.is_some() || !self.plan.schedule.script.is_empty() {
            return false;
        }
        // Only a control can tell whether an integration test fails for lack of a node.
        if self.cause.cures.is_empty() && !self.plan.integration_tests().is_empty() {
            return false;
        }
        let mut has_changed = false;
        let mut block_size = self.plan.nodes / 2;
        while self.plan.nodes > BLOCKS_MAX && block_size > (self.plan.nodes / BLOCKS_MAX).max(1) {
            has_changed |= self.remove_blocks(seed_count, block_size);
            block_size = block_size.min(self.plan.nodes) / 2;
        }
        has_changed | (self.plan.nodes <= SINGLE_NODES_MAX && self.remove_blocks(seed_count, 1))
    }

    fn remove_blocks(&mut self, seed_count: u64, block_size: u32) -> bool {
        let mut has_changed = false;
        let mut end = self.plan.nodes;
        while end >= block_size && self.plan.nodes > block_size {
            has_changed |= self.try_change(seed_count, |plan| remove_range(plan, &(end - block_size..end)));
            end -= block_size;
        }
        has_changed
    }
}

pub(super) fn remove_range(plan: &mut Plan, removed: &Range<u32>) {
    let old_count = plan.nodes;
    let new_count = old_count - (removed.end - removed.start);
    plan.nodes = new_count;
    // Renumbers a set and returns whether any node remains in it.
    let renumber_set = |set: &mut NodeSet| {
        *set = set.iter().filter(|node| !removed.contains(&node.0)).map(|node| renumber(node, removed)).collect();
        !set.is_empty()
    };
    // Assume that an option equal to the node count, such as the number of members, should shrink along with it.
    let options: Vec<(&'static str, OptionValue)> = plan.options.iter().collect();
    for (name, value) in options {
        if value == OptionValue::Integer(u64::from(old_count)) && !plan.protocol.options_define_test {
            plan.options.set_value(name, OptionValue::Integer(u64::from(plan.nodes)));
        }
    }
    plan.hosts.retain_mut(|group| renumber_set(&mut group.nodes));
    let settings = &mut plan.settings;
    settings.first_leader = settings.first_leader.filter(|node| !removed.contains(&node.0)).map(|node| renumber(node, removed));
    settings.contacts.take_if(|contacts| !renumber_set(contacts));
    for (role, nodes) in std::mem::take(&mut settings.roles).iter() {
        let mut nodes = nodes.clone();
        if renumber_set(&mut nodes) {
            settings.roles = std::mem::take(&mut settings.roles).with(role, nodes);
        }
    }
    plan.disks.retain_mut(|group| renumber_set(&mut group.nodes));
    plan.clocks.retain_mut(|group| renumber_set(&mut group.nodes));
    plan.faults.retain_mut(|entry| {
        if let Some(target) = &mut entry.target {
            // `members` holds offsets from a node chosen at run time. With fewer nodes, the largest offsets are out of range.
            target.members.iter_mut().for_each(|set| *set = set.without(&NodeSet::range(new_count, old_count)));
        }
        let has_target = entry.target.is_some();
        if let Some(nodes) = entry.trigger.as_mut().and_then(|trigger| trigger.nodes.as_mut()) {
            renumber_set(nodes);
        }
        let FaultAction::Single(fault) = &mut entry.action else { return true };
        let sets = fault.sets_mut();
        let nonempty_sets = sets.into_iter().map(renumber_set).filter(|is_kept| *is_kept).count();
        match fault {
            _ if has_target => true,
            Fault::Partition(_, Partition::Groups(groups)) => {
                groups.retain(|group| !group.is_empty());
                // Overlapping groups may have become equal.
                groups.dedup();
                groups.len() > 1
            }
            Fault::Partition(..) | Fault::Degrade(..) => nonempty_sets > 1,
            _ => nonempty_sets > 0,
        }
    });
    plan.asks.retain_mut(|entry| renumber_command(&mut entry.ask, removed) && renumber_set(&mut entry.from));
    for entry in &mut plan.populations {
        if !renumber_set(&mut entry.population.homes) {
            entry.population.homes = NodeSet::one(NodeId(0));
        }
        if let LoadModel::Listed { operations } = &mut entry.population.load_model {
            operations.retain_mut(|listed| {
                listed.to = NodeId(renumber(listed.to, removed).0.min(new_count - 1));
                renumber_command(&mut listed.operation, removed)
            });
        }
    }
    remove_idle_clients(plan);
}

fn renumber(node: NodeId, removed: &Range<u32>) -> NodeId {
    NodeId(node.0 - (node.0.clamp(removed.start, removed.end) - removed.start))
}

/// Renumbers the nodes in an admin command. Returns false if the command referred only to removed nodes.
fn renumber_command(operation: &mut ClientOperation, removed: &Range<u32>) -> bool {
    match operation {
        ClientOperation::Administer(AdminCommand::TransferLeadership(node)) => {
            let is_kept = !removed.contains(&node.0);
            *node = renumber(*node, removed);
            is_kept
        }
        ClientOperation::Administer(
            AdminCommand::AddMembers(nodes)
            | AdminCommand::AddLearners(nodes)
            | AdminCommand::RemoveMembers(nodes)
            | AdminCommand::SetMembers(nodes),
        ) => {
            *nodes = nodes.iter().filter(|node| !removed.contains(&node.0)).map(|node| renumber(node, removed)).collect();
            !nodes.is_empty()
        }
        _ => true,
    }
}
