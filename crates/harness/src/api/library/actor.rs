//! The actor that holds a node of a [`Library`].

use super::connections::{Connection, RESEND_INTERVAL};
use super::{Io, Library};
use crate::blocks::deadlines::TimerQueue;
use crate::declare::declaration::Declaration;
use crate::jobs::job::{ClientOperation, Job};
use crate::jobs::options::{Field, OptionError, Options, Values};
use crate::judging::objects::ObjectWithoutHistory;
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Actor, Context, Message, MessageKind, Nanos, NodeId, OpId, SingleTimer, Sink, UpdateId, Wire};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::rc::Rc;
use std::time::Duration;

const NOT_COPYABLE: &str = "the state of a library cannot be copied";
const DESCRIPTION_CHARS_MAX: usize = 60;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Packet {
    Datagram(Rc<[u8]>),
    Segment { generation: Nanos, number: u64, bytes: Rc<[u8]> },
    Ack { generation: Nanos, number: u64 },
}

impl std::fmt::Debug for Packet {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Packet::Datagram(bytes) => write!(formatter, "Packet {{ bytes: {} }}", bytes.len()),
            Packet::Segment { number, bytes, .. } => write!(formatter, "Segment {{ number: {number}, bytes: {} }}", bytes.len()),
            Packet::Ack { number, .. } => write!(formatter, "Ack {{ number: {number} }}"),
        }
    }
}

/// Only the library's bytes count, as for a datagram. The headers are those of `network.packets`.
impl Wire for Packet {
    fn encode(&self, sink: &mut impl Sink) {
        if let Packet::Datagram(bytes) | Packet::Segment { bytes, .. } = self {
            sink.bytes(bytes);
        }
    }
}

impl Message for Packet {
    const KINDS: &'static [MessageKind] =
        &[MessageKind::protocol("packet"), MessageKind::protocol("segment"), MessageKind::protocol("ack")];

    fn kind(&self) -> usize {
        match self {
            Packet::Datagram(_) => 0,
            Packet::Segment { .. } => 1,
            Packet::Ack { .. } => 2,
        }
    }
}

#[derive(Clone)]
pub(super) struct Settings(pub(super) Values);

impl Options for Settings {
    const FIELDS: &'static [Field] = &[];

    fn from_job(job: &Job<'_>) -> Result<Settings, OptionError> {
        Ok(Settings(job.options.clone()))
    }
}

/// A request is a key and a value.
pub(super) struct Updates;

impl ObjectWithoutHistory for Updates {
    type Request = (u32, u64);
    type Response = ();

    fn request(number: u64, operation: &ClientOperation) -> Result<(u32, u64), String> {
        match operation {
            ClientOperation::Update { key, .. } => Ok((*key, number + 1)),
            _ => Err("a library takes only updates; remove the other operations".to_string()),
        }
    }
}

/// The key of a timeout. The library's timers are numbered in the order in which they were set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    Timer(u64),
    Resend(NodeId),
}

/// The timers and connections of a node.
pub(super) struct Runtime<L: Library> {
    queue: TimerQueue<Due, SingleTimer>,
    timers: ChunkMap<u64, L::Timer>,
    timer_count: u64,
    connections: BTreeMap<NodeId, Connection>,
}

impl<L: Library> Runtime<L> {
    pub(super) fn set_timer(&mut self, ctx: &mut Context<'_, Adapter<L>>, timer: L::Timer, delay: Duration) {
        self.timer_count += 1;
        self.timers.insert(self.timer_count, timer);
        self.queue.set(ctx, Due::Timer(self.timer_count), nanos(delay));
    }

    /// Acts on the connection to `peer`, and keeps its timer running while it waits for an acknowledgement.
    pub(super) fn with_connection<R>(
        &mut self,
        ctx: &mut Context<'_, Adapter<L>>,
        peer: NodeId,
        action: impl FnOnce(&mut Connection, &mut Context<'_, Adapter<L>>) -> R,
    ) -> R {
        let connection = self.connections.entry(peer).or_insert_with(|| Connection::new(peer, ctx.true_time().0));
        let result = action(connection, ctx);
        if !connection.is_waiting() {
            self.queue.cancel(ctx, Due::Resend(peer));
        } else if !self.queue.contains(Due::Resend(peer)) {
            self.queue.set(ctx, Due::Resend(peer), RESEND_INTERVAL);
        }
        result
    }
}

fn nanos(duration: Duration) -> Nanos {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

pub(super) struct Adapter<L: Library> {
    /// `None` until the node starts.
    node: Option<L>,
    runtime: Runtime<L>,
    digest: Option<u64>,
    /// The values that [`Library::held_updates`] has listed so far.
    held: ChunkSet<u64>,
}

impl<L: Library> Adapter<L> {
    fn state_text(&self) -> Option<String> {
        self.node.as_ref().map(|node| format!("{:?}", node.state()))
    }

    fn handle<R>(&mut self, ctx: &mut Context<'_, Self>, handler: impl FnOnce(&mut L, &mut Io<'_, '_, L>) -> R) -> R {
        let node = self.node.as_mut().expect("a node starts before it gets any event");
        let result = handler(node, &mut Io { ctx, runtime: &mut self.runtime });
        self.publish(ctx);
        result
    }

    fn publish(&mut self, ctx: &mut Context<'_, Self>) {
        let digest = self.replica_digest();
        if digest != self.digest {
            self.digest = digest;
            digest.into_iter().for_each(|digest| ctx.report_digest(digest));
            let values = self.node.iter().flat_map(L::held_updates).filter(|value| self.held.insert(*value));
            let numbers = values.filter_map(|value| u32::try_from(value.checked_sub(1)?).ok());
            numbers.for_each(|number| ctx.report_sighting(OpId(number), None));
        }
    }
}

/// `UNEXPLORABLE` keeps every driver from copying and comparing nodes that have started.
impl<L: Library> Clone for Adapter<L> {
    fn clone(&self) -> Self {
        assert!(self.node.is_none(), "{NOT_COPYABLE}");
        Self::unstarted()
    }
}

impl<L: Library> PartialEq for Adapter<L> {
    fn eq(&self, other: &Self) -> bool {
        (self.digest, self.runtime.timer_count) == (other.digest, other.runtime.timer_count)
    }
}

impl<L: Library> Eq for Adapter<L> {}

impl<L: Library> Hash for Adapter<L> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.digest, self.runtime.timer_count).hash(hasher);
    }
}

impl<L: Library> Adapter<L> {
    fn unstarted() -> Self {
        let queue = TimerQueue::new(SingleTimer);
        let runtime = Runtime { queue, timers: ChunkMap::new(), timer_count: 0, connections: BTreeMap::new() };
        Adapter { node: None, runtime, digest: None, held: ChunkSet::new() }
    }
}

impl<L: Library> Actor for Adapter<L> {
    type Options = Settings;
    type Message = Packet;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = ();
    type Request = (u32, u64);
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Settings) -> Self {
        Self::unstarted()
    }

    fn recover(&mut self, ctx: &mut Context<'_, Self>, _: &[()]) {
        self.node = Some(L::start(&mut Io { ctx, runtime: &mut self.runtime }));
        self.publish(ctx);
    }

    fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, packet: Packet) {
        let (generation, number, bytes) = match packet {
            Packet::Datagram(bytes) => return self.handle(ctx, |node, io| node.receive(io, from, &bytes)),
            Packet::Segment { generation, number, bytes } => (generation, number, Some(bytes)),
            Packet::Ack { generation, number } => (generation, number, None),
        };
        if self.runtime.with_connection(ctx, from, |connection, ctx| connection.receive(ctx, generation, number, bytes)) {
            self.handle(ctx, |node, io| node.connection_lost(io, from));
        }
        while let Some(bytes) = self.runtime.connections.get_mut(&from).and_then(Connection::read) {
            self.handle(ctx, |node, io| node.receive(io, from, &bytes));
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
        match self.runtime.queue.pop(ctx) {
            Due::Timer(number) => {
                let timer = self.runtime.timers.remove(&number).expect("each deadline has its timer");
                self.handle(ctx, |node, io| node.timer(io, timer));
            }
            Due::Resend(peer) => {
                let timeout = self.node.as_ref().map_or(0, |node| nanos(node.connection_timeout()));
                if self.runtime.with_connection(ctx, peer, |connection, ctx| connection.tick(ctx, timeout)) {
                    self.handle(ctx, |node, io| node.connection_lost(io, peer));
                }
            }
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, (key, value): (u32, u64)) {
        if !self.handle(ctx, |node, io| node.update(io, key, value)) {
            return ctx.refuse(operation);
        }
        ctx.report_accepted(operation, UpdateId { origin: ctx.node(), number: operation.0 });
        ctx.reply(operation, ());
    }

    fn replica_digest(&self) -> Option<u64> {
        self.state_text().map(|text| text.wire_digest())
    }

    /// A replica then holds an update if its state equals that of one that does.
    fn update_guarantee(_: &Settings) -> UpdateGuarantee {
        UpdateGuarantee::Nothing
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        let text = self.state_text()?;
        Some(match text.char_indices().nth(DESCRIPTION_CHARS_MAX) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        })
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl<L: Library> Declaration for Adapter<L> {
    type Actor = Self;
    type Object = Updates;

    const NAME: &'static str = L::NAME;
    const SUMMARY: &'static str = "a library behind an adapter";
    const CONVERGES: bool = true;
    const OPTIONS: &'static [Field] = L::OPTIONS;
    const UNTARGETED_EVENTS: &'static [&'static str] = &["segment", "ack"];
    const UNEXPLORABLE: Option<&'static str> = Some(NOT_COPYABLE);
}
