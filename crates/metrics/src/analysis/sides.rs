//! Computes availability per side of a partition. A node is on the majority side if it can exchange messages with more than half
//! of the members, itself included, and on the minority side otherwise. A node that is crashed, paused or not a member is down.
//! Links that lose everything count as a partition.

use quorate_engine::Time;
use quorate_engine::collections::ChunkMap;
use quorate_engine::connectivity::Connectivity;
use quorate_engine::fault::Fault;
use quorate_engine::id::{NodeId, NodeSet, OpId};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{OperationOutcome, Outcome};
use quorate_engine::time::Nanos;
use std::cell::OnceCell;

/// The availability of both sides, in each period and in total.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Sides {
    /// The periods in which nodes were partitioned or down, ordered by start time. Periods with identical sides are merged.
    pub periods: Vec<Period>,
    /// Requests to the majority side, over all periods.
    pub majority: Requests,
    /// Requests to other nodes.
    pub minority: Requests,
}

/// One or more periods in which the nodes were divided in the same way. `from` starts the first and `to` ends the last.
#[derive(Clone, PartialEq, Debug)]
pub struct Period {
    pub from: Time,
    pub to: Time,
    /// Number of separate periods that were merged into this entry.
    pub count: u64,
    /// Total length of the periods.
    pub total_length: Nanos,
    /// Each node is on exactly one side.
    pub sides: Vec<Side>,
}

/// A group of nodes that can all reach the same set of nodes.
#[derive(Clone, PartialEq, Debug)]
pub struct Side {
    pub nodes: NodeSet,
    pub reachability: Reachability,
    pub requests: Requests,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reachability {
    Majority,
    Minority,
    /// Crashed, paused, or not members.
    Down,
}

impl Reachability {
    pub fn name(self) -> &'static str {
        match self {
            Reachability::Majority => "majority",
            Reachability::Minority => "minority",
            Reachability::Down => "down",
        }
    }
}

/// Counts of the operations that clients sent to one side.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Requests {
    pub sent: u64,
    /// Operations that succeeded, except those that had to wait until their node was with the majority again.
    pub answered: u64,
}

impl Requests {
    fn add(&mut self, other: Requests) {
        self.sent += other.sent;
        self.answered += other.answered;
    }

    /// The share of operations that succeeded; `None` without operations.
    pub fn availability(&self) -> Option<f64> {
        (self.sent > 0).then(|| self.answered as f64 / self.sent as f64)
    }
}

/// Beyond this many periods, only periods with operations are recorded, because computing the sides is expensive.
const PERIODS_MAX: usize = 10_000;

impl Sides {
    /// Assigns each operation to the period in which it was requested, and to the side of the node that had it last in that period.
    pub fn of(nodes: u32, outcome: &Outcome) -> Sides {
        Sides::with_limit(nodes, outcome, PERIODS_MAX)
    }

    /// Beyond `periods_max` periods, records only those with operations.
    pub fn with_limit(nodes: u32, outcome: &Outcome, periods_max: usize) -> Sides {
        let mut collector = PeriodCollector::default();
        for_each_disruption(nodes, outcome, &mut |disruption| {
            if !disruption.requests.is_empty() || (disruption.from < disruption.to && collector.periods.len() < periods_max) {
                collector.add(disruption.from, disruption.to, disruption.sides());
            }
        });
        let mut sides = Sides { periods: collector.periods, ..Sides::default() };
        for side in sides.periods.iter().flat_map(|period| &period.sides) {
            let total = if side.reachability == Reachability::Majority { &mut sides.majority } else { &mut sides.minority };
            total.add(side.requests);
        }
        sides
    }

    /// Like [`Sides::of`], but without the periods, which take most of its time.
    pub fn totals(nodes: u32, outcome: &Outcome) -> Sides {
        let mut totals = Sides::default();
        for_each_disruption(nodes, outcome, &mut |disruption| {
            for side in if disruption.requests.is_empty() { Vec::new() } else { disruption.sides() } {
                let total = if side.reachability == Reachability::Majority { &mut totals.majority } else { &mut totals.minority };
                total.add(side.requests);
            }
        });
        totals
    }
}

/// An interval in which nodes are cut off or down.
struct Disruption<'a> {
    outcome: &'a Outcome,
    from: Time,
    to: Time,
    network: &'a Network,
    /// The changes of connectivity from the end of the interval on.
    later_changes: &'a [(Time, Fault)],
    /// The operations that were requested in the interval, with the times of their requests.
    requests: &'a [(Time, OpId)],
    /// See [`Disruption::usual_latency`].
    usual_latency: &'a OnceCell<Option<Nanos>>,
    all_changes: &'a [(Time, Fault)],
}

impl Disruption<'_> {
    fn sides(&self) -> Vec<Side> {
        let new_side = |(nodes, reachability)| Side { nodes, reachability, requests: Requests::default() };
        let mut sides: Vec<Side> = self.network.sides().into_iter().map(new_side).collect();
        let mut reunions: ChunkMap<NodeId, Option<Time>> = ChunkMap::new();
        for (invoked, id) in self.requests {
            let operation = &self.outcome.operations[id.index()];
            let later_target = self.outcome.former_targets(*id).iter().find(|target| target.until >= self.to);
            let node = later_target.map_or_else(|| self.outcome.responder(*id), |target| target.replica);
            let Some(side) = sides.iter_mut().find(|side| side.nodes.contains(node)) else { continue };
            let answered = operation.completed().filter(|_| operation.status == OperationStatus::Ok);
            // A response that was merely in flight at the reunion has not waited for it.
            let has_waited_for_reunion = |answered: &Time| {
                let may_have_waited = side.reachability != Reachability::Majority && *answered >= self.to;
                let reunion = may_have_waited.then(|| *reunions.entry(node).or_insert_with(|| self.reunion_of(node))).flatten();
                reunion.filter(|reunion| reunion <= answered).is_some_and(|reunion| {
                    reunion.since(*invoked) > self.usual_latency().map_or(answered.since(reunion), |usual| 2 * usual)
                })
            };
            let is_answered = answered.is_some() && answered.filter(has_waited_for_reunion).is_none();
            side.requests.add(Requests { sent: 1, answered: is_answered.into() });
        }
        sides
    }

    /// When the node is next on the majority side.
    fn reunion_of(&self, node: NodeId) -> Option<Time> {
        let mut network = self.network.clone();
        let is_with_majority = |(nodes, side): &(NodeSet, Reachability)| *side == Reachability::Majority && nodes.contains(node);
        self.later_changes.iter().find_map(|(at, fault)| {
            network.apply(fault);
            network.sides().iter().any(is_with_majority).then_some(*at)
        })
    }

    /// The median latency of the successes during which the connectivity did not change.
    fn usual_latency(&self) -> Option<Nanos> {
        *self.usual_latency.get_or_init(|| {
            let changes_until = |at: Time| self.all_changes.partition_point(|(changed, _)| *changed <= at);
            let latency = |operation: &OperationOutcome| {
                let (invoked, answered) = operation.invoked().zip(operation.completed())?;
                let is_undisturbed = operation.status == OperationStatus::Ok && changes_until(invoked) == changes_until(answered);
                is_undisturbed.then(|| answered.since(invoked))
            };
            let mut latencies: Vec<Nanos> = self.outcome.operations.iter().filter_map(latency).collect();
            let middle = latencies.len() / 2;
            (!latencies.is_empty()).then(|| *latencies.select_nth_unstable(middle).1)
        })
    }
}

fn for_each_disruption(nodes: u32, outcome: &Outcome, visit: &mut impl FnMut(&Disruption<'_>)) {
    let all_changes = outcome.faults().reachability_changes();
    if all_changes.is_empty() {
        return;
    }
    let sent = (0..).zip(&outcome.operations).filter_map(|(id, operation)| Some((operation.invoked()?, OpId(id))));
    let mut all_requests: Vec<(Time, OpId)> = sent.collect();
    all_requests.sort_unstable();
    let (mut remaining, usual_latency) = (all_requests.as_slice(), &OnceCell::new());
    let mut network = Network::new(nodes, outcome.faults().absent_at_start());
    // Nodes may be absent from the start, before the first change.
    let mut from = Time::ZERO;
    for index in 0..=all_changes.len() {
        let (change, later_changes) = (all_changes.get(index), &all_changes[index..]);
        let (to, until) = change.map_or((outcome.ended, Time::NEVER), |(at, _)| (*at, *at));
        let (requests, later) = remaining.split_at(remaining.partition_point(|(invoked, _)| *invoked < until));
        remaining = later;
        if network.is_disrupted() {
            let (network, all_changes) = (&network, &all_changes[..]);
            visit(&Disruption { outcome, from, to, network, later_changes, requests, usual_latency, all_changes });
        }
        change.into_iter().for_each(|(_, fault)| network.apply(fault));
        from = to;
    }
}

/// Replays the changes of a run into its [`Connectivity`].
#[derive(Clone)]
struct Network {
    nodes: u32,
    connectivity: Connectivity,
    /// [`Connectivity::classes`], which only a cut changes.
    classes: Vec<NodeSet>,
    crashed: NodeSet,
    paused: NodeSet,
    absent: NodeSet,
}

impl Network {
    fn new(nodes: u32, absent: &NodeSet) -> Network {
        let (connectivity, classes) = (Connectivity::new(nodes, 0), vec![NodeSet::range(0, nodes)]);
        let none = NodeSet::default;
        let mut network = Network { nodes, connectivity, classes, crashed: none(), paused: none(), absent: none() };
        network.apply(&Fault::Leave(absent.clone()));
        network
    }

    fn apply(&mut self, fault: &Fault) {
        let changed = match fault {
            Fault::Partition(..) | Fault::Heal(_) => {
                self.connectivity.replay_cut(fault.clone());
                self.classes = self.connectivity.classes();
                return;
            }
            Fault::Crash(set, _) | Fault::Restart(set) => {
                self.crashed.assign(set, matches!(fault, Fault::Crash(..)));
                self.paused.assign(set, false);
                set
            }
            Fault::Pause(set) | Fault::Resume(set) => {
                self.paused.assign(set, matches!(fault, Fault::Pause(_)));
                set
            }
            Fault::Leave(set) => {
                self.absent.assign(set, true);
                self.paused.assign(set, false);
                set
            }
            Fault::Join(set) => {
                self.absent.assign(set, false);
                self.crashed.assign(set, false);
                set
            }
            _ => unreachable!("{fault} changes no reachability"),
        };
        for node in changed.iter() {
            let is_down = [&self.crashed, &self.paused, &self.absent].iter().any(|set| set.contains(node));
            self.connectivity.set_running(node, !is_down);
        }
    }

    fn is_disrupted(&self) -> bool {
        self.connectivity.has_cut() || !(self.crashed.is_empty() && self.paused.is_empty() && self.absent.is_empty())
    }

    /// Groups the nodes into sides: the nodes of one side can reach the same set of nodes. Those that are down come last.
    fn sides(&self) -> Vec<(NodeSet, Reachability)> {
        let down = self.crashed.union(&self.paused).union(&self.absent);
        let member_count = u64::from(self.nodes) - self.absent.len();
        let side_of = |class: &NodeSet| {
            let running = class.without(&down);
            let reached = u64::from(self.connectivity.reached_by(running.iter().next()?));
            Some((running, if 2 * reached > member_count { Reachability::Majority } else { Reachability::Minority }))
        };
        let mut sides: Vec<(NodeSet, Reachability)> = self.classes.iter().filter_map(side_of).collect();
        sides.sort_by_key(|(set, _)| set.ranges().first().copied());
        sides.extend((!down.is_empty()).then_some((down, Reachability::Down)));
        sides
    }
}

/// Collects periods, and merges those with the same sides.
#[derive(Default)]
struct PeriodCollector {
    periods: Vec<Period>,
    /// Index of the period with these sides.
    index_by_sides: ChunkMap<SidesKey, usize>,
}

/// The sides of a period in a form that implements `Ord`, which `NodeSet` does not.
type SidesKey = Vec<(Vec<(u32, u32)>, Reachability)>;

impl PeriodCollector {
    /// Adds an interval in which the sides did not change. Equal sides share one [`Period`].
    fn add(&mut self, from: Time, to: Time, sides: Vec<Side>) {
        let key = sides.iter().map(|side| (side.nodes.ranges().to_vec(), side.reachability)).collect();
        let index = *self.index_by_sides.entry(key).or_insert_with(|| {
            let sides = sides.iter().map(|side| Side { requests: Requests::default(), ..side.clone() }).collect();
            self.periods.push(Period { from, to, count: 0, total_length: 0, sides });
            self.periods.len() - 1
        });
        let period = &mut self.periods[index];
        // If the sides change and change back at one instant, the period continues.
        period.count += u64::from(period.count == 0 || period.to < from);
        period.total_length += to.since(from);
        period.to = to;
        period.sides.iter_mut().zip(sides).for_each(|(total, side)| total.requests.add(side.requests));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::collections::ChunkSet;
    use quorate_engine::fault::Partition;

    const NODES: u32 = 7;

    /// Converts a bitmask to a set of nodes.
    fn node_set(bits: u32) -> NodeSet {
        NodeSet::from_ranges((0..NODES).filter(|node| bits >> node & 1 != 0).map(|node| (node, node + 1)))
    }

    /// Brute-force oracle for mutual reachability.
    fn reach_each_other(network: &Network, partitions: &[Partition], from: NodeId, to: NodeId) -> bool {
        let is_down = |node| [&network.crashed, &network.paused, &network.absent].iter().any(|set| set.contains(node));
        let can_send = |from: NodeId, to: NodeId| {
            partitions.iter().all(|partition| match partition {
                Partition::Groups(groups) => {
                    let grouped = |node| groups.iter().any(|group| group.contains(node));
                    !grouped(from) || !grouped(to) || groups.iter().any(|group| group.contains(from) && group.contains(to))
                }
                Partition::OneWay(senders, receivers) => !(senders.contains(from) && receivers.contains(to)),
            })
        };
        !is_down(from) && !is_down(to) && (from == to || (can_send(from, to) && can_send(to, from)))
    }

    #[test]
    fn sides_agree_with_the_definition() {
        let mut state = 7u32;
        let mut draw = || {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            state >> 20 & 0x7f
        };
        let mut seen_reachabilities = ChunkSet::new();
        for round in 0..4_000 {
            let mut network = Network::new(NODES, &node_set(draw() & draw() & draw()));
            let mut partitions = Vec::new();
            for number in 0..round % 3 {
                let partition = match draw() % 3 {
                    0 => Partition::OneWay(node_set(draw()), node_set(draw())),
                    1 => Partition::Groups(vec![node_set(draw()), node_set(draw())]),
                    _ => Partition::Groups(vec![node_set(draw() & draw()), node_set(draw() & draw()), node_set(draw())]),
                };
                network.apply(&Fault::Partition(number, partition.clone()));
                partitions.push(partition);
            }
            network.apply(&Fault::Crash(node_set(draw() & draw() & draw()), quorate_engine::fault::UnsyncedTail::Lost));
            network.apply(&Fault::Pause(node_set(draw() & draw() & draw())));
            let sides = network.sides();
            for node in (0..NODES).map(NodeId) {
                let sides_of_node: Vec<_> = sides.iter().filter(|(set, _)| set.contains(node)).collect();
                let [(_, reachability)] = sides_of_node[..] else { panic!("{node} is on {} sides", sides_of_node.len()) };
                let reached_count =
                    (0..NODES).filter(|other| reach_each_other(&network, &partitions, node, NodeId(*other))).count() as u64;
                let expected = match reached_count {
                    0 => Reachability::Down,
                    reached if 2 * reached > u64::from(NODES) - network.absent.len() => Reachability::Majority,
                    _ => Reachability::Minority,
                };
                assert_eq!(*reachability, expected, "{node} reaches {reached_count}, {partitions:?}");
                seen_reachabilities.insert(*reachability);
            }
        }
        assert_eq!(seen_reachabilities.len(), 3);
    }
}
