//! Checks the guarantees of broadcast protocols. [`DeliveryMonitor`] checks each delivery during the run, from the *facts*
//! (events) that processes report. [`quorate_check::order`] checks the whole history afterwards.
//!
//! | property (Hadzilacos and Toueg 1994, §3) | check |
//! |---|---|
//! | integrity: at most once, and only messages that were broadcast | `no-duplication`, `no-creation` |
//! | FIFO order, causal order, total order | `ordered` |
//! | any of these orders, if the scenario expects it | `fifo-order`, `causal-order`, `total-order` |
//! | validity, (uniform) agreement | `agreement`, which also repeats the other checks on the history |

use crate::MessageId;
use quorate::dense_map::DenseMap;
use quorate::orders::judge_orders;
use quorate::prelude::*;
use quorate_check::order::{Action, Event, Process, Property, Run, Scope};
use quorate_engine::deliveries::DeliveryEvent;

const NUMBERS_PER_ORIGIN: u64 = 10_000_000_000;

/// An actor that broadcasts and delivers messages. Implementing this trait lets [`DeliveryMonitor`] check the actor.
pub(crate) trait BroadcastActor: Actor {
    /// The guarantees that the protocol gives with these options. The default is uniform total order broadcast.
    fn guarantees(_options: &Self::Options) -> Guarantees {
        Guarantees { forbids_duplicates: true, order: Order::Total, agreement_scope: Some(Scope::All) }
    }

    /// Translates a fact into a broadcast or delivery. Returns `None` for a fact that is neither.
    fn to_broadcast_event(fact: &Self::Fact) -> Option<BroadcastEvent>;

    /// Whether `node` subscribes to `channel`, and so must deliver the channel's messages.
    fn delivers_channel(_options: &Self::Options, _node: NodeId, _node_count: u32, _channel: u32) -> bool {
        true
    }

    /// Whether the process has lost its disk and no longer takes part.
    fn has_withdrawn(&self) -> bool;
}

/// A broadcast or delivery, as the monitor sees it.
pub(crate) struct BroadcastEvent {
    pub(super) kind: EventKind,
    pub(super) id: MessageId,
    channel: u32,
    /// The 1-based position of a delivery within its channel, if the protocol assigns sequence numbers.
    sequence_number: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EventKind {
    Broadcast,
    Delivered,
    /// A delivery replayed from the log after a restart. A process reports all logged deliveries again, in order, because a
    /// crash may have come between logging a delivery and reporting it.
    Recovered,
}

impl BroadcastEvent {
    pub(super) fn broadcast(id: MessageId, channel: u32) -> BroadcastEvent {
        BroadcastEvent { kind: EventKind::Broadcast, id, channel, sequence_number: None }
    }

    pub(super) fn delivered(id: MessageId, channel: u32, sequence_number: Option<u64>) -> BroadcastEvent {
        BroadcastEvent { kind: EventKind::Delivered, id, channel, sequence_number }
    }

    pub(super) fn recovered(id: MessageId, channel: u32, sequence_number: Option<u64>) -> BroadcastEvent {
        BroadcastEvent { kind: EventKind::Recovered, id, channel, sequence_number }
    }
}

/// The guarantees of a broadcast protocol. In addition, no protocol may deliver a message that was never broadcast.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Guarantees {
    pub(crate) forbids_duplicates: bool,
    pub(crate) order: Order,
    /// If a process in this scope delivers a message, every correct process must deliver it too. `Scope::All` includes faulty
    /// processes (uniform agreement). `None` means that agreement is not guaranteed.
    pub(crate) agreement_scope: Option<Scope>,
}

/// The order of deliveries within a channel.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Order {
    Any,
    /// Each sender's messages are delivered in the order in which they were sent.
    Fifo,
    /// A message is delivered after everything that its sender had previously sent or delivered.
    Causal,
    /// All processes deliver in the same order, without gaps: any two delivery sequences are prefixes of one sequence.
    Total,
}

pub(crate) const NO_DUPLICATION: &str = "no-duplication";
pub(crate) const NO_CREATION: &str = "no-creation";
pub(crate) const ORDERED: &str = "ordered";
pub(crate) const AGREEMENT: &str = "agreement";

pub(crate) const NO_CREATION_CHECK: CheckInfo = CheckInfo::new(NO_CREATION, "only messages that were broadcast are delivered");
pub(crate) const NO_DUPLICATION_CHECK: CheckInfo =
    CheckInfo::new(NO_DUPLICATION, "no process delivers a message twice, not even after a crash");
pub(crate) const ORDERED_CHECK: CheckInfo =
    CheckInfo::new(ORDERED, "every delivery respects the promised order: FIFO, causal or total");
pub(crate) const AGREEMENT_CHECK: CheckInfo = CheckInfo::new(
    AGREEMENT,
    "by the end, every correct process has delivered its own messages and all that other correct processes delivered; also rechecks integrity and order on the full history",
);

/// The checks of an ordered broadcast. The monitor evaluates the first three, and [`add_to_report`] adds the last.
pub(crate) const CHECKS: [CheckInfo; 4] = [NO_CREATION_CHECK, NO_DUPLICATION_CHECK, ORDERED_CHECK, AGREEMENT_CHECK];

/// Records all broadcasts and deliveries, and checks each delivery as it happens.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct DeliveryMonitor {
    /// Maps each message to (channel, direct predecessors). Predecessors must be delivered first. In FIFO order, the predecessor
    /// is the sender's previous broadcast. Causal order adds the messages that the sender delivered between the two broadcasts.
    pub(super) broadcasts: DenseMap<MessageId, (u32, Vec<MessageId>)>,
    /// The direct predecessors of each process's next broadcast.
    next_predecessors: ChunkMap<NodeId, Vec<MessageId>>,
    delivered_ids_by_node: ChunkMap<NodeId, DenseMap<MessageId, ()>>,
    /// The total order of each channel. The first process to deliver at a position fixes the message at that position.
    order_by_channel: ChunkMap<u32, Vec<MessageId>>,
    /// Number of deliveries per (channel, process).
    delivery_counts: ChunkMap<(u32, NodeId), usize>,
}

impl DeliveryMonitor {
    /// Total number of deliveries across all processes.
    pub(crate) fn delivery_count(&self) -> usize {
        self.delivered_ids_by_node.values().map(DenseMap::len).sum()
    }

    fn has_delivered(&self, node: NodeId, id: MessageId) -> bool {
        self.delivered_ids_by_node.get(&node).is_some_and(|delivered| delivered.contains_key(&id))
    }

    fn record_broadcast(&mut self, order: Order, node: NodeId, id: MessageId, channel: u32) {
        // A restarted process may report a broadcast again; keep the first report.
        if self.broadcasts.contains_key(&id) {
            return;
        }
        let predecessors = match order {
            Order::Fifo | Order::Causal => std::mem::replace(self.next_predecessors.entry(node).or_default(), vec![id]),
            Order::Any | Order::Total => Vec::new(),
        };
        self.broadcasts.insert(id, (channel, predecessors));
    }

    /// Checks a delivery against the guarantees, and records it.
    fn check_and_record_delivery(
        &mut self,
        guarantees: Guarantees,
        node: NodeId,
        event: BroadcastEvent,
    ) -> Result<(), PropertyViolation> {
        let BroadcastEvent { id, channel, sequence_number, .. } = event;
        let violation = |property, evidence| Err(PropertyViolation { property, evidence });
        let Some((_, predecessors)) = self.broadcasts.get(&id) else {
            return violation(NO_CREATION, format!("{id} is delivered, but no process broadcast it"));
        };
        let delivered = self.delivered_ids_by_node.entry(node).or_default();
        if delivered.insert(id, ()).is_some() {
            let evidence = format!("{id} is delivered a second time");
            return if guarantees.forbids_duplicates { violation(NO_DUPLICATION, evidence) } else { Ok(()) };
        }
        let missing_predecessor = predecessors.iter().find(|predecessor| !delivered.contains_key(predecessor));
        match guarantees.order {
            Order::Any => {}
            Order::Fifo | Order::Causal => {
                if guarantees.order == Order::Causal {
                    self.next_predecessors.entry(node).or_default().push(id);
                }
                if let Some(predecessor) = missing_predecessor {
                    let sender = id.origin;
                    let verb = if predecessor.origin == sender { "broadcast" } else { "delivered" };
                    let evidence =
                        format!("{sender} had {verb} {predecessor} before it broadcast {id}, but {id} is delivered first");
                    return violation(ORDERED, evidence);
                }
            }
            Order::Total => {
                let channel_order = self.order_by_channel.entry(channel).or_default();
                let delivery_count = self.delivery_counts.entry((channel, node)).or_default();
                *delivery_count += 1;
                let position = *delivery_count;
                match channel_order.get(position - 1) {
                    None => channel_order.push(id),
                    Some(expected) if *expected == id => {}
                    Some(expected) => {
                        let evidence = format!("{id} is delivered at position {position}, where others delivered {expected}");
                        return violation(ORDERED, evidence);
                    }
                }
                if let Some(number) = sequence_number.filter(|number| *number != position as u64) {
                    let evidence = format!("{id} is delivered at position {position}, but has sequence number {number}");
                    return violation(ORDERED, evidence);
                }
            }
        }
        Ok(())
    }
}

impl AsRef<DeliveryMonitor> for DeliveryMonitor {
    fn as_ref(&self) -> &DeliveryMonitor {
        self
    }
}

impl<A: BroadcastActor> Monitor<A> for DeliveryMonitor {
    const PROPERTIES: &'static [&'static str] = &[NO_CREATION, NO_DUPLICATION, ORDERED];

    fn fact(&mut self, options: &A::Options, node: NodeId, fact: &A::Fact) -> Result<(), PropertyViolation> {
        let Some(event) = A::to_broadcast_event(fact) else { return Ok(()) };
        let guarantees = A::guarantees(options);
        match event.kind {
            EventKind::Broadcast => self.record_broadcast(guarantees.order, node, event.id, event.channel),
            EventKind::Recovered if self.has_delivered(node, event.id) => {} // reported before the crash
            EventKind::Delivered | EventKind::Recovered => self.check_and_record_delivery(guarantees, node, event)?,
        }
        Ok(())
    }
}

/// Adds the check of the whole history, and removes the checks of properties that the protocol does not guarantee.
pub(crate) fn add_to_report<A: BroadcastActor>(run: &RunView<'_, A>, report: &mut Report) {
    judge_orders(run.job, report, &|| deliveries_by_channel(run));
    let guarantees = A::guarantees(run.options);
    if !guarantees.forbids_duplicates {
        report.revise(NO_DUPLICATION, |finding| quorate::judge::without_promise(finding, "the protocol may deliver duplicates"));
    }
    if guarantees.order == Order::Any {
        report.checks.retain(|finding| finding.check != ORDERED);
    }
    let Some(scope) = guarantees.agreement_scope else { return };
    let mut properties = vec![Property::NoCreation, Property::Validity, Property::Agreement(scope)];
    properties.extend(guarantees.forbids_duplicates.then_some(Property::NoDuplication));
    match guarantees.order {
        Order::Any => {}
        Order::Fifo => properties.push(Property::Fifo(Scope::All)),
        Order::Causal => properties.push(Property::Causal(Scope::All)),
        Order::Total => properties.extend([Property::Prefix(Scope::All), Property::Numbers(Scope::All)]),
    }
    report.judge(AGREEMENT, check_history(run, &properties, |_, _| true));
}

fn deliveries_by_channel<A: BroadcastActor>(run: &RunView<'_, A>) -> Vec<Vec<DeliveryEvent>> {
    let mut channels: ChunkMap<u32, Vec<DeliveryEvent>> = ChunkMap::new();
    for (_, node, fact) in run.facts {
        let Some(BroadcastEvent { kind, id, channel, .. }) = A::to_broadcast_event(fact) else { continue };
        let event = if kind == EventKind::Broadcast { DeliveryEvent::Broadcast(id) } else { DeliveryEvent::Delivered(*node, id) };
        channels.entry(channel).or_default().push(event);
    }
    channels.into_iter().map(|(_, events)| events).collect()
}

/// Checks `properties` against each channel's history. Considers only the messages
/// for which `is_relevant(id, correct_nodes)` is true.
pub(crate) fn check_history<A: BroadcastActor>(
    run: &RunView<'_, A>,
    properties: &[Property],
    is_relevant: impl Fn(MessageId, &ChunkSet<u32>) -> bool,
) -> Finding {
    let node_count = run.replicas.len() as u32;
    let correct_nodes: ChunkSet<u32> = run.live().filter(|(_, process)| !process.has_withdrawn()).map(|(node, _)| node).collect();
    if correct_nodes.is_empty() {
        return Finding::not_judged("no process with an intact disk is up at the end");
    }
    let mut events_by_channel: ChunkMap<u32, Vec<Event>> = ChunkMap::new();
    let mut seen_deliveries: DenseMap<MessageId, ChunkSet<NodeId>> = DenseMap::default();
    for (_, node, fact) in run.facts {
        let Some(BroadcastEvent { kind, id, channel, sequence_number }) = A::to_broadcast_event(fact) else { continue };
        let action = match kind {
            EventKind::Broadcast => Action::Broadcast,
            EventKind::Delivered | EventKind::Recovered => {
                let is_new = seen_deliveries.get_or_insert_default(id).insert(*node);
                // Skip a replayed delivery that was already reported before the crash.
                if kind == EventKind::Recovered && !is_new {
                    continue;
                }
                Action::Deliver { number: sequence_number }
            }
        };
        if !is_relevant(id, &correct_nodes) {
            continue;
        }
        // The checker needs a single integer id. `id.number` is below 10^10, so the encoding is unique.
        let message = u64::from(id.origin.0) * NUMBERS_PER_ORIGIN + u64::from(id.number);
        events_by_channel.entry(channel).or_default().push(Event { process: node.0, message, action });
    }
    for (channel, events) in &events_by_channel {
        // A process that does not subscribe to the channel need not deliver anything, so mark it as faulty for the checker.
        let must_deliver =
            |node: u32| correct_nodes.contains(&node) && A::delivers_channel(run.options, NodeId(node), node_count, *channel);
        let processes: Vec<Process> =
            (0..node_count).map(|process| Process { process, correct: must_deliver(process) }).collect();
        let name = |message| format!("n{}#{}", message / NUMBERS_PER_ORIGIN, message % NUMBERS_PER_ORIGIN);
        let judge =
            |settled| quorate_check::order::judge_with_names(&Run { processes: &processes, events, settled }, properties, name);
        let mut finding = judge(true).into_finding();
        if finding.status != quorate::judge::Status::Held {
            // A run that has not settled lacks only the deliveries that may still come.
            finding.is_liveness = !matches!(judge(false), Verdict::Violation(_));
            return finding;
        }
    }
    Finding::default()
}
