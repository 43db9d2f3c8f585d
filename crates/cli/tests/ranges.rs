//! Tests the ranges of `--vary`, and the numbers that a sweep stores for varied durations, sizes and rates.
#![cfg(feature = "parquet")]

use crate::common::{TestFolder, assert_contains, check, sample, words};
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use quorate_lab_core::sweep::Axis;
use serde_json::json;

const SCENARIO: &str = "schema = 1\nname = \"s\"\nduration = \"1s\"\nnodes = 3\n\n[protocol.gossip]\ninterval = \"100ms\"\n\n\
    [workload.updates]\nat = \"0s\"\nfrom = 0\n";

fn expand(values: &str) -> Result<Vec<String>, String> {
    Axis::parse(&format!("key={values}")).map(|axis| axis.values)
}

#[test]
fn ranges_include_both_ends() {
    for (range, values) in [
        ("0..0.4 step 0.1", "0,0.1,0.2,0.3,0.4"),
        (" 3 .. 9  step  2 ", "3,5,7,9"),
        ("9..3 step 2", "9,7,5,3"),
        ("9..3 step -3", "9,6,3"),
        ("3..3 step 1", "3"),
        ("-0.5..0.5 step 0.5", "-0.5,0,0.5"),
        ("1_000..3_000 step 1e3", "1000,2000,3000"),
        ("0..15% step 5%", "0,0.05,0.1,0.15"),
        ("0..20ms step 10ms", "0ms,10ms,20ms"),
        ("\"1ms\"..\"2ms\" step \"0.5ms\"", "1ms,1.5ms,2ms"),
        ("500ms..1.5s step 250ms", "500ms,750ms,1s,1.25s,1.5s"),
        ("40s..2m step 20s", "40s,1m,80s,100s,2m"),
        ("-10ms..10ms step 10ms", "-10ms,0ms,10ms"),
        ("100/s..300/s step 100/s", "100/s,200/s,300/s"),
        ("40/min..2/s step 20/min", "40/min,1/s,80/min,100/min,2/s"),
        ("512B..2KiB step 512B", "512B,1KiB,1536B,2KiB"),
        ("1ms..1s log 7", "1ms,3.16ms,10ms,31.6ms,100ms,316ms,1s"),
        ("1us..1s log 7", "1us,10us,100us,1ms,10ms,100ms,1s"),
        ("1s..1ms log 4", "1s,100ms,10ms,1ms"),
        ("1.2345ms..6.789ms log 3", "1.2345ms,2.89ms,6.789ms"),
        ("1..1000 log 7", "1,3,10,32,100,316,1000"),
        ("1.0..10.0 log 3", "1,3.16,10"),
        ("100.0..101.0 log 3", "100,100.5,101"),
        ("1024..16384 log 5", "1024,2048,4096,8192,16384"),
        ("1e-6..1e-4 log 3", "0.000001,0.00001,0.0001"),
        ("0.1%..10% log 5", "0.001,0.00316,0.01,0.0316,0.1"),
        ("100/s..10000/s log 5", "100/s,316/s,1000/s,3160/s,10000/s"),
        ("1KiB..1MiB log 6", "1KiB,4KiB,16KiB,64KiB,256KiB,1MiB"),
        ("1B..100B log 5", "1B,3B,10B,32B,100B"),
        ("1KiB..10KiB log 3", "1KiB,3240B,10KiB"),
        ("10Mbit/s..1Gbit/s log 5", "10Mbit/s,31.6Mbit/s,100Mbit/s,316Mbit/s,1Gbit/s"),
        ("0,0.001..0.1 log 3,0.5", "0,0.001,0.01,0.1,0.5"),
        ("1..3 step 1,3..9 step 3,9", "1,2,3,6,9"),
        ("1000ms,1s..2s step 1s", "1000ms,2s"),
    ] {
        assert_eq!(expand(range).map(|values| values.join(",")).as_deref(), Ok(values), "{range}");
    }
}

#[test]
fn other_values_with_two_dots_stay_one_value() {
    for value in ["0..3", "1ms..1s", "0..n - steps", "0..2 * n", "\"0..4 step 1\"", "[\"0..4 step 1\"]", "../old log 2.csv"] {
        assert_eq!(expand(value), Ok(vec![value.to_string()]));
    }
}

#[test]
fn logarithmic_values_are_close_to_equal_ratios() {
    for (first, last) in [(0.001_f64, 1.0), (0.5, 0.51), (7.0, 123_456.789), (900.0, 0.02)] {
        for count in [2, 3, 10, 57, 400] {
            let axis = Axis::parse(&format!("key={first:?}..{last:?} log {count}")).unwrap();
            let numbers = axis.numbers().unwrap();
            assert_eq!((numbers.len(), numbers[0], numbers[count - 1]), (count, first, last));
            let spacing = (last / first).ln() / (count - 1) as f64;
            for (index, number) in numbers.iter().enumerate() {
                let error = (number / first).ln() / spacing - index as f64;
                assert!(error.abs() <= 0.051, "{}", axis.text());
            }
        }
    }
}

#[test]
fn invalid_ranges_are_explained() {
    for (range, message) in [
        ("0..1 step 0.3", "steps of 0.3 from 0 miss 1; end at 0.9 or 1.2"),
        ("0..10% step 3%", "end at 9% or 12%"),
        ("0..1 step 2", "the step 2 is longer than the range"),
        ("0..1 step 0", "the step must not be 0"),
        ("0..1 step -1", "leads away from 1"),
        ("0..1 step", "a number is missing"),
        ("..1 step 1", "a number is missing"),
        ("1..n step 1", "\"n\" is not a number"),
        ("0..1 by 0.1", "unexpected \"by 0.1\"; write a range as in '0..0.4 step 0.1'"),
        ("1..10ms step 1ms", "1 is a plain number, but 10ms is a time"),
        ("1ms..1KB log 3", "1ms is a time, but 1KB is a size"),
        ("0..40% step 10", "40% is a percentage, but 10 is a plain number"),
        ("1ms..1sec log 3", "\"1sec\" has an unknown unit"),
        ("0..1 log 3", "a logarithmic range cannot include 0"),
        ("1..-1 log 3", "a logarithmic range cannot include -1"),
        ("1..10 log 1", "log takes the number of values, from 2 to 10000"),
        ("1..10 log 2.5", "log takes the number of values"),
        ("1s..1000ms log 2", "the ends of the range are equal"),
        ("1..10 log 10", "write fewer than 10 values, or 1.0..10.0 for fractions"),
        ("0..1s step 1ns", "the range has 1000000001 values, but the maximum is 10000"),
        ("1e-30..1e30 step 1e-30", "too many digits"),
        ("1e-300..1 log 3", "too many digits"),
        ("1..3 step 1,2,2", "the value 2 appears twice"),
    ] {
        assert_contains(&expand(range).expect_err(range), &[message]);
    }
}

#[test]
fn a_range_runs_as_the_list_of_its_values() {
    let folder = TestFolder::with("s.toml", SCENARIO);
    let cases = ["sweep s.toml --seeds 3 --out out", "plot s.toml --seeds 3", "plot s.toml --seeds 3 --kind latency"];
    for command in sample(1, cases) {
        let run = |vary: &str| {
            folder
                .run(&[&words(command)[..], &["--vary", vary]].concat())
                .success()
                .replace(&format!("'{vary}'"), vary)
                .replace(vary, "")
        };
        assert_eq!(run("network.loss=0..30% step 10%"), run("network.loss=0,0.1,0.2,0.3"), "{command}");
    }
}

#[test]
fn the_command_says_how_to_write_a_range() {
    let folder = TestFolder::with("s.toml", SCENARIO);
    for command in sample(1, ["sweep s.toml --seeds 3 --out out", "plot s.toml"]) {
        for (vary, message) in [
            (words("--vary network.loss=0..0.4 step 0.1"), "needs quotes: --vary 'network.loss=0..0.4 step 0.1'"),
            (words("--vary=nodes=2..4 step 1,8..32 log 3"), "needs quotes: --vary 'nodes=2..4 step 1,8..32 log 3'"),
            (words("--vary nodes=3..9"), "3..9 is one value; for a range, write --vary 'nodes=3..9 step STEP'"),
            (vec!["--vary", "network.loss=0..2 step 0.5"], "--vary network.loss=0..2 step 0.5: 1.5: network.loss: "),
            (vec!["--vary", "nodes=1..2000 step 1", "--vary", "network.loss=0..1 step 0.001"], "more than 1000000 points"),
        ] {
            check(&folder.run(&[words(command), vary].concat()), 2, &[message]);
        }
    }
    assert!(!folder.path("out").exists());
}

#[test]
fn varied_quantities_are_also_stored_as_numbers() {
    let parameters = "[parameters]\nsize = \"1B\"\nrate = \"1/s\"\n\n[expect]\nsmall = \"bytes.total <= size * rate * 1h\"\n";
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}\n{parameters}"));
    let mut command = words("sweep s.toml --seeds 1 --out out");
    for vary in [
        "network.latency=1ms..10ms log 3,{ uniform = [\"1ms\", \"9ms\"] }",
        "nodes=3",
        "parameters.size=\"2KiB\"",
        "parameters.rate=30/min",
        "network.bandwidth=8Mbit/s",
    ] {
        command.extend(["--vary", vary]);
    }
    check(&folder.run(&command), 0, &[]);
    let names = "network.latency_seconds,parameters.size_bytes,parameters.rate_per_second,network.bandwidth_bytes_per_second";
    let latencies = [Some(0.001), Some(0.00316), Some(0.01), None];

    for file in ["out/summary.csv", "out/verdicts.csv"] {
        let text = folder.read(file);
        assert!(text.lines().next().unwrap().contains(&format!(",{names},")), "{text:.400}");
        for (start, seconds) in [("1ms,3,", "0.001"), ("3.16ms,3,", "0.00316"), ("\"{ uniform", "")] {
            let line = text.lines().find(|line| line.starts_with(start)).unwrap();
            assert!(line.contains(&format!(",{seconds},2048,0.5,1000000,")), "{line}");
        }
    }

    let part = SerializedFileReader::new(std::fs::File::open(folder.path("out/part-00000.parquet")).unwrap()).unwrap();
    let rows: Vec<_> = part.get_row_iter(None).unwrap().map(|row| row.unwrap().into_columns()).collect();
    assert_eq!((rows.len(), &rows[1][0].1), (4, &Field::Str("3.16ms".to_string())));
    for (row, seconds) in rows.iter().zip(latencies) {
        let fields = [seconds, Some(2048.0), Some(0.5), Some(1e6)].map(|number| number.map_or(Field::Null, Field::Double));
        let expected: Vec<_> = names.split(',').map(str::to_string).zip(fields).collect();
        assert_eq!(row[row.len() - 5..row.len() - 1], expected);
    }

    let point = &folder.json(&["merge", "out"])["verdicts"][1];
    assert_eq!(point["vary"][0], "network.latency=3.16ms");
    let quantities = json!({
        "network.latency": { "value": 0.00316, "unit": "s" },
        "nodes": { "value": 3.0, "unit": "" },
        "parameters.size": { "value": 2048.0, "unit": "bytes" },
        "parameters.rate": { "value": 0.5, "unit": "1/s" },
        "network.bandwidth": { "value": 1e6, "unit": "bytes/s" },
    });
    assert_eq!(point["quantities"], quantities);
}
