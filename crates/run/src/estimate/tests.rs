use super::*;
use crate::judge::RunSet;
use crate::value::RunRow;
use quorate_check::Verdict;
use quorate_harness::job::Check;
use quorate_harness::options::Values;
use quorate_protocols::registry;
use quorate_scenario::arithmetic::Parameters;
use quorate_scenario::expect::Scope;
use quorate_scenario::statistics::{Latencies, Rigour};

/// A fake run: `(messages sent, seconds to converge, verdict of the check "converges")`.
struct Run(f64, Option<f64>, Verdict);

fn row(Run(messages, converged_after, verdict): &Run) -> RunRow {
    let holds = (!matches!(verdict, Verdict::Unknown(_))).then_some(f64::from(*verdict == Verdict::Ok));
    let mut run = RunRow {
        metrics: vec![
            ("messages.total", Some(*messages)),
            ("convergence.time", *converged_after),
            ("op.latency", Some(0.0025)),
            ("availability.minority", Some(0.25)),
        ],
        slices: vec![("rate(converges)".into(), holds)],
        latencies: Latencies::of([1_000_000, 4_000_000]),
        ..RunRow::default()
    };
    run.checks.push(Check { name: "converges", verdict: verdict.clone() });
    if converged_after.is_none() {
        run.notes.set_value("convergence.time", Value::unfinished(Some(3.5), Range::ENDLESS));
    }
    run
}

fn with_scope<T>(test: impl FnOnce(&Scope<'_>) -> T) -> T {
    let protocol = registry::find("gossip").unwrap();
    let options = Values::defaults(protocol.options);
    test(&Scope { protocol, options: &options, nodes: 4, parameters: &Parameters::default(), rtt: None, duration: 1 })
}

fn evaluate(text: &str, runs: &[Run]) -> Result<(Statistics, Unit), String> {
    set_of(text, runs).map(|(set, unit)| (set.statistics(0, Rigour::REPORTED, None).unwrap(), unit))
}

fn set_of(text: &str, runs: &[Run]) -> Result<(RunSet<'static>, Unit), String> {
    with_scope(|scope| {
        let measure = Measure::in_table(text, Names::new(Place::Table, Some(*scope), &[]))
            .map_err(|error| format!("{:?}: {}", &text[error.span], error.message))?;
        let rows: Vec<RunRow> = runs.iter().map(row).collect();
        Ok((RunSet::in_memory(&[], Some(&measure), &rows), measure.unit))
    })
}

fn four_runs() -> [Run; 4] {
    [
        Run(8.0, Some(1.5), Verdict::Ok),
        Run(12.0, None, Verdict::Violation("so".to_string())),
        Run(22.0, Some(0.5), Verdict::Ok),
        Run(2.0, Some(1.0), Verdict::Unknown("who knows".to_string())),
    ]
}

#[test]
fn an_unfinished_run_ranks_above_every_number() {
    for (text, expected, note) in [
        ("p50(convergence.time)", "1s*", "1 of 4 runs unfinished, and ranked above every number"),
        ("p75(convergence.time)", "1.5s*", "1 of 4 runs unfinished, and ranked above every number"),
        ("p90(convergence.time)", "> 3.5s (1 of 4 unfinished)", ""),
        ("max(2 * convergence.time)", "> 7s (1 of 4 unfinished)", ""),
        ("convergence.time", "1s*", "1 of 4 runs unfinished, and left out"),
        ("rate(converges)", "0.5*", "1 of 4 runs undecided, and counted as not holding"),
        ("rate(availability > 0)", "-*", "4 of 4 runs without a value"),
        ("max(messages.total) - min(messages.total)", "20", ""),
    ] {
        let estimate = set_of(text, &four_runs()).unwrap().0.estimate(0).unwrap();
        assert_eq!((&*estimate.text(), &*estimate.notes().join("; ")), (expected, note), "{text}");
    }
}

#[test]
fn measures_combine_the_values_of_runs() {
    let runs = four_runs();
    for (text, value, unit, missing) in [
        ("messages.total", 11.0, Unit::Count, 0),
        (" mean( messages.total ) ", 11.0, Unit::Count, 0),
        ("min(messages.total)", 2.0, Unit::Count, 0),
        ("p50(convergence.time)", 1.0, Unit::Seconds, 0),
        ("messages.total / (nodes - 2)", 5.5, Unit::Count, 0),
        ("max(messages.total / nodes)", 5.5, Unit::Count, 0),
        ("max(messages.total, 10)", 13.5, Unit::Count, 0),
        ("max(max(messages.total, 10))", 22.0, Unit::Count, 0),
        ("(messages.total) * 2 - floor(messages.total)", 11.0, Unit::Count, 0),
        ("floor(messages.total / 3)", 3.25, Unit::Count, 0),
        ("convergence.time / 2 + 1s", 1.5, Unit::Seconds, 1),
        ("p75(3*convergence.time)", 4.5, Unit::Seconds, 0),
        ("messages.total / (messages.total - 2)", (8.0 / 6.0 + 1.2 + 1.1) / 3.0, Unit::Count, 1),
        ("rate(messages.total >= 2*nodes)", 0.75, Unit::Ratio, 0),
        ("rate(convergence.time <= 1s)", 0.5, Unit::Ratio, 0),
        ("rate(convergence.time > 1s)", 0.5, Unit::Ratio, 0),
        ("rate(1s >= convergence.time)", 0.5, Unit::Ratio, 0),
        ("rate(2s - convergence.time >= 1s)", 0.5, Unit::Ratio, 0),
        ("rate(availability > 0 or messages.total > 10)", 1.0, Unit::Ratio, 2),
        ("rate(converges and messages.total < 10)", 0.25, Unit::Ratio, 0),
        ("rate(p99(convergence.time) <= 1s with 99% confidence)", 0.5, Unit::Ratio, 0),
        ("rate(p99(op.latency, over = operations) > 3ms)", 1.0, Unit::Ratio, 0),
        ("max(messages.total) * 2", 44.0, Unit::Count, 0),
        ("max(messages.total / convergence.time)", 44.0, Unit::Count, 0),
        ("min(ln(messages.total - 2) / ln(6))", 1.0, Unit::Count, 1),
        ("rate(converges)", 0.5, Unit::Ratio, 0),
        ("availability(minority)", 0.25, Unit::Ratio, 0),
        ("p99(op.latency, over = runs)", 0.0025, Unit::Seconds, 0),
        ("p99(op.latency)", 0.004, Unit::Seconds, 0),
        ("p90(availability(minority))", 0.25, Unit::Ratio, 0),
    ] {
        let (estimate, found) = evaluate(text, &runs).unwrap_or_else(|reason| panic!("{text}: {reason}"));
        let measured = estimate.value.unwrap();
        assert!((measured - value).abs() < 1e-9, "{text}: {measured}");
        assert_eq!((found, 4 - estimate.count), (unit, missing), "{text}");
    }
}

#[test]
fn intervals_need_several_runs() {
    let run = || Run(8.0, None, Verdict::Ok);
    let one = evaluate("messages.total", &[run()]).unwrap().0;
    assert_eq!((one.value, one.interval, one.standard_error), (Some(8.0), None, None));
    let two = evaluate("messages.total", &[run(), run()]).unwrap().0;
    assert_eq!((two.interval.unwrap().high, two.standard_error), (f64::INFINITY, Some(0.0)));
    let never = evaluate("rate(messages.total > 9)", &[run(), run()]).unwrap().0;
    assert_eq!(never.value, Some(0.0));
    assert_eq!([0.5, 0.0].map(|expected| never.standard_error_under(expected)), [0.125f64.sqrt(), 0.0].map(Some));
    assert!(never.interval.is_some_and(|interval| interval.low == 0.0 && interval.high > 0.6), "{never:?}");
    let max = evaluate("max(messages.total)", &[run(), run()]).unwrap().0;
    assert_eq!((max.interval, max.standard_error), (None, None));
    let none = evaluate("convergence.time", &[run(), run()]).unwrap().0;
    assert_eq!((none.value, none.interval, none.count), (Some(f64::INFINITY), None, 2));
}

#[test]
fn malformed_measures_are_rejected_with_a_position() {
    for (text, expected) in [
        ("messages.totl", r#""messages.totl": "messages.totl" is not a metric; did you mean "messages.total"?"#),
        ("men(messages.total)", r#""men": "men" is not a statistic or a function; did you mean "mean"?"#),
        ("p99(messages.total", r#""l": expected ")", found the end"#),
        ("max(messages.total", r#""l": expected ")", found the end"#),
        ("p99(messages.total) + 1", r#""p99(messages.total)": p99(messages.total) is not a metric of one run"#),
        ("p99(op.latency, over = operations 2)", r#""2": expected ")""#),
        ("mean()", r#"")": expected a metric"#),
        ("messages.total messages.total", r#""messages.total": unexpected "messages.total"; write one of"#),
        ("fanout + 1", r#""fanout + 1": the measure uses no metric"#),
        ("bytes.total * bytes.total", r#""bytes.total * bytes.total": cannot multiply a size by a size"#),
        ("rate(bytes.total)", r#""bytes.total": bytes.total does not count events"#),
        ("rate(1 < messages.total < 9)", r#""<": comparisons cannot be chained"#),
        ("rate(converges and ops.ok)", r#""ops.ok": "ops.ok" is not a condition"#),
        ("rate(ops.ok < op.latency)", r#""ops.ok < op.latency": cannot compare a plain number and a time"#),
        ("sqrt(bytes.total)", r#""bytes.total": sqrt takes a plain number, not a size"#),
        ("availability(both)", r#""both": "both" is neither a side nor a kind of operation"#),
    ] {
        match evaluate(text, &[]) {
            Err(error) => assert!(error.starts_with(expected), "{text}: {error}"),
            Ok(_) => panic!("{text} was accepted"),
        }
    }
    assert!(evaluate(&"(".repeat(100_000), &[]).is_err());
}

#[test]
fn the_range_of_an_expression_contains_its_value_for_all_numbers_in_the_ranges_of_its_operands() {
    let ranges = [(0.0, 0.0), (2.0, 2.0), (0.0, 3.0), (1.0, 4.0), (2.0, f64::INFINITY)].map(|(low, high)| Range { low, high });
    let numbers_in =
        |range: Range| [0.0, 0.5, 1.0, 2.0, 2.5, 3.0, 4.0, 9.0].into_iter().filter(move |it| range.including(*it) == range);
    let run_with = |x: Value, y: Value| {
        let mut run = RunRow { metrics: vec![("ops.ok", x.listed), ("ops.refused", y.listed)], ..RunRow::default() };
        run.notes.set_value("ops.ok", x);
        run.notes.set_value("ops.refused", y);
        run
    };
    let numbers = [
        "x + y",
        "x - y",
        "(x - 2) * (y - 3)",
        "x / (y - 2.5)",
        "abs(x - 2.5) + y",
        "(x - 2) ^ 2 + y",
        "2 ^ -x * y",
        "min(x, y)",
    ];
    let conditions = ["x == y", "x < y", "not (x > 1 and y <= 2)", "x == 2.5 or y > 3"];
    for text in numbers.into_iter().chain(conditions) {
        let with_metrics = text.replace('x', "ops.ok").replace('y', "ops.refused");
        let formula = with_scope(|scope| Names::new(Place::Table, Some(*scope), &[]).parse(&with_metrics)).unwrap();
        let read = |run: &RunRow| formula.read(true, &|metric| run.value(metric));
        for (xs, ys) in ranges.into_iter().flat_map(|xs| ranges.map(|ys| (xs, ys))) {
            let whole = read(&run_with(Value::point(xs.low).within(xs), Value::point(ys.low).within(ys))).expect(text).range;
            for (x, y) in numbers_in(xs).flat_map(|x| numbers_in(ys).map(move |y| (x, y))) {
                let Some(exact) = read(&run_with(Value::point(x), Value::point(y))) else { continue };
                assert_eq!(whole.including(exact.range.low), whole, "{text} at {x} in {xs:?}, and {y} in {ys:?}");
            }
        }
    }
}
