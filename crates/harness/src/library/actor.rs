//! The actor that holds a node of a [`Library`].

use super::{Io, Library};
use crate::deadlines::TimerQueue;
use crate::declaration::Declaration;
use crate::objects::ObjectWithoutHistory;
use crate::options::{Field, OptionError, Options, Values};
use crate::registry::{ClientOperation, Job};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::convergence::UpdateGuarantee;
use quorate_engine::internal::report_sighting;
use quorate_engine::{Actor, Context, Message, MessageKind, Nanos, NodeId, OpId, SingleTimer, Sink, UpdateId, Wire};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

const NOT_COPYABLE: &str = "the state of a library cannot be copied";
const DESCRIPTION_CHARS_MAX: usize = 60;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Packet(pub(super) Rc<[u8]>);

impl std::fmt::Debug for Packet {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Packet {{ bytes: {} }}", self.0.len())
    }
}

impl Wire for Packet {
    fn encode(&self, sink: &mut impl Sink) {
        sink.bytes(&self.0);
    }
}

impl Message for Packet {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("packet")];

    fn kind(&self) -> usize {
        0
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

/// The library's timers, by the order in which they were set.
pub(super) struct Timers<T> {
    queue: TimerQueue<u64, SingleTimer>,
    pending: ChunkMap<u64, T>,
    count: u64,
}

impl<T> Timers<T> {
    pub(super) fn set<A: Actor<Timer = SingleTimer>>(&mut self, ctx: &mut Context<'_, A>, timer: T, delay: Nanos) {
        self.count += 1;
        self.pending.insert(self.count, timer);
        self.queue.set(ctx, self.count, delay);
    }
}

pub(super) struct Adapter<L: Library> {
    /// `None` until the node starts.
    node: Option<L>,
    timers: Timers<L::Timer>,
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
        let result = handler(node, &mut Io { ctx, timers: &mut self.timers });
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
            numbers.for_each(|number| report_sighting(ctx, OpId(number), None));
        }
    }
}

/// Only the exhaustive search copies and compares nodes that have started, and the declaration rules that out.
impl<L: Library> Clone for Adapter<L> {
    fn clone(&self) -> Self {
        assert!(self.node.is_none(), "{NOT_COPYABLE}");
        Self::unstarted()
    }
}

impl<L: Library> PartialEq for Adapter<L> {
    fn eq(&self, other: &Self) -> bool {
        (self.digest, self.timers.count) == (other.digest, other.timers.count)
    }
}

impl<L: Library> Eq for Adapter<L> {}

impl<L: Library> Hash for Adapter<L> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.digest, self.timers.count).hash(hasher);
    }
}

impl<L: Library> Adapter<L> {
    fn unstarted() -> Self {
        let timers = Timers { queue: TimerQueue::new(SingleTimer), pending: ChunkMap::new(), count: 0 };
        Adapter { node: None, timers, digest: None, held: ChunkSet::new() }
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
        self.node = Some(L::start(&mut Io { ctx, timers: &mut self.timers }));
        self.publish(ctx);
    }

    fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, packet: Packet) {
        self.handle(ctx, |node, io| node.receive(io, from, &packet.0));
    }

    fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
        let number = self.timers.queue.pop(ctx);
        let timer = self.timers.pending.remove(&number).expect("each deadline has its timer");
        self.handle(ctx, |node, io| node.timer(io, timer));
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
    const UNEXPLORABLE: Option<&'static str> = Some(NOT_COPYABLE);
}
