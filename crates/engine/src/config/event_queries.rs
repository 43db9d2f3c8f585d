//! The queries about a run's events, as plain data.

use crate::base::id::{NodeId, NodeSet};
use crate::base::message::MessagePurpose;
use crate::base::time::Time;
use crate::config::fault::Fault;
use crate::config::workload::Access;
use std::ops::Range;

/// The queries that a run answers.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct EventQueries {
    pub queries: Vec<Query>,
    /// The kind of each planned operation. The engine knows only the kinds of those that it generates.
    pub planned_accesses: Vec<Access>,
    /// For each client, the replica beside which it is. Empty unless a query selects by it.
    pub client_homes: Vec<Option<NodeId>>,
    /// The names of the classes of links between replicas, likewise.
    pub link_classes: Vec<&'static str>,
    /// Whether the outcome gets [`Headlines`](crate::headlines::Headlines).
    pub measures_headlines: bool,
}

/// Each query yields [`EventValues`](crate::events::EventValues). Times are in ns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Query {
    /// For each event, its bytes. Only messages have any.
    Sizes(Selection),
    /// For each event that has a latency, that latency.
    Latencies(Selection),
    /// Like [`Query::Latencies`], but each selected event that never gets one is an unfinished wait.
    Waits(Selection),
    /// For each of `nodes`, the number of its events or their bytes.
    Totals { events: Selection, nodes: NodeSet, is_of_bytes: bool, is_by_receiver: bool },
    /// For each node, the bytes that it sent to other replicas. The ledger counts these anyway, so messages keep their fast path.
    SentBytes,
    /// An event of `since` starts a stopwatch unless it is running, and the next of `events` stops it. Without `since`, only the
    /// start of the run starts it.
    First { events: Selection, since: Option<Selection> },
    /// For each event of `since`, or for the start of the run, the time to the last of `events` before the next event of `since`.
    Last { events: Selection, since: Option<Selection> },
    /// For each acknowledged update that began in `period`, the time until `share` (numerator, denominator) of the live `replicas`
    /// held it. It counts from that beginning, or from the invocation of the update's operation.
    Spread { replicas: Option<NodeSet>, share: (u64, u64), period: Range<Time>, is_since_request: bool },
    /// For each update that a [`Query::Spread`] would follow and each of `replicas`, the time until that replica first held it.
    Arrivals { replicas: Option<NodeSet>, period: Range<Time>, is_since_request: bool },
    /// For each instant with an event of `since`, the time until all live `replicas` held the updates acknowledged before it.
    CatchUp { replicas: Option<NodeSet>, since: Selection },
    /// The states before the events of this instant, or at the end of the run if that is earlier.
    States(Time),
}

impl Query {
    pub fn time_of_state(&self) -> Option<Time> {
        if let Query::States(at) = self { Some(*at) } else { None }
    }

    /// The period in which the updates that the query follows must begin.
    pub fn period_of_updates(&self) -> Option<&Range<Time>> {
        if let Query::Spread { period, .. } | Query::Arrivals { period, .. } = self { Some(period) } else { None }
    }

    pub fn selections(&self) -> impl Iterator<Item = &Selection> {
        let selections = match self {
            Query::Sizes(events) | Query::Latencies(events) | Query::CatchUp { since: events, .. } => [Some(events), None],
            Query::Waits(events) | Query::Totals { events, .. } => [Some(events), None],
            Query::First { events, since } | Query::Last { events, since } => [Some(events), since.as_ref()],
            Query::Spread { .. } | Query::Arrivals { .. } | Query::SentBytes | Query::States(_) => [None, None],
        };
        selections.into_iter().flatten()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventSource {
    Messages,
    ForcedWrites,
    Operations,
    Facts,
    Faults,
}

/// An operation and a forced write have one event when they start, and one when they end. All other events are `Started`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventStatus {
    Started,
    Ok,
    Refused,
    Unknown,
}

/// The events that meet all conditions. `None` is no condition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selection {
    pub source: EventSource,
    pub statuses: Vec<EventStatus>,
    pub kinds: Option<Vec<&'static str>>,
    pub roles: Option<Vec<MessagePurpose>>,
    pub period: Range<Time>,
    /// Either end of a message, or the node of another event.
    pub node: Option<NodeFilter>,
    pub from: Option<NodeFilter>,
    pub to: Option<NodeFilter>,
    /// The home of an operation's client.
    pub client: Option<NodeFilter>,
    /// The classes of a message's link.
    pub links: Option<Vec<&'static str>>,
}

impl Selection {
    /// The names of [`Access::Read`], [`Access::Write`] and [`Access::Administer`].
    pub const OPERATION_KINDS: [&str; 3] = ["read", "write", "administer"];

    /// Each event of the source, when it starts.
    pub fn all_of(source: EventSource) -> Selection {
        Selection {
            source,
            statuses: vec![EventStatus::Started],
            kinds: None,
            roles: None,
            period: Time::ZERO..Time::NEVER,
            node: None,
            from: None,
            to: None,
            client: None,
            links: None,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct NodeFilter {
    pub nodes: NodeSet,
    /// Also selects the node that leads just before the event.
    pub includes_leader: bool,
}

impl NodeFilter {
    pub(crate) fn selects(&self, node: Option<NodeId>, leader: Option<NodeId>) -> bool {
        node.is_some_and(|node| self.nodes.contains(node) || self.includes_leader && leader == Some(node))
    }
}

/// `None` if the change of a node's status is the event, because such changes also have other causes than faults.
pub(crate) fn fault_kind(fault: &Fault) -> Option<&'static str> {
    Some(match fault {
        Fault::Crash(..) | Fault::Restart(_) | Fault::Pause(_) | Fault::Resume(_) => return None,
        Fault::Slow(_, Fault::NORMAL_SPEED_PERMILLE) => "usual-speed",
        Fault::SlowDisk(_, Fault::NORMAL_SPEED_PERMILLE) => "usual-disk-speed",
        Fault::UsualDrift(_) => "usual-drift",
        fault => fault.name(),
    })
}
