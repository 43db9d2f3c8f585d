//! Tests the error messages for mistakes in user-defined protocols and in their scenarios.

use quorate::objects::register::{Register, Request, Response};
use quorate::prelude::*;
use quorate::{ScenarioTest, scenario};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Answers every request locally, and panics at random.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Unlucky;

#[derive(Clone, Debug, Options)]
struct Settings {
    /// On average, one in this many requests panics.
    #[option(default = 2_000, range = 1..=10_000)]
    luck: u64,
}

impl Actor for Unlucky {
    type Options = Settings;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = ();
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Settings) -> Unlucky {
        Unlucky
    }

    fn recover(&mut self, _: &mut Context<'_, Unlucky>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Unlucky>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Context<'_, Unlucky>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Unlucky>, operation: OpId, _: Request) {
        let luck = ctx.options().luck;
        assert!(ctx.choose(luck) > 0, "bad luck");
        ctx.reply(operation, Response::Done);
    }
}

impl Declaration for Unlucky {
    type Actor = Unlucky;
    type Object = Register;

    const NAME: &'static str = "unlucky";
    const SUMMARY: &'static str = "a protocol that sometimes panics";
    const GUARANTEES: &'static [&'static str] = &[];
}

static PROTOCOL: Protocol = Protocol::of::<Unlucky>();

fn unlucky_scenario() -> ScenarioTest {
    scenario("tests/unlucky.toml").with(&PROTOCOL)
}

/// Calls `run`, which must panic, and returns the panic message.
fn panic_message(run: impl FnOnce()) -> String {
    let panic = catch_unwind(AssertUnwindSafe(run)).expect_err("the closure must panic");
    let literal = panic.downcast_ref::<&str>().map(|text| text.to_string());
    literal.or(panic.downcast_ref::<String>().cloned()).expect("the panic payload must be text")
}

#[test]
fn a_panic_names_its_seed_and_the_command_that_replays_it() {
    let message = panic_message(|| unlucky_scenario().seeds(1_000).assert_holds());
    assert!(message.contains("FAIL no-panics") && message.contains(": bad luck"), "{message}");
    let (_, seed) = message.split_once(" run tests/unlucky.toml --seed ").expect(&message);
    let seed = seed.lines().next().unwrap();
    // The reported seed panics, and no earlier seed does.
    assert!(panic_message(|| unlucky_scenario().set(&format!("seed={seed}")).seeds(1).assert_holds()).contains("bad luck"));
    if seed != "1" {
        unlucky_scenario().set("expect.served=ops.ok > 0").seeds(seed.parse::<u32>().unwrap() - 1).assert_holds();
    }
}

#[test]
fn a_test_reads_the_metrics_of_runs() {
    let lucky = || unlucky_scenario().set("protocol.unlucky.luck=10000").set("workload.clients[0].operations=3");
    let runs = lucky().seed(7).seeds(4).runs();
    assert_eq!(runs.iter().map(|run| run.seed()).collect::<Vec<_>>(), [7, 8, 9, 10]);
    let run = lucky().seed(9).run();
    assert!(run.metrics().eq(runs[2].metrics()));
    assert_eq!((run.metric("ops.ok"), run.metric("messages.total")), (3.0, 0.0));
    assert!(run.has_held() && !lucky().set("expect.busy=\"ops.ok > 3\"").run().has_held());
}

#[test]
fn mistakes_in_reading_metrics_are_explained() {
    let run = unlucky_scenario().set("workload.clients=[]").run();
    assert_eq!(run.optional_metric("op.latency_p99"), None);
    let mistakes: [(&dyn Fn(), &str); 5] = [
        (&|| _ = run.metric("op.latency_p99"), "op.latency_p99 has no value in the run with seed 1"),
        (&|| _ = run.optional_metric("messages.totl"), "did you mean \"messages.total\"?"),
        (&|| _ = unlucky_scenario().seeds(2).run(), "call runs() for several"),
        (&|| _ = unlucky_scenario().seeds(0).runs(), "at least one seed"),
        (&|| _ = unlucky_scenario().set("protocol.unlucky.luck=1").seed(5).run(), "run tests/unlucky.toml --seed 5"),
    ];
    for (mistake, expected) in mistakes {
        let message = panic_message(mistake);
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn unsupported_operations_options_and_variants_are_rejected() {
    for (setting, expected) in [
        ("workload.clients[0].mix={ cas = 1 }", "the protocol does not support a compare-and-set; use reads and updates"),
        ("protocol.unlucky.luck=0", "1 to 10000"),
        ("protocol.unlucky.look=5", "allowed keys: luck"),
        ("variant=early", "early"),
    ] {
        let message = panic_message(|| unlucky_scenario().set(setting).seeds(1).assert_holds());
        assert!(message.contains(expected), "{setting}: {message}");
    }
}

/// Declares a check `linearizable`, which its `Register` object already provides.
struct DuplicateCheck;

impl Declaration for DuplicateCheck {
    type Actor = Unlucky;
    type Object = Register;

    const NAME: &'static str = "twice";
    const SUMMARY: &'static str = "a protocol with two checks of one name";
    const CHECKS: &'static [CheckInfo] = &[CheckInfo::new("linearizable", "every answer is right")];
}

#[test]
fn duplicate_check_names_are_rejected() {
    static DUPLICATE_CHECK: Protocol = Protocol::of::<DuplicateCheck>();
    let message = panic_message(|| drop(unlucky_scenario().with(&DUPLICATE_CHECK)));
    assert_eq!(message, "two checks of the protocol twice are called \"linearizable\"; rename one of them");
}

#[test]
fn duplicate_protocol_names_are_rejected() {
    let message = panic_message(|| drop(unlucky_scenario().with(&PROTOCOL)));
    assert_eq!(message, "two protocols are called \"unlucky\"; rename one of them");
}
