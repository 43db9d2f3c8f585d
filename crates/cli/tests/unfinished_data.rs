//! Tests that the plain fields of every format of data count unfinished runs.
#![cfg(feature = "parquet")]

use crate::common::{TestFolder, assert_contains, words};

const SCENARIO: &str = "schema = 2\nname = 's'\nduration = '5s'\nnodes = 10\nprotocol.gossip = { mode = 'push', fanout = 1 }\n\
    faults = [{ at = '4999ms', pause = 'all' }]\nworkload.updates = { at = '500ms', from = 0 }\nexpect.tail = 'p90(convergence.time) <= 9s'\n";

/// A cell of the first line that contains `marker`. No earlier cell may have a comma.
fn cell<'c>(csv: &'c str, marker: &str, column: &str) -> &'c str {
    let index = csv.lines().next().unwrap().split(',').position(|heading| heading == column).unwrap();
    csv.lines().skip(1).find(|line| line.contains(marker)).unwrap().split(',').nth(index).unwrap()
}

#[test]
fn a_quantile_ranks_unfinished_runs_and_a_mean_has_no_value() {
    let folder = TestFolder::with("s.toml", SCENARIO);
    let columns = "--columns convergence.time,p50(convergence.time),p90(convergence.time)";
    let table = folder.run(&words(&format!("sweep s.toml --seeds 10 --out out {columns} --format csv"))).stdout;
    let metrics = folder.json(&words("run s.toml --seeds 10"))["metrics"].take();
    let reported = &metrics["convergence.time"];
    assert_eq!(&metrics["propagation.max"], reported);
    assert!(reported["never"].as_u64().unwrap() > 1 && reported["p50"].is_f64(), "{reported}");
    let expected = ["", &reported["p50"].to_string(), "inf"];

    let headings: Vec<&str> = table.lines().next().unwrap().split(',').collect();
    assert_eq!([0, 4, 8].map(|index| cell(&table, "", headings[index])), expected);
    let summary = folder.read("out/summary.csv");
    let statistic = |column| cell(&summary, ",convergence.time,", column);
    assert_eq!(["mean", "p50", "p90"].map(statistic), expected);
    assert_eq!(["mean_high", "stddev", "max"].map(statistic), ["", "", "inf"]);
    let verdicts = folder.read("out/verdicts.csv");
    assert_eq!(cell(&verdicts, "tail", "value"), "inf");
    assert!([&table, &summary, &verdicts].iter().all(|csv| !csv.contains("estimate")));

    let json = folder.json(&words(&format!("merge out {columns}")))["table"]["rows"][0]["values"].take();
    assert_eq!([0, 1, 2].map(|index| json[headings[4 * index]]["value"].is_null()), [true, false, true]);
    assert_contains(&folder.run(&words("merge out --columns convergence.time --format latex")).stdout, &["& --"]);
}
