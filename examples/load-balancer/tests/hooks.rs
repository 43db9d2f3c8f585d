//! Wraps the load balancer in an actor that overrides every hook. This file compiles only if the prelude has all their types.

use crate::protocol::{self, Measure, Node, PROTOCOL, ReportLoad};
use quorate::engine::explore::SearchBounds;
use quorate::engine::setup::{HostGroup, Setup};
use quorate::harness::registry::{ReportDetail, ScheduledOperation};
use quorate::objects::job::{Jobs, Request, Response};
use quorate::prelude::*;

#[derive(Clone, Options)]
struct Settings {
    #[option(group)]
    inner: protocol::Settings,
    #[option(roles)]
    roles: Roles,
    /// Unused.
    #[option(default = pareto("1ms", 1.5))]
    pause: RandomDuration,
    /// Unused.
    #[option(default = -0.5, range = -1..=f64::INFINITY)]
    bias: f64,
}

#[derive(Clone, Copy, Metric)]
enum Own {
    /// A uniform number.
    Fraction,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Wrapper(Node);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Started;

impl Fact for Started {
    const KINDS: &'static [FactKind] = &[];

    fn leadership(&self) -> Option<Leadership> {
        None
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Starts(u32);

impl Monitor<Wrapper> for Starts {
    const PROPERTIES: &'static [&'static str] = &[];

    fn fact(&mut self, _: &Settings, _: NodeId, _: &Started) -> Result<(), PropertyViolation> {
        self.0 += 1;
        Ok(())
    }
}

impl Actor for Wrapper {
    type Options = Settings;
    type Message = protocol::Message;
    type Timer = ReportLoad;
    type Record = ();
    type Fact = Started;
    type Request = Request;
    type Response = Response;
    type Monitor = Starts;

    fn new(node: NodeId, nodes: u32, options: &Settings) -> Wrapper {
        Wrapper(Node::new(node, nodes, &options.inner))
    }

    fn recover(&mut self, ctx: &mut Context<'_, Wrapper>, records: &[()]) {
        assert_eq!(ctx.disk_damage(), None::<Damage>);
        ctx.fact(Started);
        ctx.embed(|ctx| self.0.recover(ctx, records));
        // The draws would change the inner actor's, so a positive bias asks for them.
        for _ in 0..if ctx.options().bias > 0.0 { 10_000 } else { 0 } {
            let fraction = ctx.draw_fraction();
            ctx.observe(Own::Fraction, fraction);
        }
    }

    fn message(&mut self, ctx: &mut Context<'_, Wrapper>, from: NodeId, message: protocol::Message) {
        ctx.embed(|ctx| self.0.message(ctx, from, message));
    }

    fn timer(&mut self, ctx: &mut Context<'_, Wrapper>, timer: ReportLoad) {
        ctx.embed(|ctx| self.0.timer(ctx, timer));
    }

    fn request(&mut self, ctx: &mut Context<'_, Wrapper>, operation: OpId, request: Request) {
        ctx.embed(|ctx| self.0.request(ctx, operation, request));
    }

    fn keeps_state(options: &Settings, node: NodeId, _: u32) -> bool {
        options.roles.role_of(node).is_some()
    }

    fn update_guarantee(_: &Settings) -> UpdateGuarantee {
        UpdateGuarantee::All
    }

    fn on_replies(_: &Settings, _: &Request, replies: &[(NodeId, Response)]) -> ClientStep<Wrapper> {
        ClientStep::Answer(replies[0].1)
    }

    fn signature_costs(_: &Settings) -> SignatureCosts {
        SignatureCosts::default()
    }

    fn summary(&self) -> StateSummary {
        StateSummary::default()
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl Embeds<Node> for Wrapper {
    fn inner_options(options: &Settings) -> &protocol::Settings {
        &options.inner
    }

    fn wrap_message(inner: protocol::Message) -> protocol::Message {
        inner
    }

    fn wrap_timer(inner: ReportLoad) -> ReportLoad {
        inner
    }

    fn wrap_record(_: ()) {}

    fn wrap_fact(_: ()) -> Option<Started> {
        None
    }

    fn wrap_response(inner: Response) -> Response {
        inner
    }
}

impl Object for Wrapper {
    type Request = Request;
    type Response = Response;

    const MODEL: Model = Jobs::MODEL;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(number: u64, operation: &ClientOperation) -> Result<Request, String> {
        Jobs::request(number, operation)
    }

    fn to_history_call(_: &Request, _: &mut ValueTable) -> (Value, Call) {
        (Value::NULL, Call::Read)
    }

    fn to_history_answer(_: &Response, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}

impl Declaration for Wrapper {
    type Actor = Wrapper;
    type Object = Wrapper;

    const NAME: &'static str = "wrapper";
    const SUMMARY: &'static str = "embeds the load balancer";
    const CHECKS: &'static [CheckInfo] = &[CheckInfo::new("starts", "every node starts")];
    const METRICS: &'static [MetricInfo] =
        &[MetricInfo::count("starts.total", "starts of nodes"), MetricInfo::count("cost.messages", "named like a headline")];
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS, Own::METRICS];
    const ROLES: &'static [&'static str] = <Node as Declaration>::ROLES;
    const OPTIONS: &'static [Field] = Settings::FIELDS;
    const VARIANTS: &'static [Variant] = &[];
    const LAWS: Option<fn(&str) -> Laws> = None;

    fn options(job: &Job<'_>) -> Result<Settings, OptionError> {
        Settings::from_job(job)
    }

    fn history(_: &Settings) -> HistoryAdapter<Wrapper> {
        HistoryAdapter::of::<Jobs>()
    }

    fn report(run: &RunView<'_, Wrapper>, report: &mut Report) {
        report.checks.push(Check { name: "starts", verdict: Verdict::Ok });
        report.metrics = vec![("starts.total", run.monitor.0.into()), ("cost.messages", 77.0)];
        let pause_ns = run.options.pause.distribution().mean().round();
        report.evidence = run.details_if_requested(|| json!({ "pause": pause_ns, "bias": run.options.bias }));
    }
}

const WRAPPED: Protocol = Protocol::of::<Wrapper>();

/// Calls `action` with a job of three nodes, which get the default roles, and `count` requests within a millisecond.
fn with_job<T>(options: &Values, count: u64, action: impl FnOnce(&Job<'_>) -> T) -> T {
    let service = Some(Distribution::Exponential { mean_ns: 1_000_000 }.into());
    let hosts = vec![HostGroup { service, ..HostGroup::plain(NodeSet::range(1, 3)) }];
    let setup = Setup { clients: 1, hosts, ..Setup::plain(1, 3, 3_000_000_000, Distribution::Constant { ns: 1_000 }) };
    let ask = ClientOperation::Read { key: 0 };
    let request =
        |index| ScheduledOperation { at: Time(index * 10_000), client: 0, to: NodeId(0), ask: ask.clone(), timeout: None };
    let workload: Vec<_> = (0..count).map(request).collect();
    action(&Job { setup: &setup, options, variant: "right", workload: &workload, text: None, keep: ReportDetail::Evidence })
}

fn metric(report: &Report, name: &str) -> f64 {
    report.metrics.iter().find(|(other, _)| *other == name).unwrap().1
}

#[test]
fn an_embedded_actor_on_its_own_engine_measures_the_same() {
    let options = Values::defaults(WRAPPED.options);
    let [alone, wrapped] = [PROTOCOL, WRAPPED].map(|protocol| with_job(&options, 100, protocol.run).unwrap());
    assert_eq!(alone.outcome.digest, wrapped.outcome.digest);
    assert!(alone.metrics.iter().all(|(name, value)| metric(&wrapped, name) == *value));
    assert!(metric(&alone, "job.time_count") == 100.0 && metric(&alone, "server.queue_max") > 40.0, "{:?}", alone.metrics);
    assert_eq!((WRAPPED.metrics.len(), metric(&wrapped, "starts.total")), (2 + 4 * 8, 3.0));
    assert_eq!(wrapped.evidence, json!({ "pause": 3e6, "bias": -0.5 }));
}

#[test]
fn a_metric_of_the_protocol_wins_over_a_headline_measure() {
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/wrapper.toml");
    let keys = "schema = 2\nname = 'own'\nprotocol = 'wrapper'\nnodes = 3\nduration = '1s'\nexpect.own = 'cost.messages == 77'";
    std::fs::write(file, keys).unwrap();
    let run = quorate::scenario(file).with(&WRAPPED).run();
    assert!(run.has_held());
    assert_eq!(Vec::from_iter(run.metrics().filter(|(name, _)| *name == "cost.messages")), [("cost.messages", Some(77.0))]);
    assert!(run.optional_metric("idle.messages") > Some(0.0), "the servers keep reporting their load");
}

#[test]
fn fractions_are_uniform() {
    let mut options = Values::defaults(WRAPPED.options);
    options.set_value("bias", OptionValue::Float(1.0));
    let report = with_job(&options, 0, WRAPPED.run).unwrap();
    // Five standard errors of the median of 30,000 values, and the width of a bucket.
    for (name, expected) in [("fraction", 0.5), ("fraction_p50", 0.5), ("fraction_p90", 0.9), ("fraction_max", 1.0)] {
        assert!((metric(&report, name) - expected).abs() < 0.017, "{name}: {}", metric(&report, name));
    }
}

#[test]
fn replay_and_exploration_follow_the_draws() {
    let mut options = Values::defaults(PROTOCOL.options);
    options.set_value("two-choices", OptionValue::Float(0.5));
    let replayed = with_job(&options, 20, PROTOCOL.replay).unwrap();
    assert!(replayed.steps > 60 && replayed.difference.is_none(), "{replayed:?}");
    let explored = with_job(&options, 1, |job| {
        (PROTOCOL.explore)(job, &SearchBounds { depth: 3, states: 10_000, losses: 0, duplications: 0, crashes: 0 })
    });
    assert!(explored.unwrap().states > 3);
}
