//! A protocol in Rust that offers consensus, and is judged from outside.

use quorate::prelude::*;
use quorate::problems::{Consensus, Judge, Problem, Request, Response, Step};

/// Node 0 chooses the first proposal for each key. It tolerates no fault.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Dictator {
    chosen: BTreeMap<u32, u64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
enum Order {
    Decide { key: u32, value: u64 },
}

#[derive(Clone, Debug, Options)]
struct Settings {
    /// Whether every node chooses for itself.
    #[option(default = false)]
    anarchy: bool,
}

impl Actor for Dictator {
    type Options = Settings;
    type Message = Order;
    type Timer = NoTimer;
    type Record = ();
    type Fact = Step;
    type Request = Request;
    type Response = Response;
    type Monitor = Judge<Consensus>;

    fn new(_: NodeId, _: u32, _: &Settings) -> Dictator {
        Dictator::default()
    }

    fn recover(&mut self, _: &mut Context<'_, Dictator>, _: &[()]) {}

    fn message(&mut self, ctx: &mut Context<'_, Dictator>, _: NodeId, Order::Decide { key, value }: Order) {
        ctx.fact(Step::Decided { key, value });
    }

    fn timer(&mut self, _: &mut Context<'_, Dictator>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Dictator>, operation: OpId, Request { key, value }: Request) {
        if ctx.node() != NodeId(0) && !ctx.options().anarchy {
            return ctx.redirect(operation, NodeId(0));
        }
        let value = *self.chosen.entry(key).or_insert(value);
        ctx.fact(Step::Decided { key, value });
        ctx.broadcast(Order::Decide { key, value });
        ctx.reply(operation, Response::Chosen(value));
    }
}

impl Declaration for Dictator {
    type Actor = Dictator;
    type Object = Consensus;

    const NAME: &'static str = "dictator";
    const SUMMARY: &'static str = "one node decides";
    const CHECKS: &'static [CheckInfo] = Consensus::CHECKS;
    const METRICS: &'static [MetricInfo] = Consensus::METRICS;

    fn report(run: &RunView<'_, Dictator>, report: &mut Report) {
        Consensus::report(run, report);
    }
}

static PROTOCOL: Protocol = Protocol::on_shared_engine::<Dictator>();

#[test]
fn the_steps_of_a_crate_are_judged_and_measured() {
    let scenario = || quorate::scenario("tests/dictator.toml").with(&PROTOCOL).seeds(1);
    scenario().assert_holds();
    scenario().set("protocol.dictator.anarchy=true").assert_finds("agreement");
    scenario().set("network.loss=0.99").assert_finds("termination");
}
