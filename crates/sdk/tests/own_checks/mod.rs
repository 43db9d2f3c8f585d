//! Tests that no slip in a protocol's declaration, and no panic, loses a verdict.

mod hooks;

use quorate::engine::explore::SearchBounds;
use quorate::judge::Status;
use quorate::objects::machine::{self, Command, Machine, Request, Response, UPDATE_ORIGIN};
use quorate::prelude::*;
use quorate_run::report::text::Style;
use quorate_run::run::{RunReport, RunSummary, Verify, run_seed, run_seed_row};
use quorate_scenario::expect::{StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, Source};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
enum Slip {
    /// No slip.
    Nothing,
    /// The monitor reports a violation under a name that is not declared.
    OtherName,
    /// `report` judges the monitor's violated check again.
    JudgesAgain,
    /// `report` removes that check.
    RemovesCheck,
    /// `report` leaves a check out.
    Unjudged,
    /// A handler panics after a violation.
    HandlerPanics,
    /// The monitor panics.
    MonitorPanics,
    /// `report` panics after a violation.
    ReportPanics,
    /// Four checks fail, each in another number of the seeds 1 to 4.
    FailsBySeed,
}

#[derive(Clone, Options)]
struct Settings {
    /// A slip in the use of the library.
    #[option(default = "nothing")]
    slip: Slip,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
enum Event {
    /// The node has answered a request.
    #[fact("answered")]
    Served(OpId),
    /// This never happens.
    #[allow(dead_code, reason = "a check must have a fact that no run announces")]
    Refused,
}

#[derive(Clone, Copy, Checks)]
#[checks(of = Counter)]
enum Rule {
    /// The first request is fine.
    #[check(monitor, facts = [Event::Served])]
    FirstFine,
    /// Each addition counts once.
    #[check(at_end = counted_once, cases = Writes, timed)]
    CountedOnce,
    /// The report finds nothing.
    #[check(report)]
    Reported,
    /// No refusal is wrong.
    #[check(at_end = no_wrong_refusal, facts = [Event::Refused])]
    Refusals,
}

fn counted_once(run: &RunView<'_, Counter>, _: &Report) -> Result<(), String> {
    match run.live().next().map(|(_, node)| node.machine.read(&Request::Read(0))) {
        Some(Response::Count(3)) => Ok(()),
        total => Err(format!("three additions gave {total:?}")),
    }
}

fn no_wrong_refusal(_: &RunView<'_, Counter>, _: &Report) -> Finding {
    Finding::default()
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct FirstRequest;

impl Monitor<Counter> for FirstRequest {
    fn fact(&mut self, options: &Settings, _: NodeId, event: &Event) -> Result<(), PropertyViolation> {
        match options.slip {
            _ if *event != Event::Served(OpId(0)) => Ok(()),
            Slip::Nothing | Slip::Unjudged | Slip::FailsBySeed => Ok(()),
            Slip::OtherName => Err(PropertyViolation { property: "first_fine", evidence: "it is not".to_string() }),
            Slip::MonitorPanics => panic!("the monitor gives up"),
            _ => Err(Rule::FirstFine.violated("it is not")),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Role {
    Primary,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, NodeState)]
struct Counter {
    /// The counters.
    #[state("counters")]
    machine: Machine,
    /// The operations so far.
    #[state]
    log: Vec<u64>,
    /// A set, a pair and a small number in a map.
    #[state(decision)]
    last_seen: BTreeMap<u8, (BTreeSet<NodeId>, i8)>,
    /// A type without a conversion.
    #[state]
    role: Role,
    /// The length of a field.
    #[state(with = String::len, initial)]
    name: String,
}

impl Actor for Counter {
    type Options = Settings;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = ();
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = FirstRequest;

    const RULES: Rules<Self> = Rule::ALL;
    show_state!();

    fn new(node: NodeId, _: u32, _: &Settings) -> Counter {
        let last_seen = BTreeMap::from([(1, (BTreeSet::from([node]), -2))]);
        Counter {
            machine: Machine::new(machine::Object::Counter),
            log: vec![7],
            last_seen,
            role: Role::Primary,
            name: "abc".into(),
        }
    }

    fn recover(&mut self, _: &mut Context<'_, Counter>, _: &[()]) {}

    fn message(&mut self, _: &mut Context<'_, Counter>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Context<'_, Counter>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Counter>, operation: OpId, request: Request) {
        assert!(ctx.options().slip != Slip::HandlerPanics || operation != OpId(1), "no slot for {}", operation.0);
        let command = Command { operation, request };
        let first = self.machine.apply(ctx, &command, UPDATE_ORIGIN);
        assert_eq!(self.machine.apply(ctx, &command, UPDATE_ORIGIN), first, "a retry gets the first response");
        ctx.fact(Event::Served(operation));
        ctx.reply(operation, first);
    }
}

impl Declaration for Counter {
    type Actor = Counter;
    type Object = objects::Counter;

    const NAME: &'static str = "counter";
    const SUMMARY: &'static str = "a counter on one node";

    fn report(run: &RunView<'_, Counter>, report: &mut Report) {
        match run.options.slip {
            Slip::JudgesAgain => report.judge(Rule::FirstFine, Finding::default()),
            Slip::RemovesCheck => report.checks.clear(),
            Slip::Unjudged => return,
            Slip::ReportPanics => panic!("the report gives up"),
            Slip::FailsBySeed => {
                let checks = [(Rule::FirstFine, 2), (Rule::CountedOnce, 1), (Rule::Refusals, 3), (Rule::Reported, 4)];
                report.judge_all(checks.map(|(check, count)| (check, (run.job.setup.seed <= count).then(|| "no".to_string()))));
            }
            _ => {}
        }
        report.judge(Rule::Reported, Finding::default());
    }
}

/// Has a misspelt name in each list of strings.
struct Typos;

impl Declaration for Typos {
    type Actor = Counter;
    type Object = objects::Counter;

    const NAME: &'static str = "typos";
    const SUMMARY: &'static str = "";
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Facts(&["Served"]), &["first-fine"]), (Cases::Messages(&["ping"]), &["first_fine"])];
    const TIMED_CHECKS: &'static [&'static str] = &["timely"];
    const UNDECIDED_METRIC: Option<&'static str> = Some("no.such_metric");
    const UNTARGETED_EVENTS: &'static [&'static str] = &["refusal"];
    const VARIANTS: &'static [Variant] = &[Variant { name: "early", summary: "", caught_by: "linearisable" }];

    fn declare_rules(rules: &mut OptionRules) {
        rules.promise(&["counted_once"], conditions::is("slip", "nothing"));
    }
}

static PROTOCOLS: [Protocol; 2] = [Protocol::on_shared_engine::<Counter>(), Protocol::on_shared_engine::<Typos>()];

fn parse(protocol: &str) -> Result<Plan, String> {
    let text = format!(
        "schema = 2\nname = 'own'\nduration = '1s'\nnodes = 2\n{protocol}\n\
        workload.updates = {{ at = '100ms', from = 0, count = 3, every = '100ms' }}"
    );
    let (source, files) = (Source { name: "own.toml".to_string(), bytes: text.as_bytes() }, Files::default());
    let registry = Registry::new().and(&PROTOCOLS);
    quorate_scenario::scenario::parse_with(&registry, &source, &[], &files).map_err(|errors| errors.plain(&source, &files))
}

fn plan_with(slip: Slip) -> Plan {
    parse(&format!("protocol.counter.slip = '{}'", slip.name())).unwrap()
}

fn with_status(report: &RunReport<'_>, status: Status) -> Vec<&'static str> {
    report.checks.iter().filter(|finding| finding.status == status).map(|finding| finding.check).collect()
}

#[test]
fn derived_checks_are_judged_and_a_retry_counts_once() {
    let plan = parse("protocol = 'counter'").unwrap();
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert_eq!(with_status(&report, Status::Held), ["first-fine", "linearizable", "counted-once", "reported"]);
    assert_eq!(with_status(&report, Status::NothingSeen), ["refusals"]);
    assert_eq!(plan.protocol.timed_checks, ["counted-once"]);
    assert_eq!(plan.protocol.checks[0].summary, "the first request is fine");
    assert_eq!((plan.protocol.cases)()[0], (Cases::Facts(&["answered"]), &["first-fine"][..]));
}

#[test]
fn every_violation_fails_the_run() {
    for (slip, violated) in [
        (Slip::OtherName, &["first_fine"][..]),
        (Slip::JudgesAgain, &["first-fine"]),
        (Slip::RemovesCheck, &["first-fine"]),
        (Slip::HandlerPanics, &["first-fine", "no-panics"]),
        (Slip::MonitorPanics, &["no-panics"]),
        (Slip::ReportPanics, &["first-fine", "no-panics"]),
    ] {
        let plan = plan_with(slip);
        let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
        assert_eq!(with_status(&report, Status::Violated), violated, "{slip:?}");
        assert_eq!(run_seed_row(&plan, 1).unwrap().verdict, VerdictStatus::Failed, "{slip:?}");
    }
}

#[test]
fn a_check_that_nothing_judged_is_undecided() {
    let plan = plan_with(Slip::Unjudged);
    assert_eq!(with_status(&run_seed(&plan, 1, Verify::IfExpected).unwrap(), Status::Undecided), ["reported"]);
    assert_eq!(run_seed_row(&plan, 1).unwrap().verdict, VerdictStatus::Undecided);
}

#[test]
fn a_panic_has_its_time_node_and_line_and_no_check_holds() {
    for (slip, start, end) in [
        (Slip::HandlerPanics, "at 200ms on n0: panic at ", ": no slot for 1"),
        (Slip::MonitorPanics, "at 100ms on n0: panic at ", ": the monitor gives up"),
        (Slip::ReportPanics, "at the end: panic at ", ": the report gives up"),
    ] {
        let plan = plan_with(slip);
        let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
        let evidence = report.checks.iter().find(|finding| finding.check == "no-panics").unwrap().evidence.clone();
        let location = evidence.strip_prefix(start).and_then(|rest| rest.strip_suffix(end)).expect(&evidence);
        let line: usize = location.strip_prefix(file!()).unwrap().split(':').nth(1).unwrap().parse().unwrap();
        assert!(include_str!("mod.rs").lines().nth(line - 1).unwrap().contains(&end[2..13]), "{evidence}");
        assert_eq!(with_status(&report, Status::Held), [""; 0], "{slip:?}");
    }
}

#[test]
fn a_search_finds_the_path_to_a_panic() {
    let plan = plan_with(Slip::MonitorPanics);
    let bounds = SearchBounds { depth: 10, states: 1_000, losses: 0, duplications: 0, crashes: 0 };
    let result = (plan.protocol.explore)(&plan.job(&plan.setup(1), &plan.options), &bounds).unwrap();
    let (violation, path) = result.violation.unwrap();
    assert_eq!((violation.broken.property, violation.node), ("no-panics", NodeId(0)));
    assert_eq!(path[0].to_string(), "client sends operation 0");
}

#[test]
fn each_unknown_name_in_a_declaration_is_refused() {
    let error = parse("protocol = 'typos'").unwrap_err();
    for expected in [
        r#"names "Served", which is no kind of fact of typos; it has answered, refused"#,
        r#"names "ping", which is no kind of message of typos; it has none"#,
        r#"CASES names "first_fine", which is no check of typos; it has first-fine, "#,
        r#"TIMED_CHECKS names "timely""#,
        r#"UNDECIDED_METRIC names "no.such_metric""#,
        r#"UNTARGETED_EVENTS names "refusal""#,
        r#"`caught_by` of early names "linearisable", which is no check or metric of typos; did you mean "linearizable"?"#,
        r#"a promise in `declare_rules` names "counted_once""#,
    ] {
        assert!(error.contains(expected), "{expected}\n{error}");
    }
}

#[test]
fn many_seeds_name_every_failing_check_by_frequency() {
    let plan = plan_with(Slip::FailsBySeed);
    let runs = Vec::from_iter((1..=4).map(|seed| run_seed_row(&plan, seed).unwrap()));
    let text = RunSummary::of(&plan, &runs, StoppingRule::FixedSample).to_summary(Style::Plain);
    let causes = [("reported", 4), ("refusals", 3), ("first-fine", 2), ("counted-once", 1)];
    let positions = causes.map(|(check, count)| text.find(&format!("{check} is violated in {count} of")).expect(&text));
    assert!(positions.is_sorted(), "{text}");
}

#[test]
fn marked_fields_are_the_declared_state() {
    let options = Settings { slip: Slip::Nothing };
    let state = Counter::new(NodeId(1), 2, &options).declared_state(&options);
    assert_eq!(state.to_string(), "log [7], last-seen {1: [[n1], -2]}, role Primary, name 3");
    assert_eq!(state.get("counters"), &Datum::Map(Vec::new()));
    assert_eq!(Counter::STATE[2], StateVariable::new("last-seen", "A set, a pair and a small number in a map.").decision());
    assert!(Counter::STATE[4].is_initial);
}
