//! Tests which chains of timers end a run, with limits far below the real ones.

use quorate_engine::latency::Distribution;
use quorate_engine::ledger::Ledger;
use quorate_engine::outcome::{CutShort, Outcome};
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::simulate::Simulation;
use quorate_engine::storm_limits::TimerStormLimits;
use quorate_engine::time::{MICROSECOND, MILLISECOND, Nanos, SECOND};
use quorate_engine::{Actor, Context, Message, MessageKind, NodeId, OpId, Sink, Timer, TimerSlot, Wire};

const LIMITS: TimerStormLimits = TimerStormLimits { events: 2_000, remaining_events: 4_000, ..TimerStormLimits::COMPILED };

/// What a node does when `Tick` fires.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Reaction {
    Repeats,
    /// Repeats, and sets `Tock` without delay, which does nothing.
    Flushes,
    /// Sets `Tock`, which sets `Tick`.
    Alternates,
    /// Sends a message to the next node, which sets `Tick`.
    Passes,
    /// Repeats, and broadcasts. Each receiver sets `Tock` without delay, which does nothing.
    Broadcasts,
    /// Repeats this often, and then once in a millisecond.
    Calms(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Alarm {
    Tick,
    Tock,
}

impl Timer for Alarm {
    type Slots = [TimerSlot; 2];

    fn index(self) -> usize {
        self as usize
    }

    fn from_index(index: usize) -> Alarm {
        [Alarm::Tick, Alarm::Tock][index]
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Ping;

impl Wire for Ping {
    fn encode(&self, _: &mut impl Sink) {}
}

impl Message for Ping {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("ping")];

    fn kind(&self) -> usize {
        0
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Ticker {
    tick_count: u32,
}

impl Actor for Ticker {
    type Options = (Reaction, Nanos);
    type Message = Ping;
    type Timer = Alarm;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Self::Options) -> Ticker {
        Ticker { tick_count: 0 }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Ticker>, _: &[()]) {
        ctx.set_timer(Alarm::Tick, MILLISECOND);
    }

    fn message(&mut self, ctx: &mut Context<'_, Ticker>, _: NodeId, _: Ping) {
        match *ctx.options() {
            (Reaction::Passes, delay) => ctx.set_timer(Alarm::Tick, delay),
            _ => ctx.set_timer(Alarm::Tock, 0),
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Ticker>, timer: Alarm) {
        let (reaction, delay) = *ctx.options();
        self.tick_count += 1;
        match (timer, reaction) {
            (Alarm::Tock, Reaction::Alternates) => return ctx.set_timer(Alarm::Tick, delay),
            (Alarm::Tock, _) => return,
            (_, Reaction::Alternates) => return ctx.set_timer(Alarm::Tock, delay),
            (_, Reaction::Passes) => return ctx.send(NodeId((ctx.node().0 + 1) % ctx.nodes()), Ping),
            (_, Reaction::Calms(count)) if self.tick_count > count => return ctx.set_timer(Alarm::Tick, MILLISECOND),
            (_, Reaction::Flushes) => ctx.set_timer(Alarm::Tock, 0),
            (_, Reaction::Broadcasts) => ctx.broadcast(Ping),
            _ => {}
        }
        ctx.set_timer(Alarm::Tick, delay);
    }

    fn request(&mut self, _: &mut Context<'_, Ticker>, _: OpId, (): ()) {}
}

fn simulate(nodes: u32, duration: Nanos, options: (Reaction, Nanos), limits: Option<TimerStormLimits>) -> Outcome {
    let mut run = Setup::plain(1, nodes, duration, Distribution::Constant { ns: 0 });
    run.settings.timer_storm_limits = limits;
    let workload = Vec::<PlannedOperation<()>>::new().into();
    Simulation::<Ticker, Ledger>::start(run, &options, workload, None).complete().unwrap().outcome
}

#[test]
fn a_storm_ends_the_run_and_names_a_timer_of_its_chain() {
    for reaction in [Reaction::Repeats, Reaction::Flushes, Reaction::Alternates, Reaction::Passes, Reaction::Broadcasts] {
        for delay in [0, 1, 5 * MICROSECOND] {
            let outcome = simulate(3, 10 * SECOND, (reaction, delay), Some(LIMITS));
            let Some(CutShort::TimerStorm(storm)) = &outcome.cut_short else { panic!("{reaction:?}, {delay} ns") };
            assert_eq!(storm.delay, delay, "{reaction:?}");
            assert!(storm.timer == "Tick" || reaction == Reaction::Alternates, "{reaction:?}: {storm:?}");
            assert!(outcome.events < 2 * LIMITS.events, "{reaction:?}: {} events", outcome.events);
        }
    }
}

#[test]
fn other_runs_end_as_they_would_without_the_detector() {
    for (case, nodes, duration, options) in [
        ("a long run", 1, 10 * SECOND, (Reaction::Repeats, MILLISECOND)),
        ("many timers at one instant", 3_000, 25 * MILLISECOND, (Reaction::Repeats, 5 * MILLISECOND)),
        ("a timer for each message", 30, 12 * MILLISECOND, (Reaction::Broadcasts, MILLISECOND)),
        ("a phase that ends", 3, 3 * SECOND, (Reaction::Calms(600), 1)),
        ("a short phase on many nodes", 200, 30 * MILLISECOND, (Reaction::Calms(50), 1)),
        ("a short run", 1, 6 * MILLISECOND, (Reaction::Repeats, MICROSECOND)),
    ] {
        let outcome = simulate(nodes, duration, options, Some(LIMITS));
        assert_eq!(outcome.cut_short, None, "{case}");
        assert_eq!(outcome.digest, simulate(nodes, duration, options, None).digest, "{case}");
    }
}
