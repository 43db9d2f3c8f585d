//! Replays recorded outages and overlapping crashes, and compares them with the seconds in which each node should be down.

use crate::common::{TestFolder, assert_contains, check, effort, items, sample};
use serde_json::Value;

/// A folder with the rows in `o.csv`, and a scenario `s.toml` of three nodes, which lasts for 100 s.
fn folder(rows: &str, keys: &str) -> TestFolder {
    let folder = TestFolder::with("o.csv", rows);
    folder.write("s.toml", format!("schema = 1\nname = 's'\nduration = '100s'\nnodes = 3\nprotocol = 'gossip'\n{keys}\n"));
    folder
}

fn with_outages(rows: &str, keys: &str) -> TestFolder {
    folder(rows, &format!("regions = {{ eu = '0..2', us = 2 }}\n[outages]\nfile = 'o.csv'\n{keys}"))
}

/// The faults of a run, as in `1 crash 0, 6 restart 0`.
fn faults(folder: &TestFolder, file: &str) -> String {
    let output = folder.run(&["run", file, "--format", "json"]);
    check(&output, 0, &[]);
    let describe = |fault: &Value| {
        format!("{} {} {}", fault["at"].as_f64().unwrap(), fault["fault"].as_str().unwrap(), fault["nodes"].as_str().unwrap())
    };
    items(&output.json()["faults"]).iter().map(describe).collect::<Vec<_>>().join(", ")
}

#[test]
fn outages_are_read_as_tools_write_them() {
    let cases = [
        ("node,start,end\n0,0,5\n2,30,90\n0,2,3\n", ""),
        ("host;from;duration (min)\nn0;0;5s\nn2;30;1\n", ""),
        (
            "Outages\n\nMachine ID,Failed at,Recovered at\n0,2024-03-04 10:00:00,2024-03-04 10:00:05\n2,2024-03-04 10:00:30,2024-03-04 10:01:30\n",
            "",
        ),
        ("node,start,end\n0,45355.4166666667,45355.4167245370\n2,45355.4170138889,45355.4177083333\n", ""),
        (
            "node,start,duration\n0,3/4/2024 11:59:45 PM,0:00:05\n2,3/5/2024 12:00:15 AM,1 min\nTotal,,65s\n",
            "date-order = 'month-first'",
        ),
        (
            "node,start date,start time,end date,end time\n0,13.1.2024,23:59:58,14.1.2024,0:00:03\n2,14.1.2024,0:00:28,14.1.2024,0:01:28\n",
            "",
        ),
        ("time,node,event\n0,0,down\n1,0,down\n5,0,up\n30,2,down\n90,2,up\n7,1,up\n", ""),
        ("a,0,5,0\na,5,99,1\nb,1,9,0\nc,30,90,0\n", "node = 1\nstart = 2\nend = 3\nstate = 4\ndown = 0\nnames = ['a', 'x', 'c']"),
        ("node,start_h,end_h\n0,1,15\n2,40,100\n1,2,3\n", "speed = 3600\norigin = '10h'"),
    ];
    for (rows, keys) in sample(3, cases) {
        assert_eq!(faults(&with_outages(rows, keys), "s.toml"), "0 crash 0, 5 restart 0, 30 crash 2, 90 restart 2", "{rows}");
    }
    let others = [
        ("region,start,end\nEU,1,2\nus,70,\n", "", "1 crash 0..2, 2 restart 0..2, 70 crash 2"),
        ("server,start,end\ndb10,1,2\ndb2,3,500\n", "", "1 crash 1, 2 restart 1, 3 crash 0"),
        ("start,end\n61,62\n", "nodes = 'region:us'", "61 crash 2, 62 restart 2"),
    ];
    for (rows, keys, expected) in sample(1, others) {
        assert_eq!(faults(&with_outages(rows, keys), "s.toml"), expected, "{rows}");
    }
}

#[test]
fn doubtful_outages_get_an_error_or_a_warning() {
    let cases = [
        ("node,start,end\na,1,2\nb,1,2\nc,1,2\nd,1,2\n", 2, "o.csv:5:1: error: outages.file: the file names 4 nodes"),
        ("node,start,end\n0,5,2\n", 2, "this outage ends before it starts"),
        ("node,start\n0,5\n", 2, "add end, duration or state"),
        ("start,end\n1,5\n", 2, "or a key such as nodes = 0"),
        ("node,start,duration\n0,1,5\n", 2, "duration-unit = "),
        ("node,start,end\n0,01/02/2024 10:00,02/02/2024 10:00\n", 2, "add date-order = "),
        ("time,node,state\n1,0,down\n2,0,degraded\n", 2, "unknown state \"degraded\""),
        ("node,start,end\n1,1,2\n3,1,2\n", 0, "\"3\" is no node or region of the scenario"),
        ("node,start,end\n0,1,2\n0,250,260\n", 0, "the run ends before 1 of the 2 outages, which last until 260s"),
        ("node,start,end\n0,1,\n", 0, "this outage has no end"),
        ("node,date,hour,duration_s\n0,2024-01-01,7,5\n", 0, "all outages start at midnight"),
        ("node,start,end\n0,1,2\n0,3,3\n", 0, "this outage takes no time"),
    ];
    for (rows, status, message) in sample(3, cases) {
        check(&with_outages(rows, "").run(&["validate", "s.toml"]), status, &[message]);
    }
}

#[test]
fn a_node_returns_when_its_last_crash_ends() {
    let cases = [
        ("{at='1s',for='5s',crash=0}, {at='2s',for='1s',crash=0}", "1 crash 0, 6 restart 0", ""),
        (
            "{at='1s',for='2s',crash='0..2'}, {at='2s',for='5s',crash='1..3'}",
            "1 crash 0..2, 2 crash 2, 3 restart 0, 7 restart 1..3",
            "",
        ),
        ("{at='1s',for='5s',crash=0}, {at='2s',crash=0}, {at='9s',restart=0}", "1 crash 0, 9 restart 0", ""),
        ("{at='1s',crash=0}, {at='2s',for='1s',crash=0}", "1 crash 0", ""),
        // Released runs let a crash of all nodes pass over those that are down.
        (
            "{at='1s',for='2s',crash=0}, {at='2s',for='5s',crash='all'}",
            "1 crash 0, 2 crash 1..3, 3 restart 0, 7 restart 1..3",
            "node 0 restarts at 3s, although another crash of it lasts until 7s",
        ),
        (
            "{at='1s',for='2s',crash=0}, {at='2s',crash='all'}",
            "1 crash 0, 2 crash 1..3, 3 restart 0",
            "node 0 restarts at 3s, although another crash of it has no end",
        ),
    ];
    for (entries, expected, warning) in sample(2, cases) {
        let folder = folder("", &format!("faults = [{entries}]"));
        assert_eq!(faults(&folder, "s.toml"), expected);
        let stderr = folder.run(&["validate", "s.toml"]).stderr;
        assert!(stderr.contains(warning) && stderr.is_empty() == warning.is_empty(), "{stderr}");
    }
    let endless = folder("", "faults = [{at='1s',crash=0}, {at='2s',crash=0}]");
    check(&endless.run(&["validate", "s.toml"]), 2, &["node 0 is already down at 2s"]);
    let uncertain = folder("", "faults = [{when.sent='push',crash=1}, {at='1s',crash=0}, {at='2s',for='1s',crash=0}]");
    check(&uncertain.run(&["validate", "s.toml"]), 0, &["node 0 restarts at 3s, although another crash of it has no end"]);
}

#[test]
fn random_outages_agree_with_a_table_of_seconds() {
    for seed in 0..effort(1u64, 20) {
        let mut state = seed;
        let mut draw_below = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % bound) as usize
        };
        let (mut expected, mut rows, mut written) = ([[false; 100]; 3], "node,start,end\n".to_string(), Vec::new());
        for index in 0..24 {
            let (node, start, length) = (draw_below(3), draw_below(80), 1 + draw_below(15));
            expected[node][start..start + length].fill(true);
            match index % 2 {
                0 => rows += &format!("{node},{start},{}\n", start + length),
                _ => written.push(format!("{{ at = '{start}s', for = '{length}s', crash = {node} }}")),
            }
        }
        let folder = folder(&rows, &format!("outages = 'o.csv'\nfaults = [{}]", written.join(", ")));
        let (original, mut is_down) = (faults(&folder, "s.toml"), [[false; 100]; 3]);
        for fault in original.split(", ") {
            let [at, kind, node] = fault.split(' ').collect::<Vec<_>>()[..] else { panic!("{fault}") };
            is_down[node.parse::<usize>().unwrap()][at.parse().unwrap()..].fill(kind == "crash");
        }
        assert_eq!(is_down, expected, "{original}");
        folder.write("copy.toml", folder.run(&["show", "s.toml"]).success());
        check(&folder.run(&["run", "s.toml", "--record", "r.toml"]), 0, &[]);
        folder.write("o.csv", "");
        assert_eq!(faults(&folder, "copy.toml"), original);
        check(&folder.run(&["replay", "r.toml"]), 0, &[]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shrinking_finds_the_outage_that_matters() {
    let keys = "outages = 'o.csv'\nworkload.updates = { at = '21s', from = 1 }\nexpect.available = 'availability == 1'";
    let folder = folder("node,start,end\n0,1,5\n1,20,30\n2,25,40\n", keys);
    check(&folder.run(&["shrink", "s.toml", "--out", "small.toml"]), 0, &[]);
    assert_eq!(items(&folder.json(&["show", "small.toml"])["faults"]).len(), 1);
    assert_contains(&folder.run(&["validate", "s.toml"]).success(), &["o.csv: 3 rows over 40s; 3 outages of 3 nodes in the run"]);
}
