//! Tests compatibility with the API of version 0.1. This file also compiles with that version, so do not update it to newer
//! names.

use quorate_check::budget::{Budget, Exhausted};
use quorate_check::checks::{self, CHECKS, Check, Judgement};
use quorate_check::history::model::{MODELS, ModelInfo};
use quorate_check::history::read::{LINE_MAX, Malformed, Reader, Stop};
use quorate_check::history::{
    Access, Act, Answer, Call, Found, History, Init, Model, Names, Operation, Outcome, Plain, Scalar, TimeUnit, Value, names,
    write,
};
use quorate_check::isolation::{self, Level};
use quorate_check::{
    Verdict, causal, commit, counter, counter_bounds, durable, eventual, exclusion, leader, linearizable, list, loads,
    membership, order, register, sessions, staleness, strong_eventual, unique, visibility,
};

type Judge = fn(&History, &mut Budget<'_>) -> Judgement;

fn budget() -> Budget<'static> {
    Budget::new(10_000_000, 1 << 30)
}

/// Builds a history in which process 0 performs the operations sequentially.
fn history(model: Model, names: Names, operations: Vec<(Call, Answer)>) -> History {
    let operation = |((call, answer), id): ((Call, Answer), i64)| Operation {
        id,
        process: 0,
        key: Value::NULL,
        call,
        outcome: Outcome::Ok(answer),
        invoke: 2 * id,
        response: Some(2 * id + 1),
    };
    let operations = operations.into_iter().zip(0..).map(operation).collect();
    History { model, init: Init::Default, source: String::new(), time: TimeUnit::Unspecified, operations, names }
}

/// A process writes a register, and then reads its initial state.
fn stale_read() -> History {
    let mut names = Names::default();
    let written = names.int(5);
    history(Model::Register, names, vec![(Call::Write(written), Answer::Done), (Call::Read, Answer::Value(Value::NULL))])
}

#[test]
fn histories_are_built_written_and_read() {
    let mut table: names::Names = Names::default();
    let (key, element) = (table.text("x"), table.number(Plain::Int(5)));
    assert_eq!((table.find(names::Plain::Text("x")), table.scalar(element).plain()), (Some(key), Scalar::Int(5).plain()));
    assert_eq!((table.tell(element), table.json(element), table.count()), ("5".to_string(), 5.into(), 3));
    assert!(table.bytes() > 0 && element.index() == element.0 as usize);
    let accesses = [Access { key, act: Act::Write(element) }, Access { key, act: Act::Read }];
    let answer = Answer::Found([Found::List([element].into())].into());
    let history = history(Model::ListAppend, table, vec![(Call::Transaction(accesses.into()), answer.clone())]);
    let operation = &history.operations[0];
    assert!(operation.is_ok() && operation.is_possible() && operation.bytes() > 0 && operation.answer() == Some(&answer));
    assert_eq!((history.initial(key), write::name(history.model, &operation.call)), (Value::NULL, "txn"));
    let mut reader = Reader::new(None, 1 << 20);
    for line in [write::header(&history), write::operation(&history, operation)] {
        reader.line(line.as_bytes()).expect("a line");
    }
    assert_eq!(write::text(&reader.finish().expect("a history")), write::text(&history));
    match Reader::new(None, LINE_MAX as u64).line(b"{\n") {
        Err(Stop::Malformed(Malformed { line, column: _, message: _ })) => assert_eq!(line, 1),
        Err(Stop::Memory { operations, bytes }) => panic!("{operations} operations take {bytes} bytes"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn variants_keep_their_names() {
    use Model::*;
    let models = [
        Register,
        CasRegister,
        MultiRegister,
        Kv,
        Mutex,
        Queue,
        Stack,
        Set,
        Counter,
        ListAppend,
        RwRegister,
        UniqueIds,
        Broadcast,
    ];
    for (model, ModelInfo { model: listed, name, summary: _, operations: _, needs_key: _, check }) in models.iter().zip(MODELS) {
        assert_eq!((model, Model::named(name), model.name(), model.info().check), (listed, Some(*model), *name, *check));
    }
    let value = Value::NULL;
    let _ = [Call::Cas { expected: value, new: value }, Call::Append(value), Call::Acquire, Call::Release, Call::Insert(value)];
    let _ = [Call::Take, Call::Add(value), Call::Remove(value), Call::Contains(value), Call::Increment(1), Call::Generate];
    let _ = [Answer::Flag(true), Answer::Number(1), Answer::Values([value].into()), Answer::Found([Found::Value(value)].into())];
    let _ = [Init::Value(value), Init::Keyed(vec![(value, value)]), Init::Values(vec![value]), Init::Number(1), Init::Held(true)];
    let _ = ([Outcome::Fail, Outcome::Unknown], [TimeUnit::Nanoseconds, TimeUnit::Picoseconds]);
    let _ = ([Scalar::Null, Scalar::Bool(true), Scalar::Text("a".into())], [Plain::Null, Plain::Bool(true)]);
    let _ = [Exhausted::Steps(1), Exhausted::Time { steps: 1 }];
    let _ = [Verdict::Violation(String::new()), Verdict::Unknown(String::new()), Verdict::NotJudged(String::new())];
}

#[test]
fn each_function_is_the_check_of_its_name() {
    let judges: [(&str, Judge); 15] = [
        ("linearizable", linearizable::judge),
        ("sequential", linearizable::sequential),
        ("read-your-writes", sessions::read_your_writes),
        ("monotonic-reads", sessions::monotonic_reads),
        ("monotonic-writes", sessions::monotonic_writes),
        ("writes-follow-reads", sessions::writes_follow_reads),
        ("session-guarantees", sessions::all),
        ("causal", causal::plain),
        ("causal-convergence", causal::convergence),
        ("causal-memory", causal::memory),
        ("nothing-lost", membership::nothing_lost),
        ("nothing-stale", membership::nothing_stale),
        ("unique", unique::judge),
        ("counter-bounds", counter_bounds::judge),
        ("mutual-exclusion", exclusion::judge_history),
    ];
    for (wanted, function) in judges {
        let Check { name, summary: _, models, judge } = checks::named(wanted).expect(wanted);
        let history =
            if models.contains(&Model::Register) { stale_read() } else { history(models[0], Names::default(), Vec::new()) };
        assert_eq!(function(&history, &mut budget()), judge(&history, &mut budget()), "{name}");
        assert!(CHECKS.iter().any(|check| check.name == *name));
    }
}

#[test]
fn judges_take_their_options() {
    let history = stale_read();
    for flavour in [causal::Flavour::Plain, causal::Flavour::Convergence, causal::Flavour::Memory] {
        assert_eq!(causal::judge(&history, flavour, &mut budget()).verdict.name(), "violation");
    }
    assert!(matches!(causal::Flavour::Plain, causal::Flavour::Plain));
    assert_eq!(sessions::judge(&history, &sessions::Guarantee::ALL, &mut budget()).verdict.name(), "violation");
    assert_eq!(linearizable::written(&history), Verdict::Ok);
    let staleness::Staleness { reads, stale, by_time, by_versions: _ } =
        staleness::measure(&history, &mut budget()).expect("few steps");
    assert!(matches!((reads, stale, by_time), (1, 1, Some(staleness::Stale { read: 1, time: _, versions: _, .. }))));
    let bound = staleness::Bound { time_max: None, versions_max: Some(5) };
    let Judgement { verdict, facts } = staleness::judge(&history, &bound, &mut budget()).with("note", 1);
    assert_eq!((verdict.evidence(), &facts["note"]), ("", &1.into()));
    for models in [causal::MODELS, sessions::MODELS, staleness::MODELS, linearizable::MODELS] {
        assert!(models.contains(&Model::Register) && !membership::MODELS.contains(&Model::Register));
    }
    let is_late = || false;
    let mut budget = Budget::new(10, 100).until(&is_late).beside(60);
    assert_eq!((budget.hold(40), budget.hold(41), budget.spend(3)), (Ok(()), Err(Exhausted::Memory(100)), Ok(())));
    assert_eq!((budget.steps(), budget.steps_left()), (3, 7));
}

#[test]
fn generated_histories_get_their_verdicts() {
    let verdict = |history: History| linearizable::judge(&history, &mut budget()).verdict.name();
    assert_eq!([false, true].map(|wrong| verdict(loads::cas_register(5, 500, wrong, 1))), ["ok", "violation"]);
    assert_eq!(verdict(loads::hard_and_wrong(8)), "violation");
    let lists = loads::list_append(200, 1);
    for level in Level::ALL {
        assert_eq!(isolation::judge(&lists, level, &mut budget()).verdict, Verdict::Ok, "{}", level.name());
    }
    assert_eq!(sessions::all_of_linearizable(&lists, &mut budget()).verdict, Verdict::Ok);
    let mut chance = loads::Chance::new(1);
    assert!(chance.below(5) < 5 && chance.one_in(1));
}

#[test]
fn monitors_keep_their_methods() {
    let mut watch = strong_eventual::Watch::default();
    watch.delivered(0, 7);
    watch.restarted(1, [7]);
    assert_eq!((watch.state(0, 1), watch.state(1, 2)), (true, false));
    assert_eq!((watch.judge(&[0, 1], &[7], true).name(), watch.steps()), ("violation", 2));
    let mut watch = list::Watch::default();
    watch.edited(0, 7, &[list::Change { inserted: vec![1], ..list::Change::default() }]);
    watch.delivered(1, 7);
    watch.restarted(2, [7]);
    assert!(watch.shows(1, &[1]) && watch.lists() == 1 && watch.judge() == Verdict::Ok);
    assert_eq!(watch.interleaving(&[1]), list::Interleaving { pairs: 0, interleaved: 0 });
    assert_eq!(visibility::Specification::Sums.shown(&[]).under(1), visibility::Shown::Number(0));
}

#[test]
fn judges_of_observations_keep_their_paths() {
    let _: fn(&commit::Transaction<'_>) -> Verdict = commit::judge;
    let _: fn(&[counter::Addition], &[counter::Final], bool) -> Verdict = counter::judge;
    let _: fn(&[durable::Write], &[u32]) -> Verdict = durable::judge;
    let _: fn(&[eventual::Replica], &[eventual::Acknowledged]) -> Verdict = eventual::judge;
    let _: fn(&[exclusion::Section]) -> Verdict = exclusion::judge_sections;
    let _: fn(&[exclusion::Access]) -> Verdict = exclusion::judge_fencing;
    let _: fn(&[leader::Elected]) -> Verdict = leader::judge_terms;
    let _: fn(&[leader::Belief]) -> Verdict = leader::judge_leases;
    let _: fn(&order::Run<'_>, &[order::Property]) -> Verdict = order::judge;
    let _: fn(&[register::Write], &[register::Final], bool) -> Verdict = register::judge;
    let _: fn(visibility::Specification, &[visibility::Event], &[visibility::Observation]) -> Verdict = visibility::judge;
    let _: Option<(commit::Event, order::Event, order::Process)> = None;
    let _ = (commit::What::Vote { yes: true }, order::What::Broadcast, order::Scope::All, visibility::Did::Nothing);
    let write = durable::Write { number: 1, name: "w".to_string(), invoke: 0, acknowledged: Some(1) };
    assert_eq!(durable::lost(std::slice::from_ref(&write), &[]), [&write]);
    let outcomes = [strong_eventual::Outcome { replica: 0, value: 5 }];
    assert_eq!(strong_eventual::judge_outcome(&outcomes, |value| *value == 6, true).name(), "violation");
}
