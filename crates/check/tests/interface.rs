//! Tests histories, judges and monitors on values that a program builds itself.

use quorate_check::budget::{Budget, Exhausted};
use quorate_check::checks::{self, CHECKS, Check, Judgement};
use quorate_check::history::model::{MODELS, ModelInfo};
use quorate_check::history::read::{LINE_MAX, Malformed, ReadError, Reader};
use quorate_check::history::{
    Access, Act, Answer, Call, History, Init, Model, Operation, Outcome, ReadResult, Scalar, ScalarRef, TimeUnit, Value,
    ValueTable, write,
};
use quorate_check::isolation::{self, Level};
use quorate_check::{
    Verdict, causal, counter_bounds, exclusion, linearizable, list, loads, membership, sessions, staleness, strong_eventual,
    unique, visibility,
};

type Judge = fn(&History, &mut Budget<'_>) -> Judgement;

fn budget() -> Budget<'static> {
    Budget::new(10_000_000, 1 << 30)
}

/// Builds a history in which process 0 performs the operations sequentially.
fn history(model: Model, names: ValueTable, operations: Vec<(Call, Answer)>) -> History {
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
    let mut names = ValueTable::default();
    let written = names.int(5);
    history(Model::Register, names, vec![(Call::Write(written), Answer::Done), (Call::Read, Answer::Value(Value::NULL))])
}

#[test]
fn histories_are_built_written_and_read() {
    let mut table = ValueTable::default();
    let (key, element) = (table.text("x"), table.number(ScalarRef::Int(5)));
    assert_eq!((table.find(ScalarRef::Text("x")), table.scalar(element).plain()), (Some(key), Scalar::Int(5).plain()));
    assert_eq!((table.describe(element), table.json(element), table.count()), ("5".to_string(), 5.into(), 3));
    assert!(table.bytes() > 0 && element.index() == element.0 as usize);
    let accesses = [Access { key, act: Act::Write(element) }, Access { key, act: Act::Read }];
    let answer = Answer::Found([ReadResult::List([element].into())].into());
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
        Err(ReadError::Malformed(Malformed { line, column: _, message: _ })) => assert_eq!(line, 1),
        Err(ReadError::Memory { operations, bytes }) => panic!("{operations} operations take {bytes} bytes"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_model_is_found_by_its_name() {
    for ModelInfo { model, name, check, .. } in MODELS {
        assert_eq!((Model::named(name), model.name(), model.info().check), (Some(*model), *name, *check));
    }
}

#[test]
fn each_function_is_the_check_of_its_name() {
    let judges: [(&str, Judge); 8] = [
        ("linearizable", linearizable::judge),
        ("sequential", linearizable::judge_sequential),
        ("session-guarantees", sessions::judge_all_guarantees),
        ("nothing-lost", membership::nothing_lost),
        ("nothing-stale", membership::nothing_stale),
        ("unique", unique::judge),
        ("counter-bounds", counter_bounds::judge),
        ("mutual-exclusion", exclusion::judge_history),
    ];
    for (wanted, function) in judges {
        let Check { name, summary: _, models, judge } = checks::find_check(wanted).expect(wanted);
        let history =
            if models.contains(&Model::Register) { stale_read() } else { history(models[0], ValueTable::default(), Vec::new()) };
        assert_eq!(function(&history, &mut budget()), judge(&history, &mut budget()), "{name}");
        assert!(CHECKS.iter().any(|check| check.name == *name));
    }
}

#[test]
fn judges_take_their_options() {
    let history = stale_read();
    for model in [causal::CausalModel::Consistency, causal::CausalModel::Convergence, causal::CausalModel::Memory] {
        assert_eq!(causal::judge(&history, model, &mut budget()).verdict.name(), "violation");
    }
    assert_eq!(sessions::judge(&history, &sessions::Guarantee::ALL, &mut budget()).verdict.name(), "violation");
    assert_eq!(linearizable::judge_written_values(&history), Verdict::Ok);
    let staleness::Staleness { reads, stale, by_time, by_versions: _ } =
        staleness::measure(&history, &mut budget()).expect("few steps");
    assert!(matches!((reads, stale, by_time), (1, 1, Some(staleness::StaleRead { read: 1, .. }))));
    let bound = staleness::Bound { time_max: None, versions_max: Some(5) };
    let Judgement { verdict, facts } = staleness::judge(&history, &bound, &mut budget()).with_fact("note", 1);
    assert_eq!((verdict.evidence(), &facts["note"]), ("", &1.into()));
    for models in [causal::MODELS, sessions::MODELS, staleness::MODELS, linearizable::MODELS] {
        assert!(models.contains(&Model::Register) && !membership::MODELS.contains(&Model::Register));
    }
    let is_late = || false;
    let mut budget = Budget::new(10, 100).with_deadline(&is_late).with_other_bytes(60);
    assert_eq!(
        (budget.check_memory(40), budget.check_memory(41), budget.spend(3)),
        (Ok(()), Err(Exhausted::Memory(100)), Ok(()))
    );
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
    assert_eq!(sessions::all_for_linearizable_history(&lists, &mut budget()).verdict, Verdict::Ok);
}

#[test]
fn monitors_judge_what_was_recorded() {
    let mut monitor = strong_eventual::ConvergenceMonitor::default();
    monitor.record_delivery(0, 7);
    monitor.record_restart(1, [7]);
    assert_eq!((monitor.record_state(0, 1), monitor.record_state(1, 2)), (true, false));
    assert_eq!((monitor.judge(&[0, 1], &[7], true).name(), monitor.steps()), ("violation", 2));
    let mut monitor = list::ListMonitor::default();
    monitor.record_edit(0, 7, &[list::Change { inserted: vec![1], ..list::Change::default() }]);
    monitor.record_delivery(1, 7);
    monitor.record_restart(2, [7]);
    assert!(monitor.record_list(1, &[1]) && monitor.list_count() == 1 && monitor.judge() == Verdict::Ok);
    assert_eq!(monitor.count_interleaving(&[1]), list::Interleaving { pairs: 0, interleaved: 0 });
    assert_eq!(visibility::Specification::Sums.expected_value(&[]).of_key(1), visibility::TypeValue::Number(0));
}
