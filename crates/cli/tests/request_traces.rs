//! Replays recorded requests, and compares the results with short independent programs.

use crate::common::{TestFolder, assert_contains, check, effort, items, sample};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::io::Write;

const CACHE: &str = "nodes = 2\nprotocol = 'cache'";
const SERVICE: &str = "nodes = 'auto'\nprotocol.services.service.model.service-time = '100ms'";
const HOST: &str = "nodes = 1\nprotocol = 'gossip'\nhosts.service = '0s'";
const KEYS: &str = "time,op,size,key\n1,get,512,7\n2,get,512,8\n3,get,512,7\n4,set,512,8\n5,get,512,7\n6,get,512,9\n";

/// A folder with the rows in `t.csv`, and the scenario `s.toml`, which lasts for 100 s.
fn folder(rows: impl AsRef<[u8]>, system: &str, workload: &str) -> TestFolder {
    let folder = TestFolder::with("t.csv", rows);
    folder.write("s.toml", format!("schema = 1\nname = 's'\nduration = '100s'\n{system}\n{workload}\n"));
    folder
}

fn trace_with(keys: &str) -> String {
    format!("[workload.trace]\nfile = 't.csv'\n{keys}")
}

/// The operations that a run sends, as in `1s read 7`.
fn sent(folder: &TestFolder) -> Vec<String> {
    check(&folder.run(&["run", "s.toml", "--record", "r.toml"]), 0, &[]);
    let describe = |send: &Value| {
        let kind = ["read", "update", "remove"].into_iter().find(|kind| !send[kind].is_null()).unwrap();
        format!("{} {kind} {}", send["at"].as_str().unwrap(), send[kind])
    };
    let recorded = folder.json(&["show", "r.toml"]);
    items(&recorded["workload"]["clients"]).iter().flat_map(|clients| items(&clients["sends"])).map(describe).collect()
}

fn metric(folder: &TestFolder, name: &str) -> f64 {
    let output = folder.run(&["run", "s.toml", "--format", "json"]);
    output.json()["metrics"][name].as_f64().unwrap_or_else(|| panic!("no {name}: {}", output.stderr))
}

/// A linear congruential generator, which returns a number below its argument.
fn generator() -> impl FnMut(u64) -> u64 {
    let mut state = 1u64;
    move |bound| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    }
}

#[test]
fn a_trace_of_keys_runs_without_further_keys() {
    let folder = folder(KEYS, CACHE, "workload.trace = 't.csv'");
    let report: Value = serde_json::from_str(&folder.run(&["run", "s.toml", "--format", "json"]).success()).unwrap();
    assert_eq!((&report["operations"]["reads"]["ok"], &report["operations"]["writes"]["ok"]), (&json!(5), &json!(1)));
    assert_eq!(report["metrics"]["cache.hit_rate"], 0.4);
    let faster = folder.json(&["run", "s.toml", "--set", "workload.trace.speed=4"]);
    let times: Vec<&Value> = items(&faster["operations"]["listed"]).iter().map(|operation| &operation["invoked"]).collect();
    assert_eq!(json!(times), json!([0.25, 0.5, 0.75, 1.0, 1.25, 1.5]));
}

#[test]
fn the_shapes_of_real_traces_are_read() {
    let twitter = "0,q:a#1,17,0,1,get,0\n0,q:a#2,17,9,1,add,60\n1,q:a#1,17,0,2,gets,0\n1,q:a#2,17,0,2,delete,0\n";
    let windows = "128166372003061629,Read,70000000000\n128166372018061629,Write,512\n";
    let cases = [
        (
            twitter,
            "time = 1\nkey = 2\noperation = 6\nupdates = ['delete']\nspread = true",
            "0s read 0, 500ms update 1, 1s read 0, 1.5s update 1",
        ),
        (twitter, "time = 1\nkey = 2\noperation = 6\nskip = ['delete', 'add']", "0s read 0, 1s read 0"),
        ("TIMESTAMP,key\n2023-11-16 23:59:59.7500000,4\n2023-11-17 00:00:01.0,5\n", "", "0s read 4, 1.25s read 5"),
        ("v,time,op,lbn\n1,5633898,2a,42\n1,5633899,28,43\n", "reads = ['28']\nupdates = ['2a']", "0s update 42, 1s read 43"),
        (windows, "time = 1\ntime-unit = '100ns'\noperation = 2\nkey = 3", "0s read 0, 1.5s update 1"),
        ("ts\tkey\n1700000000000\t7\n1700000000250\t07\n1700000000300\t7\n", "", "0s read 0, 250ms read 1, 300ms read 0"),
        ("\u{feff}Time (ms);Key\r\n0,5;1\r\n1.500,25;2\r\n", "", "500us read 1, 1.50025s read 2"),
        ("timeUs key\n1e3 1\n5ms 2\n", "", "1ms read 1, 5ms read 2"),
        ("gap_s,key\n70,1\n0,2\n0.5,3\n", "speed = 2", "35s read 1, 35s read 2, 35.25s read 3"),
        ("time,key\n3,1\n1,2\n3,3\n2,4\n", "", "1s read 2, 2s read 4, 3s read 1, 3s read 3"),
        ("time,key\n100,1\n200,2\n", "origin = '150s'", "50s read 2"),
        ("date,time,key\n2024-03-31,23:59:59.5,1\n2024-04-01,00:00:01,2\n", "", "0s read 1, 1.5s read 2"),
        ("time,date,key\n23:59:59.5,20240331,1\n00:00:01,20240401,2\n", "time = 'time'", "0s read 1, 1.5s read 2"),
        ("2024-03-31 23:59:59.5 GET 1\n2024-04-01 00:00:01 GET 2\n", "time = 1\nkey = 4", "0s read 1, 1.5s read 2"),
        ("ts,key\n20240331235959,1\n20240401000001500,2\n20240401T000003Z,3\n", "", "0s read 1, 2.5s read 2, 4s read 3"),
        ("ts_us,key\n20240331235959,1\n20240331236959,2\n", "", "0s read 1, 1ms read 2"),
    ];
    for (rows, keys, expected) in sample(4, cases) {
        assert_eq!(sent(&folder(rows, CACHE, &trace_with(keys))).join(", "), expected, "{rows}");
    }
    let mut zipped = GzEncoder::new(Vec::new(), Compression::fast());
    zipped.write_all(b"key\n3\n4\n").unwrap();
    let paced = folder(zipped.finish().unwrap(), CACHE, "[[workload.clients]]\ntrace = 't.csv'\nevery = '2s'\nat = '1s'");
    assert_eq!(sent(&paced), ["3s read 3", "5s read 4"]);
}

#[test]
fn doubtful_traces_get_an_error_or_a_warning() {
    let cases = [
        ("1,7\n2,8\n", CACHE, "", 2, "t.csv:1:1: error: workload.trace.file: the trace has no column of times"),
        ("time,key\n1,7\nx,8\n", CACHE, "", 2, "t.csv:3:1: error: workload.trace.file: cannot read \"x\" as the time"),
        ("2024-03-31 00:59:30 GET 1\n", CACHE, "guess = false", 2, "add time = 1 to the trace for the date in column 1"),
        ("2024-03-31 00:59:30 GET 1\n", CACHE, "time = 1\nkey = 2", 2, "a part of the time, and cannot be the key"),
        ("time,key\n00:59:30,7\n", CACHE, "", 2, "\"00:59:30\" is only a part of the time"),
        ("date,time\n2024-03-31,00:59:30\n2024-03-31,x\n", CACHE, "", 2, "cannot read \"2024-03-31\" and \"x\""),
        ("{\"time\":1}\n{\"time\":2}\n", CACHE, "", 2, "cannot be JSON or JSON Lines; convert it to CSV"),
        ("time,key\n1,7\n", CACHE, "first-key = 4294967290", 2, "the keys go past the last one"),
        ("time\n1\n", CACHE, "first-key = 5", 2, "the trace has no column of keys"),
        ("time,key\n1,7\n2\n", CACHE, "", 2, "the key is missing"),
        ("time,key\n1,a,b\n", CACHE, "", 2, "the first row has only 2 cells"),
        ("time,key\n", CACHE, "", 2, "the trace has no rows"),
        ("time,op\n1,touch\n", CACHE, "", 2, "unknown operation \"touch\"; add reads = [\"touch\"]"),
        ("time,op\n1,delete\n", SERVICE, "", 2, "workload.trace: operation in the trace: "),
        ("time,key\n1,7\n", CACHE, "key = 'kye'", 2, "key = \"kye\", but this row has no such column"),
        ("time_s,key\n1,7\n", CACHE, "time-unit = 'ms'", 2, "\"time_s\" contradicts time-unit"),
        ("time,key\n128166372003061629,7\n", CACHE, "", 2, "the unit of this time is unknown"),
        ("time,service_time\n1,7\n", SERVICE, "", 2, "add a key such as service-unit = \"ms\""),
        ("time,key\n1,7\n", CACHE, "digest = '0'", 2, "restore the file, or remove this key"),
        ("time,key\n2,7\n1,8\n", CACHE, "", 0, "t.csv:3:1: warning: this row is earlier than one before it"),
        ("time,key\n1,7\n1,8\n1,9\n", CACHE, "", 0, "write spread = true to space them over 1s"),
        ("time,user\n1,7\n", SERVICE, "", 0, "these columns are ignored: \"user\""),
        ("time,key\n1,7\n500,8\n", CACHE, "", 0, "the run ends before 1 of the 2 rows, of which the last is due at "),
        ("time,key,service_ms\n1,7,5\n", CACHE, "", 0, "the service times have no effect"),
        ("time,op,size\n1,get,5\n", CACHE, "", 0, "only written values have one"),
        ("time,op,size\n1,set,5\n", SERVICE, "", 0, "services with these options carries no values"),
    ];
    for (rows, system, keys, status, message) in sample(7, cases) {
        check(&folder(rows, system, &trace_with(keys)).run(&["run", "s.toml"]), status, &[message]);
    }
    let cases = [
        ("trace = 't.csv'\nkeys = 5", "the trace has the key of each row"),
        ("trace = 't.csv'\nkeys = { count = 5, first = 100 }", "write first-key = 100 in \"trace\""),
        ("trace = 't.csv'\nmix = { reads = 1 }", "the trace has the operation of each row"),
        ("trace = { file = 't.csv', speed = 2 }\nrate = '1/s'", "sets the pace"),
        ("rate = '1/s'\nkeys = { count = 2, first = 4294967295 }", "from 0 to 4294967294"),
    ];
    for (keys, message) in sample(2, cases) {
        check(&folder(KEYS, CACHE, &format!("[[workload.clients]]\n{keys}")).run(&["run", "s.toml"]), 2, &[message]);
    }
}

#[test]
fn text_keys_are_numbered_across_traces() {
    let clients = |keys: &str, more: &str| {
        let rows: String = keys.split(' ').map(|key| format!("1,{key}\\n")).collect();
        format!("[[workload.clients]]\ntrace = {{ file = \"gap_s,key\\n{rows}\"{more} }}\n")
    };
    let drawn = "[[workload.clients]]\nevery = '1s'\noperations = 1\nmix.reads = 1\nkeys = { count = 1, first = 4 }\n";
    let cases = [
        (clients("x y", ""), "0 1 2 3"),
        (clients("c a", ""), "0 1 2 0"),
        (clients("0 7", ""), "8 9 0 7"),
        (clients("7 a", "") + &clients("7", ""), "8 9 7 8 7"),
        (clients("a 7", ", first-key = 100"), "102 103 100 101"),
        (clients("0 7", ", first-key = 100"), "108 109 100 107"),
        (drawn.to_string(), "5 6 4"),
    ];
    for (other, expected) in sample(2, cases) {
        let folder = folder("", CACHE, &(clients("a b", "") + &other));
        let original = sent(&folder);
        let keys: Vec<&str> = original.iter().map(|sent| sent.rsplit(' ').next().unwrap()).collect();
        assert_eq!(keys.join(" "), expected, "{other}");
        folder.write("s.toml", folder.run(&["show", "s.toml"]).success());
        assert_eq!(sent(&folder), original, "{other}");
    }
}

#[test]
#[ignore = "slow: a trace counts as long only above 200,000 rows"]
fn copies_of_long_traces_keep_the_numbers_of_their_keys() {
    let clients = |file: &str| format!("[[workload.clients]]\ntrace = \"{file}\"\nevery = '40s'\n");
    let workload = ["key\\nc\\na\\n", "key\\n5\\n", "t.csv", "u.csv"].map(clients).concat();
    let folder = folder(format!("key\n{}", "a\n".repeat(200_001)), CACHE, &workload);
    folder.write("u.csv", format!("key\nb\n{}", "a\n".repeat(200_000)));
    check(&folder.run(&["run", "s.toml", "--record", "r.toml"]), 0, &[]);
    let recorded = folder.json(&["show", "r.toml"])["workload"]["clients"].take();
    let short = &recorded[0]["sends"];
    assert_eq!(json!([short[0]["read"], short[1]["read"], recorded[3]["trace"]["first-key"]]), json!([8, 6, 6]));
}

#[test]
fn hit_rates_equal_those_of_a_plain_list() {
    let mut draw_below = generator();
    let mut draw_key = || {
        let bound = draw_below(200) + 1;
        draw_below(bound)
    };
    let keys: Vec<u64> = (0..3_000).map(|_| draw_key()).collect();
    let rows: String = keys.iter().map(|key| format!("k{key}\n")).collect();
    for eviction in sample(1, ["lru", "fifo"]) {
        let (mut cached, mut hit_count) = (VecDeque::new(), 0);
        for key in &keys {
            let position = cached.iter().position(|cached| cached == key);
            hit_count += usize::from(position.is_some());
            match position {
                Some(position) if eviction == "lru" => drop(cached.remove(position)),
                Some(_) => continue,
                None if cached.len() == 30 => drop(cached.pop_front()),
                None => {}
            }
            cached.push_back(*key);
        }
        let system = format!("nodes = 2\nprotocol.cache = {{ capacity = 30, eviction = '{eviction}', max-staleness = '0s' }}");
        let clients = "[[workload.clients]]\ntrace = { file = 't.csv', key = 1 }\nthink = '1ms'\nhomes = 1";
        assert_eq!(metric(&folder(&rows, &system, clients), "cache.hit_rate"), hit_count as f64 / 3_000.0, "{eviction}");
    }
}

/// Lindley's recursion for one server. Each request is its gap and its service time.
fn mean_wait(requests: &[(u64, u64)]) -> f64 {
    let (mut backlog, mut total) = (0u64, 0);
    for (gap, service_time) in requests {
        let wait = backlog.saturating_sub(*gap);
        (backlog, total) = (wait + service_time, total + wait);
    }
    total as f64 / requests.len() as f64
}

#[test]
fn waits_equal_those_of_a_plain_queue() {
    let burst: Vec<(u64, u64)> = (0..40).map(|row| (if row < 20 { 1 } else { 1_000 }, 100)).collect();
    let gaps: String = burst.iter().map(|(gap, _)| format!("{gap}\n")).collect();
    let wait = metric(&folder(format!("gap (ms)\n{gaps}"), SERVICE, "workload.trace = 't.csv'"), "service.wait");
    assert!((wait * 1e3 - mean_wait(&burst)).abs() < 1e-3, "{wait}");

    let mut draw_below = generator();
    let requests: Vec<(u64, u64)> = (0..1_000).map(|_| (draw_below(100), draw_below(90))).collect();
    let rows: String = requests.iter().map(|(gap, service_time)| format!("{gap},{service_time}\n")).collect();
    let rows = format!("gap_ms,service_ms\n{rows}");
    for (system, name) in [(SERVICE, "service.wait"), (HOST, "hosts.wait_mean")] {
        let wait = metric(&folder(&rows, system, "workload.trace = 't.csv'"), name);
        assert!((wait * 1e3 - mean_wait(&requests)).abs() < 1e-3, "{name}: {wait}");
    }
    let workers = "nodes = 'auto'\nprotocol.services.service.model.workers = 2";
    folder(&rows, workers, "workload.trace = 't.csv'").run(&["run", "s.toml"]).success();
}

#[test]
fn each_written_value_has_its_own_size() {
    let system = "nodes = 2\nprotocol = 'cache'\nnetwork.bandwidth = '1MB/s'";
    let rows = "time,op,key,size\n1,set,1,1000\n2,set,2,101000\n";
    let report = folder(rows, system, "[[workload.clients]]\ntrace = 't.csv'\nhomes = 1").json(&["run", "s.toml"]);
    let latency = |operation: &Value| operation["completed"].as_f64().unwrap() - operation["invoked"].as_f64().unwrap();
    let latencies: Vec<f64> = items(&report["operations"]["listed"]).iter().map(latency).collect();
    // The second value takes 100 ms longer to reach the database.
    assert!(latencies[0] < 0.01 && (latencies[1] - latencies[0] - 0.1).abs() < 1e-6, "{latencies:?}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn copies_recordings_and_sweeps_keep_the_trace() {
    let rows = "time,op,key,size,service_ms\n100,set,a,100,30\n100,get,a,,20\n100,get,b,,10\n101.251,set,b,900,40\n";
    let system = "nodes = 2\nprotocol = 'cache'\nhosts.service = '1ms'\nparameters.pace = 2";
    let cases = [trace_with("speed = 'pace'"), "[[workload.clients]]\ntrace = { file = 't.csv', speed = 'pace' }".to_string()];
    for workload in sample(1, cases) {
        let folder = folder(rows, system, &workload);
        let digest = |file: &str, set: &str| folder.json(&["run", file, "--set", set])["digest"].take();
        let (usual, slow) = (digest("s.toml", "seed=1"), digest("s.toml", "parameters.pace=0.5"));
        folder.write("copy.toml", folder.run(&["show", "s.toml"]).success());
        folder.write("copy.json", folder.run(&["show", "s.toml", "--format", "json"]).success());
        check(&folder.run(&["run", "s.toml", "--record", "r.toml"]), 0, &[]);
        check(&folder.run(&["sweep", "s.toml", "--vary", "parameters.pace=1,2", "--seeds", "1", "--out", "sweep"]), 0, &[]);
        folder.write("t.csv", "");
        assert_eq!([digest("copy.toml", "seed=1"), digest("copy.json", "seed=1")], [usual.clone(), usual.clone()]);
        assert!(digest("copy.toml", "parameters.pace=0.5") == slow && slow != usual);
        check(&folder.run(&["replay", "r.toml"]), 0, &[]);
    }
}

#[test]
#[ignore = "slow: a trace counts as long only above 200,000 rows"]
fn a_long_trace_is_named_by_its_file() {
    let folder = folder(format!("key\n{}", "1\n".repeat(200_001)), CACHE, "[[workload.clients]]\ntrace = 't.csv'\nevery = '10s'");
    let copy = folder.run(&["show", "s.toml"]).success();
    assert_contains(&copy, &["t.csv", "digest = "]);
    folder.write("copy.toml", copy);
    check(&folder.run(&["run", "copy.toml", "--record", "r.toml"]), 0, &[]);
    folder.write("t.csv", "key\n2\n");
    check(&folder.run(&["run", "copy.toml"]), 2, &["restore the file"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shrinking_finds_the_rows_that_matter() {
    let rows: String = effort(33..=42, 1..=60).map(|row| format!("{row},{}\n", if row == 37 { 1_900 } else { 10 })).collect();
    let workload = "workload.trace = 't.csv'\nexpect.quick = 'hosts.wait_max < 1ms'";
    let folder = folder(format!("time,service_ms\n{rows}"), HOST, workload);
    check(&folder.run(&["shrink", "s.toml", "--out", "small.toml"]), 0, &[]);
    let small = folder.json(&["run", "small.toml"]);
    assert_eq!(small["operations"]["total"], 2, "{}", folder.read("small.toml"));
    assert_eq!(small["metrics"]["hosts.wait_max"], 0.9);
}

#[test]
fn a_population_has_its_own_range_of_keys() {
    let clients = |keys: &str| format!("[[workload.clients]]\nevery = '1s'\noperations = 40\nkeys = {keys}\n");
    let workload = clients("{ count = 2, first = 10 }") + &clients("{ count = 2, first = 20, zipf = 1 }") + &clients("2");
    let folder = folder("", CACHE, &workload);
    let mut keys: Vec<u32> = sent(&folder).iter().map(|sent| sent.rsplit(' ').next().unwrap().parse().unwrap()).collect();
    keys.sort_unstable();
    keys.dedup();
    assert_eq!(keys, [0, 1, 10, 11, 20, 21]);
    assert_eq!(folder.json(&["show", "s.toml"])["workload"]["clients"][0]["keys"], json!({ "count": 2, "first": 10 }));
}

#[test]
fn a_matrix_may_have_a_row_for_each_pair() {
    let show = |rows: &str, keys: &str| {
        let system = "nodes = 3\nregions = ['north', 'south', 'east']\nprotocol = 'quorum-store'";
        folder(rows, system, &format!("[network.matrix]\nfile = 't.csv'\n{keys}")).run(&["show", "s.toml", "--format", "json"])
    };
    let square = show("rtt ms,north,south,east\nnorth,,40,90\nsouth,50,,120\neast,90,120,\n", "").success();
    let accepted = [
        (
            "from,to,bits_per_second,rtt_ms\nnorth,south,9,40\nsouth,north,9,50\nnorth,east,9,90\neast,south,9,120\n",
            "figures = 'round-trip ms'",
        ),
        (",dst,src,One-way (ms)\n0,South,North,20\n1,north,south,25\n2,east,north,45\n3,east,south,60\n", ""),
        ("north\tsouth\t40\nsouth\tnorth\t50\nnorth\teast\t90\nsouth\teast\t120\n", "figures = 'rtt ms'"),
        (
            "a,b,min,avg\nnorth,south,1,40\nsouth,north,1,50\nnorth,east,1,90\nsouth,east,1,120\n",
            "figures = 'rtt ms'\ncolumn = 'avg'",
        ),
        ("from,to,rtt_ms\n2,1,120\n0,1,40\n1,0,50\n0,2,90\n", "figures = 'rtt ms'"),
    ];
    for (rows, keys) in sample(2, accepted) {
        assert_eq!(show(rows, keys).success(), square, "{rows}");
    }
    let refused = [
        ("from,to,min,avg\nnorth,south,1,2\n", "figures = 'rtt ms'", "add column = \"min\" or \"avg\""),
        ("from,to,rtt_ms\nnorth,south,1\n", "figures = 'one-way ms'", "\"rtt_ms\" contradicts figures"),
        ("from,to,latency\nnorth,south,1\n", "", "add figures = \"rtt ms\""),
    ];
    for (rows, keys, message) in sample(1, refused) {
        check(&show(rows, keys), 2, &[message]);
    }
    let (rows, fallback) = ("from,to,rtt_ms\nnorth,east,90\neast,south,120\n", "[network]\nlatency = '1ms'");
    let (misspelt, hint) = (format!("{rows}nroth,south,40\n"), "unknown region \"nroth\"; did you mean \"north\"?");
    check(&show(rows, fallback), 0, &["where the file has no latency: from north to south; add a row"]);
    check(&show(&misspelt, fallback), 0, &["from north to south", hint]);
    check(&show(&misspelt, ""), 2, &["no latency from north to south", hint]);
    assert_eq!(show(&format!("{rows}south,north,40\n"), fallback).stderr, "");
}
