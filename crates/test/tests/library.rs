//! Runs a small library, and a protocol without `replica_digest`, through the builder of tests.

use quorate::library::{Io, Library};
use quorate::prelude::*;
use quorate_test as quorate;
use std::time::Duration;

/// Each node passes the largest value that it knows to the next one. The type has no `Clone`, `Hash` or `Debug`.
struct Largest(u64);

/// A timer that carries data.
struct Round(Box<NodeId>);

impl Library for Largest {
    const NAME: &'static str = "largest";
    const OPTIONS: &'static [Field] = &[Field::duration("interval", 1_000_000_000, "The time between two rounds.")];
    type Timer = Round;

    fn start(io: &mut Io<'_, '_, Self>) -> Self {
        let next = NodeId((io.node().0 + 1) % io.nodes());
        io.set_timer(Round(Box::new(next)), Duration::from_nanos(io.options().duration("interval")));
        Largest(0)
    }

    fn receive(&mut self, _: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        self.0 = self.0.max(u64::from_le_bytes(bytes.try_into().unwrap()));
    }

    fn timer(&mut self, io: &mut Io<'_, '_, Self>, round: Round) {
        io.send(*round.0, &self.0.to_le_bytes());
        io.set_timer(round, Duration::from_nanos(io.options().duration("interval")));
    }

    fn update(&mut self, _: &mut Io<'_, '_, Self>, _: u32, value: u64) -> bool {
        self.0 = self.0.max(value);
        true
    }

    fn state(&self) -> impl std::fmt::Debug {
        self.0
    }
}

/// Sends each value once to all other nodes.
struct Flood<const LISTS_UPDATES: bool>(std::collections::BTreeSet<u64>);

impl<const LISTS_UPDATES: bool> Library for Flood<LISTS_UPDATES> {
    const NAME: &'static str = "largest";
    const OPTIONS: &'static [Field] = Largest::OPTIONS;
    type Timer = ();

    fn start(_: &mut Io<'_, '_, Self>) -> Self {
        Flood([].into())
    }

    fn receive(&mut self, _: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        self.0.insert(u64::from_le_bytes(bytes.try_into().unwrap()));
    }

    fn timer(&mut self, _: &mut Io<'_, '_, Self>, (): ()) {}

    fn update(&mut self, io: &mut Io<'_, '_, Self>, _: u32, value: u64) -> bool {
        let own = io.node();
        (0..io.nodes()).map(NodeId).filter(|node| *node != own).for_each(|node| io.send(node, &value.to_le_bytes()));
        self.0.insert(value)
    }

    fn state(&self) -> impl std::fmt::Debug {
        &self.0
    }

    fn held_updates(&self) -> impl IntoIterator<Item = u64> {
        self.0.iter().copied().filter(|_| LISTS_UPDATES)
    }
}

#[test]
fn overlapping_updates_are_timed_only_if_the_library_lists_them() {
    const LISTING: Protocol = Protocol::of_library::<Flood<true>>();
    const SILENT: Protocol = Protocol::of_library::<Flood<false>>();
    let busy = |protocol| {
        let test = quorate::scenario("tests/largest.toml").with(protocol).seeds(1);
        test.set("workload.updates={ at = '1s', from = 0, count = 50, every = '3ms' }")
    };
    assert_eq!(busy(&LISTING).run().metric("propagation.max"), 0.01);
    busy(&SILENT).assert_finds("soon");
}

const LARGEST: Protocol = Protocol::of_library::<Largest>();

fn scenario() -> quorate::ScenarioTest {
    quorate::scenario("tests/largest.toml").with(&LARGEST).seeds(1)
}

#[test]
fn a_library_gets_the_headline_measures() {
    // The update waits 50 ms, takes two more rounds around the ring, and one last message.
    let run = scenario().run();
    assert!((run.metric("propagation.max") - 0.26).abs() < 1e-9, "{}", run.metric("propagation.max"));
    assert_eq!((run.metric("cost.messages"), run.metric("cost.bytes")), (12.0, 12.0 * (4.0 + 8.0)));
    scenario().assert_holds();
}

#[test]
fn a_crash_drops_the_state_and_the_timers() {
    let run = scenario().set("faults=[{ at = '2s', for = '150ms', crash = 1 }]").run();
    assert!((run.metric("catchup.time") - 0.06).abs() < 1e-9, "{}", run.metric("catchup.time"));
}

#[test]
fn a_slow_library_misses_its_bound() {
    scenario().set("interval=200ms").assert_finds("soon");
}

#[test]
#[should_panic(expected = "replay it with .seed(1).seeds(1)")]
fn a_library_that_never_agrees_fails() {
    scenario().set("interval=10s").assert_holds();
}

#[test]
#[should_panic(expected = "a library takes only updates")]
fn reads_are_refused() {
    scenario().set("workload.reads={ at = '1s', from = 0 }").assert_holds();
}

/// Reports its state only if the scenario has an even number of nodes.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Reporter;

impl Actor for Reporter {
    type Options = ();
    type Message = NoMessage;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = ();
    type Request = ();
    type Response = ();
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &()) -> Reporter {
        Reporter
    }

    fn recover(&mut self, ctx: &mut Context<'_, Reporter>, _: &[()]) {
        if ctx.nodes().is_multiple_of(2) {
            ctx.report_digest(ctx.node().0.into());
            ctx.set_timer(SingleTimer, 1_000_000_000);
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Reporter>, _: SingleTimer) {
        ctx.report_digest(0);
    }

    fn message(&mut self, _: &mut Context<'_, Reporter>, _: NodeId, _: NoMessage) {}

    fn request(&mut self, _: &mut Context<'_, Reporter>, _: OpId, _: ()) {}
}

impl Declaration for Reporter {
    type Actor = Reporter;
    type Object = ();
    const NAME: &'static str = "reporter";
    const SUMMARY: &'static str = "nodes agree after a second";
    const CONVERGES: bool = true;
}

fn reporter() -> quorate::ScenarioTest {
    const PROTOCOL: Protocol = Protocol::on_shared_engine::<Reporter>();
    quorate::scenario("tests/reporter.toml").with(&PROTOCOL)
}

#[test]
fn reported_digests_suffice_for_convergence() {
    assert_eq!(reporter().run().metric("convergence.time"), 1.0);
    reporter().seeds(1).assert_holds();
}

#[test]
#[should_panic(expected = "call ctx.report_digest")]
fn without_any_digest_the_hook_is_named() {
    reporter().set("nodes=3").seeds(1).assert_holds();
}

/// Sends each message on to all other nodes, until its hop count is used up. With a step of 0, that never happens.
struct Relay;

impl Relay {
    fn flood(io: &mut Io<'_, '_, Self>, hops: u8) {
        let own = io.node();
        (0..io.nodes()).map(NodeId).filter(|node| *node != own).for_each(|node| io.send(node, &[hops]));
    }
}

impl Library for Relay {
    const NAME: &'static str = "relay";
    const OPTIONS: &'static [Field] = &[Field::flag("counts", false, "Whether a relay lowers the hop count.")];
    type Timer = ();

    fn start(_: &mut Io<'_, '_, Self>) -> Self {
        Relay
    }

    fn receive(&mut self, io: &mut Io<'_, '_, Self>, _: NodeId, bytes: &[u8]) {
        if bytes[0] > 0 {
            Relay::flood(io, bytes[0] - u8::from(io.options().flag("counts")));
        }
    }

    fn timer(&mut self, _: &mut Io<'_, '_, Self>, (): ()) {}

    fn update(&mut self, io: &mut Io<'_, '_, Self>, _: u32, _: u64) -> bool {
        Relay::flood(io, 5);
        true
    }

    fn state(&self) -> impl std::fmt::Debug {}
}

fn relay() -> quorate::ScenarioTest {
    const PROTOCOL: Protocol = Protocol::of_library::<Relay>();
    quorate::scenario("tests/relay.toml").with(&PROTOCOL).seeds(1)
}

#[test]
#[should_panic(expected = "are in flight, and they still multiply")]
fn a_storm_ends_the_run() {
    relay().assert_holds();
}

#[test]
#[ignore = "slow: a smaller flood could never be taken for a storm"]
fn a_flood_that_ends_is_no_storm() {
    // Six generations of eight times the size, because of the hop count, and then because the run ends.
    let messages = f64::from((1..=6).map(|generation| 8_u32.pow(generation)).sum::<u32>());
    assert_eq!(relay().set("counts=true").run().metric("messages.total"), messages);
    assert_eq!(relay().set("duration=1055ms").run().metric("messages.total"), messages);
}

struct Forgetful;

impl Library for Forgetful {
    const NAME: &'static str = "largest";
    const OPTIONS: &'static [Field] = Largest::OPTIONS;
    type Timer = ();

    fn start(_: &mut Io<'_, '_, Self>) -> Self {
        Forgetful
    }

    fn receive(&mut self, _: &mut Io<'_, '_, Self>, _: NodeId, _: &[u8]) {}

    fn timer(&mut self, _: &mut Io<'_, '_, Self>, (): ()) {}

    fn update(&mut self, _: &mut Io<'_, '_, Self>, _: u32, _: u64) -> bool {
        true
    }

    fn state(&self) -> impl std::fmt::Debug {}
}

#[test]
fn an_update_that_changes_no_state_never_arrives() {
    const FORGETFUL: Protocol = Protocol::of_library::<Forgetful>();
    quorate::scenario("tests/largest.toml").with(&FORGETFUL).seeds(1).assert_finds("soon");
}
