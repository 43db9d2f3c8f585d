//! The event log: everything that happens in a traced run, in order and without a limit. The tables of `docs/event-tables.md` are
//! made from it. It takes nothing from the ledger or from the tracker of convergence, so that the tables can check both.

use crate::base::chain::Chain;
use crate::base::collections::HashMap;
use crate::base::datum::{Datum, LazyDatum};
use crate::base::fact::{Fact, FactKind, Leadership};
use crate::base::id::{NodeId, NodeSet, OpId, UpdateId};
use crate::base::link::DropCause;
use crate::base::message::Message;
use crate::base::time::{Nanos, Time};
use crate::config::fault::{Fault, absent_at_start};
use crate::config::setup::Setup;
use crate::measure::retries::RetryCause;
use crate::protocol::actor::{Actor, UpdateGuarantee};
use crate::record::trace::{MessageHeader, MessageKey, TraceEventKind};
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Debug)]
pub struct EventLog {
    pub entries: Vec<(Time, LogEntry)>,
    pub fact_kinds: &'static [FactKind],
    pub round: Nanos,
    pub guarantee: UpdateGuarantee,
    pub stateless_nodes: NodeSet,
    pub absent_at_start: NodeSet,
    /// The index of the entry of each message in flight. Never iterated.
    in_flight: HashMap<MessageKey, usize>,
    /// The indices of the entries of each node's forced writes that have not completed. Never iterated.
    syncing: HashMap<NodeId, VecDeque<usize>>,
    /// Set if the next message is a retry.
    pub(crate) next_retry: Option<RetryCause>,
}

/// An entry names a message by the index of the entry that sent or copied it.
#[derive(Clone, PartialEq, Debug)]
pub enum LogEntry {
    Sent(Box<SentMessage>),
    /// The next message is a hop that its sender forwards for another node.
    Relaying,
    Copied {
        original: usize,
        arrival: Time,
    },
    Delivered(usize),
    Dropped(usize, DropCause),
    /// With the replica that the client has chosen.
    OperationStarted(OpId, NodeId),
    OperationEnded(OpId),
    Fact(Box<StatedFact>),
    /// The entries up to the matching [`LogEntry::FaultApplied`] are immediate effects of this fault.
    ApplyingFault(Box<Fault>),
    /// `changed` is the fault with only the nodes that it changed. `ends_all` tells which activations a repair ends.
    FaultApplied {
        changed: Option<Box<Fault>>,
        ends_all: bool,
    },
    /// A crash, restart, pause or resume.
    Status(NodeId, TraceEventKind),
    SyncRequested {
        node: NodeId,
        records: u32,
        ancestry: Ancestry,
    },
    /// A disk completes its writes in the order of their requests.
    SyncCompleted(NodeId),
    Accepted(NodeId, OpId, UpdateId),
    Holds {
        node: NodeId,
        origin: NodeId,
        first: u32,
        last: u32,
    },
    Superseded {
        node: NodeId,
        old: UpdateId,
        new: UpdateId,
    },
    Published(NodeId, u64),
    Withdrew(NodeId),
}

#[derive(Clone, PartialEq, Debug)]
pub struct SentMessage {
    pub from: NodeId,
    pub to: NodeId,
    /// `None` if the message crosses no link.
    pub bytes: Option<u64>,
    pub arrival: Result<Time, DropCause>,
    pub retry: Option<RetryCause>,
    pub body: MessageBody,
}

#[derive(Clone, PartialEq, Debug)]
pub enum MessageBody {
    Protocol { kind: usize, fields: LazyDatum, ancestry: Ancestry },
    Request(OpId),
    Response(OpId),
}

/// What has led to a message or a forced write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ancestry {
    /// The entry of the message or forced write whose handler has caused it; `None` after a timer or a start.
    pub parent: Option<usize>,
    pub depth: u16,
}

impl Ancestry {
    fn of(chain: Chain) -> Ancestry {
        Ancestry { parent: chain.parent(), depth: chain.depth() }
    }
}

impl MessageBody {
    pub(crate) fn of(message: &impl Message, chain: Chain) -> MessageBody {
        MessageBody::Protocol {
            kind: message.kind(),
            fields: LazyDatum::new(message.clone(), Datum::of),
            ancestry: Ancestry::of(chain),
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub struct StatedFact {
    pub node: NodeId,
    pub kind: Option<usize>,
    pub leadership: Option<Leadership>,
    pub fields: LazyDatum,
}

impl EventLog {
    /// `None` unless the run asks for a log.
    pub(crate) fn start<A: Actor>(run: &Setup, options: &A::Options) -> Option<EventLog> {
        run.settings.logs_events.then(|| EventLog {
            entries: Vec::new(),
            fact_kinds: A::fact_kinds(options),
            round: run.round,
            guarantee: A::update_guarantee(options),
            stateless_nodes: (0..run.nodes).map(NodeId).filter(|node| !A::keeps_state(options, *node, run.nodes)).collect(),
            absent_at_start: absent_at_start(&run.faults),
            in_flight: HashMap::default(),
            syncing: HashMap::default(),
            next_retry: None,
        })
    }

    #[cold]
    pub(crate) fn add(&mut self, at: Time, entry: LogEntry) {
        self.entries.push((at, entry));
    }

    #[cold]
    pub(crate) fn add_message(
        &mut self,
        at: Time,
        MessageHeader { message: key, from, to, .. }: MessageHeader,
        bytes: Option<u64>,
        arrival: Result<Time, DropCause>,
        body: MessageBody,
    ) {
        if arrival.is_ok() {
            self.in_flight.insert(key, self.entries.len());
        }
        let retry = self.next_retry.take();
        self.add(at, LogEntry::Sent(Box::new(SentMessage { from, to, bytes, arrival, retry, body })));
    }

    pub(crate) fn entry_of(&self, message: MessageKey) -> usize {
        self.in_flight[&message]
    }

    pub(crate) fn add_sync(&mut self, at: Time, node: NodeId, records: u32, chain: Chain) {
        self.syncing.entry(node).or_default().push_back(self.entries.len());
        self.add(at, LogEntry::SyncRequested { node, records, ancestry: Ancestry::of(chain) });
    }

    pub(crate) fn take_oldest_sync(&mut self, node: NodeId) -> usize {
        self.syncing.get_mut(&node).and_then(VecDeque::pop_front).expect("a completed write was requested")
    }

    pub(crate) fn add_status(&mut self, at: Time, node: NodeId, change: TraceEventKind) {
        if change == TraceEventKind::Crash {
            self.syncing.remove(&node);
        }
        self.add(at, LogEntry::Status(node, change));
    }

    pub(crate) fn add_copy(&mut self, at: Time, original: MessageKey, copy: MessageKey, arrival: Time) {
        let original = self.in_flight[&original];
        self.in_flight.insert(copy, self.entries.len());
        self.add(at, LogEntry::Copied { original, arrival });
    }

    /// Moves the scheduled arrival of a message in flight. [`Time::NEVER`] means that none is known.
    pub(crate) fn postpone(&mut self, key: MessageKey, until: Time) {
        match &mut self.entries[self.in_flight[&key]].1 {
            LogEntry::Sent(message) => message.arrival = Ok(until),
            LogEntry::Copied { arrival, .. } => *arrival = until,
            _ => unreachable!("{key:?} is in flight, but is no message"),
        }
    }

    /// Adds the loss of a message, or its delivery if there is no `cause`.
    pub(crate) fn end_message(&mut self, at: Time, key: MessageKey, cause: Option<DropCause>) {
        let Some(message) = self.in_flight.remove(&key) else { panic!("{key:?} ends at {at}, but is not in flight") };
        self.add(at, cause.map_or(LogEntry::Delivered(message), |cause| LogEntry::Dropped(message, cause)));
    }

    #[cold]
    pub(crate) fn add_fact<F: Fact>(&mut self, at: Time, node: NodeId, fact: &F) {
        let fields = LazyDatum::new(fact.clone(), F::logged_fields);
        self.add(at, LogEntry::Fact(Box::new(StatedFact { node, kind: fact.kind(), leadership: fact.leadership(), fields })));
    }
}
