//! Applies faults, chooses their targets at run time, and records what each fault changed.
//!
//! A fault starts at a fixed time or on a *trigger*, such as a kind of message being sent. A *dynamic target* is chosen during
//! the run: the node that fired the trigger, or the last node to announce a kind of fact, such as "elected".

use super::stream::{StatusChange, WorldEvent};
use super::triggers::is_recovery;
use super::{NodeStatus, TimelineEvent, World};
use crate::base::activations::EndedActivations;
use crate::base::chain::Chain;
use crate::base::id::{NodeId, NodeSet};
use crate::base::panics::Blame;
use crate::config::clock_draws::configured_drift;
use crate::config::fault::{Degradation, DynamicTarget, Fault, ScheduledFault, TargetSelector, UnsyncedTail};
use crate::devices::disk::Damage;
use crate::devices::network::DegradationStats;
use crate::measure::ledger::Observer;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::protocol::monitor::Monitor;
use crate::world::schedule::Schedule;
use std::collections::VecDeque;

/// What one application of a fault changed.
enum FaultEffect {
    Nodes(NodeSet),
    /// The number of partitions or degradations that ended.
    EndedCount(u64),
}

impl FaultEffect {
    /// The fault with only the nodes that it changed, or `None` if it changed nothing.
    fn narrow(&self, fault: &Fault) -> Option<Fault> {
        let FaultEffect::Nodes(changed) = self else {
            return (!matches!(self, FaultEffect::EndedCount(0))).then(|| fault.clone());
        };
        let mut fault = (!changed.is_empty()).then(|| fault.clone())?;
        fault.affected_nodes_mut().into_iter().for_each(|nodes| nodes.clone_from(changed));
        Some(fault)
    }
}

/// Faults with the same target number affect the same node, as a crash and its restart do. A recurring trigger may activate such
/// a pair again before the previous activation has ended. A fault's role determines which activation's target it uses.
enum ActivationRole {
    /// The trigger does not recur. The first fault chooses the node, and all the others reuse it.
    Single,
    /// The fault starts a new activation and chooses its target.
    Begins,
    /// The fault ends the oldest activation and uses that activation's target.
    Ends,
}

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(crate) fn handle_timeline_event(&mut self, event: TimelineEvent) {
        match event {
            TimelineEvent::Branch(index) => self.start_branch(index),
            TimelineEvent::FireTimer(step) => self.fire_named_timer(step),
            TimelineEvent::InvokeOperation(operation) => self.invoke(operation),
            TimelineEvent::HostRestart(node, incarnation) => self.restart_overflowed_host(node, incarnation),
            TimelineEvent::NetworkChange(index) => self.links.apply_change(self.now, &self.run.network.changes[index].change),
            TimelineEvent::Reroute => self.reroute(),
            TimelineEvent::Fault(index) => self.apply_fault_at(index, None),
            TimelineEvent::TriggeredFault(index, triggered_by) => self.apply_fault_at(index, Some(triggered_by)),
        }
    }

    /// Applies fault `index` of the setup and updates its record. `triggered_by` is the node that fired the trigger, if any.
    fn apply_fault_at(&mut self, index: usize, triggered_by: Option<NodeId>) {
        let Some((fault, target)) = self.resolve_fault(index, triggered_by) else { return };
        self.emit(WorldEvent::ApplyingFault(&fault));
        let position = self.fault_log.len();
        let effect = self.apply_fault(index, &fault);
        let (changed, ended) = (effect.narrow(&fault), self.activations_ended_by(index));
        self.emit(WorldEvent::FaultApplied { changed: changed.as_ref(), ended });
        self.fault_log.add_fault(self.now, position, changed, ended);
        if matches!(fault, Fault::Heal(_) | Fault::Mend(_)) || is_recovery(&fault) {
            self.convergence.record_heal(self.now);
        }
        let record = &mut self.fault_records[index];
        record.planned.fault = fault;
        record.times += 1;
        record.first.get_or_insert(self.now);
        record.instants.push((self.now, target));
        let changed_count = match effect {
            FaultEffect::Nodes(nodes) => {
                record.changed_nodes.add(&nodes);
                nodes.len()
            }
            FaultEffect::EndedCount(count) => count,
        };
        record.touched += changed_count;
        if let Some(DynamicTarget { selector: TargetSelector::LastToState(_), number, .. }) = self.run.faults[index].target
            && changed_count == 0
        {
            // The fault changed nothing. Clear its target, so that the fault that would undo it is skipped.
            match self.activation_role(index, number) {
                ActivationRole::Single => drop(self.dynamic_targets.insert(number, VecDeque::from([None]))),
                ActivationRole::Begins => {
                    self.dynamic_targets.get_mut(&number).and_then(VecDeque::back_mut).into_iter().for_each(|last| *last = None)
                }
                ActivationRole::Ends => {}
            }
        }
    }

    /// Returns the fault with its dynamic target filled in, and the chosen node (`None` if the target is fixed). Returns `None`
    /// if no node matches the dynamic target.
    fn resolve_fault(&mut self, index: usize, triggered_by: Option<NodeId>) -> Option<(Fault, Option<NodeId>)> {
        let ScheduledFault { target, fault, .. } = &self.run.faults[index];
        let Some(target) = target else { return Some((fault.clone(), None)) };
        let chosen = match target.selector {
            TargetSelector::TriggeringNode => triggered_by,
            TargetSelector::LastToState(fact) => {
                let kind = A::fact_kinds(&self.options).iter().position(|kind| kind.name == fact);
                let last_announcer = kind.and_then(|kind| self.last_announcers[kind]);
                let role = self.activation_role(index, target.number);
                let targets = self.dynamic_targets.entry(target.number).or_default();
                match role {
                    ActivationRole::Single if !targets.is_empty() => {}
                    ActivationRole::Single | ActivationRole::Begins => targets.push_back(last_announcer),
                    ActivationRole::Ends => {
                        let oldest = targets.pop_front()??;
                        return Some((fault.with_target(target, oldest, self.run.nodes), Some(oldest)));
                    }
                }
                *targets.back()?
            }
        }?;
        Some((fault.with_target(target, chosen, self.run.nodes), Some(chosen)))
    }

    /// The role of fault `index`, whose target is the last node to announce a fact.
    fn activation_role(&self, index: usize, target_number: u32) -> ActivationRole {
        let faults = &self.run.faults;
        let recurs = faults[index].trigger.as_ref().is_some_and(|trigger| trigger.occurrence.is_none());
        let has_same_target = |fault: &ScheduledFault| fault.target.as_ref().is_some_and(|target| target.number == target_number);
        if !recurs {
            ActivationRole::Single
        } else if faults[..index].iter().any(has_same_target) {
            ActivationRole::Ends
        } else {
            ActivationRole::Begins
        }
    }

    /// The activations that fault `index` ends: the oldest if the fault has a trigger, otherwise all.
    fn activations_ended_by(&self, index: usize) -> EndedActivations {
        if self.run.faults[index].trigger.is_some() { EndedActivations::Oldest } else { EndedActivations::All }
    }

    fn apply_fault(&mut self, index: usize, fault: &Fault) -> FaultEffect {
        match fault {
            Fault::Partition(_, partition) if !partition.has_two_sides() => FaultEffect::Nodes(NodeSet::default()),
            Fault::Partition(number, partition) => {
                if let Err(classes) = self.partitions.add(*number, partition.clone(), index) {
                    self.fail(RunError::PartitionClasses { at: self.now, classes });
                }
                self.plan_rerouting();
                FaultEffect::Nodes(NodeSet::from_ranges(partition.sets().into_iter().flat_map(NodeSet::ranges).copied()))
            }
            Fault::Heal(number) => {
                let ended = self.partitions.remove(*number, self.activations_ended_by(index));
                self.plan_rerouting();
                FaultEffect::EndedCount(u64::from(ended))
            }
            Fault::Crash(nodes, tail) => self.apply_to_each(nodes, |world, node| world.crash_with_tail(node, *tail, Some(index))),
            Fault::Restart(nodes) => self.apply_to_each(nodes, |world, node| !world.absent.contains(node) && world.restart(node)),
            Fault::Pause(nodes) => self.apply_to_each(nodes, |world, node| {
                let was_up = world.nodes[node.index()].status == NodeStatus::Up;
                if was_up {
                    world.set_status(node, StatusChange::Pause);
                    world.pause_host(node);
                }
                was_up
            }),
            Fault::Resume(nodes) => self.apply_to_each(nodes, |world, node| {
                let was_paused = world.nodes[node.index()].status == NodeStatus::Paused;
                if was_paused {
                    world.set_status(node, StatusChange::Resume);
                    world.resume_host(node);
                    world.process_deferred(node);
                }
                was_paused
            }),
            Fault::Leave(nodes) => {
                let members = nodes.without(&self.absent);
                self.absent.assign(nodes, true);
                self.apply_to_each(nodes, |world, node| {
                    world.crash_with_tail(node, UnsyncedTail::Lost, Some(index));
                    world.replace_disk(node, Some(index));
                    members.contains(node)
                })
            }
            Fault::Join(nodes) => {
                self.absent.assign(nodes, false);
                self.apply_to_each(nodes, |world, node| {
                    let was_down = world.nodes[node.index()].status == NodeStatus::Down;
                    if was_down {
                        world.replace_disk(node, Some(index));
                        world.restart(node);
                    }
                    was_down
                })
            }
            Fault::Slow(nodes, factor) => self.apply_to_each(nodes, |world, node| world.slow_host(node, *factor)),
            Fault::Degrade(_, Degradation { from, to, .. }) if from.is_empty() || to.is_empty() => {
                FaultEffect::Nodes(NodeSet::default())
            }
            Fault::Degrade(number, degradation) => {
                self.links.start_degradation(self.now, *number, degradation, index);
                self.update_message_inspection();
                FaultEffect::Nodes(degradation.from.union(&degradation.to))
            }
            Fault::Mend(number) => {
                let ended = self.links.end_degradations(*number, self.activations_ended_by(index));
                self.update_message_inspection();
                ended.iter().for_each(|stats| self.record_degradation(*stats));
                FaultEffect::EndedCount(ended.len() as u64)
            }
            Fault::SlowDisk(nodes, factor) => self.apply_to_each(nodes, |world, node| world.slow_disk(node, *factor)),
            Fault::FullDisk(nodes) => self.apply_to_each(nodes, |world, node| world.fill_disk(node)),
            Fault::RoomOnDisk(nodes) => self.apply_to_each(nodes, |world, node| world.free_disk(node)),
            Fault::Corrupt(nodes, bits) => self.apply_to_each(nodes, |world, node| world.corrupt_disk(node, *bits, index)),
            Fault::Wipe(nodes) => self.apply_to_each(nodes, |world, node| world.wipe_disk(node, Some(index))),
            Fault::Byzantine(nodes, behaviour) => {
                self.apply_to_each(nodes, |world, node| world.set_byzantine(node, behaviour, index))
            }
            Fault::Honest(nodes) => self.apply_to_each(nodes, |world, node| world.set_honest(node)),
            Fault::ClockJump(nodes, by_ns) => self.apply_to_each(nodes, |world, node| {
                world.jump_clock(node, *by_ns);
                true
            }),
            Fault::Drift(nodes, ppb) => self.apply_to_each(nodes, |world, node| {
                world.set_drift(node, *ppb);
                true
            }),
            Fault::UsualDrift(nodes) => self.apply_to_each(nodes, |world, node| {
                world.set_drift(node, configured_drift(&world.run.clocks, world.stream_keys.clock, node));
                true
            }),
        }
    }

    pub(crate) fn record_degradation(&mut self, stats: DegradationStats) {
        let record = &mut self.fault_records[stats.fault_index];
        record.messages_lost += stats.messages_lost;
        record.messages_changed += stats.messages_changed;
    }

    /// Calls `apply` for each node. Returns the nodes for which `apply` reported a change.
    fn apply_to_each(&mut self, nodes: &NodeSet, mut apply: impl FnMut(&mut Self, NodeId) -> bool) -> FaultEffect {
        FaultEffect::Nodes(nodes.iter().filter(|node| apply(self, *node)).collect())
    }

    fn set_status(&mut self, id: NodeId, change: StatusChange) {
        self.nodes[id.index()].status = match change {
            StatusChange::Crash => NodeStatus::Down,
            StatusChange::Pause => NodeStatus::Paused,
            StatusChange::Restart | StatusChange::Resume => NodeStatus::Up,
        };
        self.emit(WorldEvent::Status(id, change));
        self.update_leader_status(id);
        if matches!(change, StatusChange::Crash | StatusChange::Restart) {
            self.plan_rerouting();
        }
        self.record_feature(id, change.mark());
    }

    /// Crashes a node: it loses everything that was not forced to disk or has not left its queues. Returns whether it was running.
    pub(crate) fn crash(&mut self, id: NodeId) -> bool {
        self.crash_with_tail(id, UnsyncedTail::Lost, None)
    }

    /// Crashes a node. `tail` decides what remains of its unsynced records. The losses are attributed to `fault_index`, if given.
    /// Returns whether the node was running or had an automatic restart cancelled.
    pub(crate) fn crash_with_tail(&mut self, id: NodeId, tail: UnsyncedTail, fault_index: Option<usize>) -> bool {
        if self.nodes[id.index()].status == NodeStatus::Down {
            // A crash fault must keep the node down, so cancel its automatic restarts. Use `|` so that both calls run.
            return fault_index.is_some() && self.cancel_disk_restart(id) | self.cancel_overflow_restart(id);
        }
        self.set_status(id, StatusChange::Crash);
        // If a handler of this node is running, discard its remaining effects.
        if self.handling_node == id {
            self.effects.clear();
            self.multicast_recipients.clear();
            self.retries.end_scope();
        }
        let node = &mut self.nodes[id.index()];
        node.incarnation = node.incarnation.wrapping_add(1);
        if node.incarnation == 0 {
            self.observations.counters.carry_restarts(id);
        }
        node.timers = A::unarmed_timers(&self.options);
        // Replace the actor, so that no volatile state survives the crash.
        node.actor = A::new(id, self.run.nodes, &self.options);
        if self.monitor.sees_crashes() {
            let blame = Blame(id);
            self.monitor.crashed(id);
            blame.release();
        }
        self.signatures.crash(id, self.now);
        self.crash_disk(id, tail, fault_index);
        self.trace_state(id);
        self.drop_deferred(id);
        self.crash_host(id);
        self.drop_unsent(id, fault_index);
        self.crash_connections(id, fault_index);
        self.convergence.crash(self.now, id);
        self.reset_connections(id);
        true
    }

    /// Restarts a node with the records on its disk. Returns whether it was down.
    pub(crate) fn restart(&mut self, id: NodeId) -> bool {
        if self.nodes[id.index()].status != NodeStatus::Down {
            return false;
        }
        let blame = Blame(id);
        self.set_status(id, StatusChange::Restart);
        self.accept_connections(id);
        let (damage, is_new) = self.read_disk(id);
        let record_count = self.lend_records(id, |world, records| {
            let kept = world.withhold_freed(id, records);
            let withheld_count = world.disks.withheld_count(id);
            let (actor, mut ctx, _) = world.handler_parts(id);
            ctx.damage = damage.map(|damage| Damage { record: damage.record - withheld_count, ..damage });
            ctx.disk_is_new = is_new;
            actor.recover(&mut ctx, kept.as_deref().unwrap_or(records));
            records.len()
        });
        self.finish_handler(id, Chain::EMPTY);
        self.restart_twin(id, record_count, damage, is_new);
        blame.release();
        true
    }
}
