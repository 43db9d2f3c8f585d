//! Tests what a paper needs: figures with a metric on each axis, bounds, the user's own texts, overloaded points, and LaTeX.

use crate::common::{TestFolder, assert_contains, check, is_thorough, sample, tables, words};
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{SweepChart, SweepFigureOptions, SweepMeasure, SweepSource, SweepTable};
use quorate_lab_core::sweep::{Axis, Column, Manifest, Partitioning};
use quorate_run::estimate::{Estimate, Statistics};
use quorate_scenario::metrics::{Unit, stored::meaning_of};
use quorate_scenario::statistics::Interval;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::process::Command;

const SERVER: &str = r#"schema = 1
name = "server"
duration = "2s"
nodes = 1
[parameters]
load = "50/s"
[protocol.local]
[hosts]
service = "2ms"
[[workload.clients]]
until = "1s"
rate = "load"
mix = { reads = 1 }
[expect]
fast = "mean(op.latency_p99) <= 400ms"
"#;
/// The loads are out of order, and their key is not the first.
const GRID: &str = "s.toml --vary hosts.service=1ms,4ms --vary parameters.load=200/s,20/s,100/s --seeds 3";
const CURVES: &str = "--x ops.goodput --y op.latency_p50,op.latency_p99";

type Row = BTreeMap<String, String>;

fn parse_csv(csv: &str) -> Vec<Row> {
    let cells = |line: &str| line.split(',').map(str::to_string).collect::<Vec<_>>();
    let header = cells(csv.lines().next().unwrap());
    csv.lines().skip(1).map(|line| header.iter().cloned().zip(cells(line)).collect()).collect()
}

fn with_sweep() -> TestFolder {
    let folder = TestFolder::with("s.toml", SERVER);
    folder.run(&words(&format!("sweep {GRID} --out out"))).success();
    folder
}

/// Returns the texts of the figure, and its data.
#[track_caller]
fn draw(folder: &TestFolder, line: &str, more: &[&str]) -> (Vec<String>, Vec<Row>) {
    folder.run(&[&words("plot -o f.svg --data f.csv"), &words(line), more].concat()).success();
    (texts(&folder.read("f.svg")), parse_csv(&folder.read("f.csv")))
}

fn texts(svg: &str) -> Vec<String> {
    Regex::new(">([^<]*)</text>").unwrap().captures_iter(svg).map(|found| found[1].to_string()).collect()
}

#[track_caller]
fn assert_has(texts: &[String], expected: &[&str]) {
    assert!(expected.iter().all(|text| texts.iter().any(|found| found == text)), "{expected:?} in {texts:?}");
}

#[test]
fn curves_follow_the_varied_rate_and_show_the_numbers_of_the_summary() {
    let folder = with_sweep();
    let (texts, rows) = draw(&folder, &format!("out {CURVES}"), &[]);
    assert_has(&texts, &["service 1 ms", "service 4 ms", "median", "99th percentile", "latency", "10 ms", "goodput (ops/s)"]);
    let summary = parse_csv(&folder.read("out/summary.csv"));
    let mut rows = rows.iter();
    for metric in ["op.latency_p50", "op.latency_p99"] {
        for (service, load) in [1, 4].into_iter().flat_map(|service| [20, 100, 200].map(|load| (service, load))) {
            let is_point =
                |row: &&Row| row["hosts.service"] == format!("{service}ms") && row["parameters.load"] == format!("{load}/s");
            let reported = |metric: &str| summary.iter().filter(is_point).find(|row| row["metric"] == metric).unwrap();
            let (row, x, y) = (rows.next().unwrap(), reported("ops.goodput"), reported(metric));
            assert_eq!(row["line"], format!("service {service} ms: mean of {metric}"));
            assert_eq!(
                [&row["x"], &row["x_high"], &row["y"], &row["high"]],
                [x, y].map(|of| [&of["mean"], &of["mean_high"]]).concat()[..]
            );
            let described = ["x_unit", "y_unit", "varied", "varied_unit"].map(|column| row[column].as_str());
            assert_eq!(described, ["1/s", "s", &load.to_string(), "1/s"]);
        }
    }
    if is_thorough() {
        assert_eq!(
            draw(&folder, &format!("{GRID} --x ops.goodput --y op.latency_p50 --y op.latency_p99"), &[]),
            draw(&folder, "out", &words(CURVES))
        );
    }
}

#[test]
fn keys_with_units_are_numbers_and_each_unit_has_a_panel() {
    let folder = with_sweep();
    let (texts, rows) = draw(&folder, "out --x parameters.load --at hosts.service=4ms --y op.latency,hosts.busy_max", &[]);
    assert_has(&texts, &["20/s", "200/s", "mean latency (ms)", "busy time of the busiest host (%)"]);
    let found: Vec<String> = rows.iter().map(|row| format!("{} {} {}", row["x"], row["x_unit"], row["y_unit"])).collect();
    assert_eq!(found, ["20 1/s s", "100 1/s s", "200 1/s s", "20 1/s ratio", "100 1/s ratio", "200 1/s ratio"]);
    let (texts, rows) = draw(&folder, "s.toml --vary hosts.egress=1MB/s,1Gbit/s --seeds 2", &[]);
    assert_has(&texts, &["1 MB/s", "1 Gbit/s"]);
    assert_eq!([&rows[1]["x"], &rows[1]["x_unit"]], ["125000000", "bytes/s"]);
}

#[test]
fn users_choose_texts_units_ranges_and_bounds() {
    let folder = with_sweep();
    let own = ["--title", "", "--note", "", "--x-label", "Throughput (kops/s)", "--y-label", "Delay", "--y-range", "0..500ms"];
    let legend =
        ["--legend", "service 1 ms=Fast, new,service 4 ms=Slow", "--legend", "median=", "--legend", "overloaded=Saturated"];
    let line = format!("out {CURVES} --bound SLO=30ms --bound fast --bound 150/s --y-scale linear");
    let (texts, rows) = draw(&folder, &line, &[&own[..], &legend].concat());
    assert_eq!(texts[..6], ["Fast, new", "Slow", "99th percentile", "bound: 400 ms", "SLO: 30 ms", "bound: 150/s"]);
    assert_has(&texts, &["Delay (ms)", "500", "0.20"]);
    assert_eq!(texts.last().unwrap(), "Throughput (kops/s)");
    let values = |line: &str, column: &str| {
        rows.iter().filter(|row| row["line"] == line).map(|row| row[column].clone()).collect::<Vec<_>>()
    };
    assert_eq!(values("SLO", "y"), ["0.03", "0.03"]);
    assert_eq!([&values("bound", "y")[0], &values("bound", "x")[2]], ["0.4", "150"]);
    assert_eq!(rows, draw(&folder, &line, &[]).1, "texts do not change the data");
    let (texts, _) = draw(&folder, "s.toml --kind latency --bound 5ms --x-range ..10ms", &["--y-label", "CDF"]);
    assert_has(&texts, &["bound: 5 ms", "CDF (%)"]);
}

#[test]
fn wrong_flags_are_rejected_before_anything_runs() {
    let folder = TestFolder::with("s.toml", SERVER);
    let cases = [
        ("plot --x ops.godput", "did you mean \"ops.goodput\"?"),
        ("plot --x parameters.lod", "did you mean \"parameters.load\"?"),
        ("plot --y op.latency,op.latency", "appears twice"),
        ("plot --y op.latency,", "a measure is empty"),
        ("plot --bound 200", "takes a duration such as 200ms"),
        ("plot --bound 2parsec", "unknown unit"),
        ("plot --bound slow", "an expectation with a bound: fast"),
        ("plot --bound fast --y ops.goodput", "add --y fast"),
        ("plot --y-range 1KB..2KB", "takes a duration"),
        ("plot --y-range 2s..1s", "the first end must be below"),
        ("plot --y-range 0..1s --y-scale log", "must be above 0"),
        ("plot --y-label a --y-label b", "has only 1"),
        ("plot --legend raft=Raft", "the entries are \"99th percentile latency\""),
        ("sweep --out o --format latex --columns op.latenci", "did you mean \"op.latency\"?"),
        ("sweep --out o --columns op.latenci", "did you mean \"op.latency\"?"),
        ("sweep --out o --format latex --shard 1/2", "give it to quorate merge"),
    ];
    for (flags, message) in sample(4, cases) {
        check(&folder.run(&words(&format!("{flags} s.toml --vary parameters.load=1/s,2/s --seeds 90000000"))), 2, &[message]);
    }
    check(&folder.run(&words("plot s.toml --bound fast")), 2, &["--bound with a name instead of a value has no effect"]);
}

/// The means at each load, over four runs, of the columns of [`constructed_sweep`].
const MEANS: [[f64; 4]; 4] =
    [[100.0, 0.01, 1.0, 0.0], [200.0, 0.02, 0.9, 0.25], [240.0, 0.03, 0.5, 0.5], [220.0, 60.0, 0.1, 1.0]];

fn constructed_sweep() -> Manifest {
    let columns = [
        ("ops.goodput", Unit::Count),
        ("op.latency", Unit::Seconds),
        ("availability", Unit::Ratio),
        ("ops.overloaded", Unit::Ratio),
    ];
    Manifest {
        quorate: String::new(),
        plan: Digest(0),
        scenario: "constructed".to_string(),
        file: String::new(),
        set: Vec::new(),
        axes: vec![Axis::parse("load=100/s,200/s,300/s,400/s").unwrap()],
        seeds: 4,
        first_seed: 1,
        columns: columns.map(|(name, unit)| Column { name: name.to_string(), unit, meaning: meaning_of(name, None) }).into(),
        partitioning: Partitioning::new(16, 1),
    }
}

/// Each interval reaches from minus half the mean to one and a half times the mean.
fn read(measures: &[&SweepMeasure]) -> Result<Vec<Vec<Estimate>>, String> {
    let estimate = |mean: f64, column: &Column| {
        let interval = Some(Interval { low: -0.5 * mean, high: 1.5 * mean });
        let statistics = Statistics { value: Some(mean), interval, count: 4, ..Statistics::default() };
        Estimate::of(statistics, column.unit, column.metric().support())
    };
    let of_measure = |measure: &&SweepMeasure| {
        MEANS.map(|means| estimate(means[measure.column.unwrap()], &measure.manifest.columns[0])).into()
    };
    Ok(measures.iter().map(of_measure).collect())
}

#[test]
fn overloaded_points_are_marked_and_intervals_stay_in_range() {
    let options =
        SweepFigureOptions { x: Some("ops.goodput".into()), y: Some("op.latency,availability".into()), ..Default::default() };
    let manifest = constructed_sweep();
    let source = SweepSource::without_plans(&manifest, &[]);
    let [chart, _] = SweepChart::new(source, &options).unwrap().draw(&[], &mut read).unwrap();
    let rows = parse_csv(&chart.to_csv());
    let column = |name: &str| rows.iter().map(|row| row[name].as_str()).collect::<Vec<_>>();
    assert_eq!(column("overloaded"), ["0", "0", "1", "1"].repeat(2));
    assert_eq!([column("low"), column("x_low")], [["0"; 8]; 2]);
    assert_eq!((column("y")[3], &column("high")[4..7]), ("60", &["1", "1", "0.75"][..]));
    // The axis is in milliseconds and ends at 30, although the last point is at a minute.
    let texts = texts(&chart.to_svg());
    let ticks = texts.iter().skip_while(|text| *text != "mean latency (ms)").skip(1).take(5);
    assert_eq!(ticks.collect::<Vec<_>>(), ["0", "10", "20", "30", "0"]);
    assert_has(&texts, &["overloaded"]);
    assert_contains(&chart.note, &["growing backlog: 2 points"]);

    let table = SweepTable::new(source, &["availability".to_string()]).unwrap().measure(&[], &mut read).unwrap().to_latex();
    assert_contains(&table, &["200/s &  & 90.0", "[}0.0,\\,100.0]", "300/s & $\\dagger$ & 50.0", "$\\dagger$ Overloaded"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn expressions_are_evaluated_for_each_run_with_their_units() {
    let folder = with_sweep();
    let values = |y: &str, column: &str| -> Vec<f64> {
        let (_, rows) = draw(&folder, "out --x parameters.load --at hosts.service=4ms", &["--y", y]);
        rows.iter().map(|row| row[column].parse().unwrap()).collect()
    };
    let (busy, goodput) = (values("hosts.busy_max", "y"), values("ops.goodput", "y"));
    let cases = [
        ("1 - hosts.busy_max", "y", busy.iter().map(|busy| 1.0 - busy).collect::<Vec<_>>()),
        ("1 - hosts.busy_max", "high", values("hosts.busy_max", "low").iter().map(|low| 1.0 - low).collect()),
        ("ops.goodput / load", "y", goodput.iter().zip([20.0, 100.0, 200.0]).map(|(goodput, load)| goodput / load).collect()),
        ("max(op.latency + 1s)", "y", values("max(op.latency, over = runs)", "y").iter().map(|latency| latency + 1.0).collect()),
        ("max(op.latency, 10s)", "y", vec![10.0; 3]),
        ("(load * hosts.service) * (2)", "y", vec![0.16, 0.8, 1.6]),
    ];
    for (expression, column, expected) in sample(2, cases) {
        let found = values(expression, column);
        assert!(found.len() == 3 && found.iter().zip(&expected).all(|(a, b)| (a - b).abs() < 1e-9), "{expression}: {found:?}");
    }
    let (texts, rows) = draw(&folder, "out", &["--x", "ops.ok / 1s", "--y", "1 - availability"]);
    assert_has(&texts, &["1 − successful operations (%)"]);
    assert_eq!([&rows[0]["x_unit"], &rows[0]["y_unit"]], ["1/s", "ratio"]);
    let errors = [
        ("1 - op.latency", "cannot add or subtract"),
        ("1 - availabilty", "did you mean \"availability\"?"),
        ("p99(op.latency) * 2", "a statistic must enclose the whole expression"),
        ("1 + 1", "uses no metric"),
    ];
    for (expression, message) in sample(2, errors) {
        check(&folder.run(&["plot", "out", "--y", expression]), 2, &[message]);
    }
}

/// The centres of the circles, which are the markers of the first curve.
fn circles(svg: &str) -> Vec<(i32, i32)> {
    let circle = Regex::new(r#"<circle cx="(\d+)" cy="(\d+)""#).unwrap();
    circle.captures_iter(svg).map(|found| (found[1].parse().unwrap(), found[2].parse().unwrap())).collect()
}

#[test]
fn markers_stand_above_their_ticks_and_equal_runs_have_no_bar() {
    let folder = with_sweep();
    let (texts, rows) = draw(&folder, "out --x parameters.load --y availability", &[]);
    let svg = folder.read("f.svg");
    let tick = Regex::new(r#"<text x="(\d+)"[^>]*>\d+/s<"#).unwrap();
    let ticks: Vec<i32> = tick.captures_iter(&svg).map(|found| found[1].parse().unwrap()).collect();
    assert_eq!(circles(&svg)[1..].iter().map(|(x, _)| *x).collect::<Vec<_>>(), ticks);
    assert!(rows.iter().all(|row| row["y"] == "1" && row["low"].is_empty()), "{rows:?}");
    assert_contains(&texts.join(" "), &["unless all runs agree"]);
}

#[test]
fn a_point_without_a_value_is_marked_above_the_plot() {
    let options = SweepFigureOptions { y: Some("availability".into()), ..Default::default() };
    let mut without_third = |measures: &[&SweepMeasure]| {
        let mut lists = read(measures)?;
        lists.iter_mut().for_each(|estimates| estimates[2].statistics = Statistics::default());
        Ok::<_, String>(lists)
    };
    let manifest = constructed_sweep();
    let source = SweepSource::without_plans(&manifest, &[]);
    let [chart, _] = SweepChart::new(source, &options).unwrap().draw(&[], &mut without_third).unwrap();
    assert_eq!(chart.plots[0].curves[0].missing, [300.0]);
    let (svg, rows) = (chart.to_svg(), parse_csv(&chart.to_csv()));
    assert_has(&texts(&svg), &["no value"]);
    let [.., second, fourth, _, mark, _] = circles(&svg)[..] else { panic!("{svg}") };
    assert!(mark.1 < second.1 && (2 * mark.0 - second.0 - fourth.0).abs() <= 2, "{svg}");
    assert_eq!(["line", "x", "y"].map(|column| rows[3][column].as_str()), ["no value: mean of availability", "300", ""]);
}

/// A table of each kind, one with hostile texts, and the summary of a sweep.
fn latex_samples(has_comparison: bool) -> Vec<String> {
    let text = r#""[a] \\input{x} 5% #1 a_b & $c ~^ <|> -- \"q\" é≤µ中 \u001b""#;
    let hostile = TestFolder::with_hostile_texts(text, r#""*[x]_\\""#);
    let folder = with_sweep();
    let summary = folder.run(&words("merge out --format latex")).success();
    assert_eq!(folder.run(&words(&format!("sweep {GRID} --out again --format latex"))).success(), summary);
    let table = |line: &str| hostile.run(&words(&format!("table {line} --format latex"))).success();
    let chosen = folder
        .run(&words("merge out --format latex --columns p95(op.latency,over=runs),fast --columns hosts.busy_max"))
        .success();
    let comparison = has_comparison.then(|| table("ladder --quick --seeds 1"));
    [table("table.toml"), table("raft-elections --seeds 2"), summary, chosen].into_iter().chain(comparison).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn latex_escapes_text_and_typesets_units_and_intervals() {
    let expected: [&[&str]; 5] = [
        &[
            r"\caption{{[}a] \textbackslash{}input\{x\} 5\% \#1 a\_b \& \$c \textasciitilde{}\textasciicircum{} $<$\textbar{}$>$ -{}- ",
            r"{``}q'' é$\leq$$\mu${[}U+4E2D] {[}U+001B]}\label{tab:table}",
            r"{*}[x]\_\textbackslash{} (claim) & 5 & ",
        ],
        &[r"\toprule", r"95~\% interval", r"430\,ms", r"{[}0"],
        &[
            "service & load &",
            "goodput (ops/s)",
            "median latency (ms)",
            r"4\,ms & 200/s &",
            "All expectations held",
            r"\addlinespace",
        ],
        &["95th percentile of op.latency; mean(", r"hosts.busy\_"],
        &[r"mechanism &", r"1.2\,ms", "Common claim (wrong)"],
    ];
    for (latex, parts) in latex_samples(is_thorough()).iter().zip(expected) {
        assert_contains(&latex.replace("\\allowbreak{}", ""), parts);
    }
}

/// Asserts that pdfLaTeX accepts the code, and that nothing exceeds its box or the page.
fn compile(class: &str, latex: &str) {
    let document = format!("\\documentclass{class}\\usepackage{{booktabs}}\\begin{{document}}\n{latex}\\end{{document}}\n");
    let folder = TestFolder::with("paper.tex", document);
    let output = Command::new("pdflatex").args(["-halt-on-error", "paper.tex"]).current_dir(folder.path("")).output().unwrap();
    let log = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && !log.contains("Overfull") && !log.contains("too large"), "{class}: {log}");
}

#[test]
#[ignore = "needs pdflatex; scripts/check-latex runs it"]
fn pdflatex_fits_every_table_on_its_pages() {
    let table = |file: &String| {
        crate::common::run(&["table", &crate::common::scenario(file), "--quick", "--seeds", "1", "--format", "latex"]).success()
    };
    let latex = tables().iter().map(table).chain(latex_samples(true)).collect::<Vec<_>>().join("\\clearpage\n");
    ["{article}", "[12pt]{article}", "[twocolumn]{article}"].iter().for_each(|class| compile(class, &latex));
}
