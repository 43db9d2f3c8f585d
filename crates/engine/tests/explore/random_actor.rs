//! An actor whose reactions are a hash of a seed, its state and the event. Each node can act only a few times.

use quorate_engine::random::mix;
use quorate_engine::setup::{DiskGroup, PlannedOperation, Setup};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

#[derive(Clone, Default, Debug)]
pub(crate) struct Rules {
    pub(crate) seed: u64,
    /// Whether nodes write to disks and serve clients.
    pub(crate) has_io: bool,
    /// Whether any state violates the monitor's property.
    pub(crate) may_fail: bool,
    pub(crate) has_wrong_hints: bool,
}

impl Rules {
    pub(crate) fn nodes(&self) -> u32 {
        2 + u32::from(self.seed.is_multiple_of(3) && !self.has_io)
    }

    pub(crate) fn has_ordered_links(&self) -> bool {
        self.seed.is_multiple_of(5)
    }

    pub(crate) fn setup(&self) -> Setup {
        let latency = latency::Distribution::Constant { ns: MILLISECOND };
        let mut setup = Setup { clients: 1, ..Setup::plain(1, self.nodes(), SECOND, latency.clone()) };
        setup.network.client_latency = (self.seed % 7 < 2).then(|| latency.clone().into());
        let sync = (self.seed % 7 != 3).then(|| latency.into());
        setup.disks = vec![DiskGroup { nodes: NodeSet::range(0, self.nodes()), sync, capacity_bytes: None }];
        setup.settings.ordered_links = self.has_ordered_links();
        setup
    }

    pub(crate) fn operations(&self) -> Vec<PlannedOperation<()>> {
        let timeout = self.seed.is_multiple_of(2).then_some(3 * MILLISECOND);
        let operation = PlannedOperation { at: Time::ZERO, client: 0, to: NodeId(1), request: (), timeout };
        self.has_io.then_some(operation).into_iter().collect()
    }

    /// The property is violated once all of these (node, value) pairs have occurred. Each is a bit.
    pub(crate) fn is_violation(&self, seen: u16) -> bool {
        let target = (0..3).fold(0, |bits, index| bits | 1 << (mix(self.seed, index) % u64::from(4 * self.nodes())));
        self.may_fail && seen & target == target
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct RandomActor {
    node: u32,
    value: u8,
    /// Never decreases. Messages below it are ignored.
    level: u8,
    fuel: u8,
}

pub(crate) const TIMER_EVENT: u8 = 4;
const SYNCED_EVENT: u8 = 5;
const REQUEST_EVENT: u8 = 6;

#[derive(Default)]
pub(crate) struct Reaction {
    pub(crate) sends: Vec<(u32, u8)>,
    /// `Some(false)` cancels the timer.
    pub(crate) timer: Option<bool>,
    pub(crate) announces: u16,
    writes: bool,
}

impl RandomActor {
    pub(crate) fn initial(node: u32) -> RandomActor {
        RandomActor { node, value: 0, level: 0, fuel: 2 }
    }

    fn bits(&self, rules: &Rules, event: u8) -> u64 {
        mix(rules.seed, u64::from_le_bytes([self.node as u8, self.value, event, 1, 0, 0, 0, 0]))
    }

    fn ignores(&self, rules: &Rules, event: u8) -> bool {
        self.fuel == 0 || event < self.level || (event < TIMER_EVENT && self.bits(rules, event).is_multiple_of(3))
    }

    pub(crate) fn choice_count(&self, rules: &Rules, event: u8) -> u64 {
        1 + u64::from(!self.ignores(rules, event) && self.bits(rules, event) >> 60 < 3)
    }

    /// An event below [`TIMER_EVENT`] is a message.
    pub(crate) fn react(&mut self, rules: &Rules, event: u8, choice: u64) -> Reaction {
        if self.ignores(rules, event) {
            return Reaction::default();
        }
        let bytes = mix(self.bits(rules, event), choice).to_le_bytes();
        (self.value, self.level, self.fuel) = (bytes[0] % 4, self.level + u8::from(bytes[1] < 100), self.fuel - 1);
        // Few messages go to the node itself.
        let recipient =
            |byte: u8| (self.node + if byte < 16 { 0 } else { 1 + u32::from(byte) % (rules.nodes() - 1) }) % rules.nodes();
        Reaction {
            sends: bytes[2..4]
                .iter()
                .take(1 + usize::from(bytes[4] < 100))
                .map(|byte| (recipient(*byte), byte / 4 % 4))
                .collect(),
            timer: (bytes[5] < 128).then_some(bytes[5] < 90),
            announces: if bytes[6] < 200 { 1 << (4 * self.node + u32::from(self.value)) } else { 0 },
            writes: rules.has_io && bytes[7] < 64,
        }
    }

    fn handle(&mut self, ctx: &mut Context<'_, Self>, event: u8) {
        let choice = ctx.choose(self.choice_count(ctx.options(), event));
        let reaction = self.react(ctx.options(), event, choice);
        reaction.sends.iter().for_each(|(to, kind)| ctx.send(NodeId(*to), Note(*kind)));
        match reaction.timer {
            Some(true) => ctx.set_timer_within(SingleTimer, 2 * MILLISECOND, (2 + u64::from(self.value)) * MILLISECOND),
            Some(false) => ctx.cancel_timer(SingleTimer),
            None => {}
        }
        if reaction.announces != 0 {
            ctx.fact(Seen(reaction.announces));
        }
        if reaction.writes {
            ctx.append(self.value);
            ctx.sync();
        }
    }
}

impl Actor for RandomActor {
    type Options = Rules;
    type Message = Note;
    type Timer = SingleTimer;
    type Record = u8;
    type Fact = Seen;
    type Request = ();
    type Response = u8;
    type Monitor = Seen;

    fn new(node: NodeId, _: u32, _: &Rules) -> RandomActor {
        RandomActor::initial(node.0)
    }

    fn recover(&mut self, ctx: &mut Context<'_, Self>, records: &[u8]) {
        self.value = records.last().copied().unwrap_or(0);
        ctx.set_timer(SingleTimer, u64::from(1 + self.node) * 5 * MILLISECOND);
    }

    fn message(&mut self, ctx: &mut Context<'_, Self>, _: NodeId, message: Note) {
        self.handle(ctx, message.0);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
        self.handle(ctx, TIMER_EVENT);
    }

    fn synced(&mut self, ctx: &mut Context<'_, Self>, _: u64) {
        self.handle(ctx, SYNCED_EVENT);
    }

    fn request(&mut self, ctx: &mut Context<'_, Self>, operation: OpId, (): ()) {
        self.handle(ctx, REQUEST_EVENT);
        ctx.reply(operation, self.value);
    }

    fn is_obsolete(&self, rules: &Rules, _: NodeId, message: &Note) -> bool {
        if rules.has_wrong_hints { self.ignores(rules, message.0) } else { self.fuel == 0 || message.0 < self.level }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Note(u8);

impl Wire for Note {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u8(self.0);
    }
}

impl Message for Note {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("note")];

    fn kind(&self) -> usize {
        0
    }
}

/// A set of (node, value) pairs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub(crate) struct Seen(u16);

impl Fact for Seen {}

impl Monitor<RandomActor> for Seen {
    const PROPERTIES: &'static [&'static str] = &["avoids-target"];

    fn fact(&mut self, rules: &Rules, _: NodeId, fact: &Seen) -> Result<(), PropertyViolation> {
        self.0 |= fact.0;
        if rules.is_violation(self.0) {
            Err(PropertyViolation { property: "avoids-target", evidence: String::new() })
        } else {
            Ok(())
        }
    }
}
