//! Saves each kind of table in the ways that people do, and compares the result with that of the clean file. Also tests the files
//! that have two readings, and those of stored runs.

use crate::common::{TestFolder, assert_says, check, root, sample, words};
use serde_json::{Value, json};

const SAMPLES: &str = "[network.latency.empirical]\nfile = 'd'\n";
const MATRIX: &str = "[network.matrix]\nfile = 'd'\n";
const GRAPH: &str = "[network.topology.edge-list]\nfile = 'd'\n";
const OUTAGES: &str = "[outages]\nfile = 'd'\n";
const TRACE: &str = "[workload.trace]\nfile = 'd'\n";

fn folder(keys: &str, data: impl AsRef<[u8]>) -> TestFolder {
    let folder = TestFolder::with("d", data);
    folder.write("s.toml", format!("name = 's'\nduration = '30s'\nnodes = 3\nprotocol = 'quorum-store'\n{keys}\n"));
    folder
}

/// The scenario with the content of the file.
#[track_caller]
fn resolved(keys: &str, data: impl AsRef<[u8]>) -> Value {
    let output = folder(keys, &data).run(&words("show s.toml --format json"));
    assert_eq!(output.status, 0, "{:?}: {}", String::from_utf8_lossy(data.as_ref()), output.stderr);
    output.json()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_way_to_save_a_table_gives_the_result_of_the_clean_one() {
    // Each has the keys that it needs without its header, if it can do without.
    let tables = [
        (SAMPLES, "host,latency_ms\na,12.5\nb,14\nc,0.75\n", Some("column = 2\nunit = 'ms'")),
        (MATRIX, "rtt_ms,eu,us,asia\neu,1,80.5,200\nus,80,1,150\nasia,200,150.25,1\n", None),
        (MATRIX, "from,to,rtt_ms\neu,us,80.5\neu,asia,200\nus,asia,150\n", Some("figures = 'rtt ms'")),
        (GRAPH, "source,target,weight\n0,2,0.5\n2,1,3\n", Some("")),
        (GRAPH, "source,target\nOslo,Bergen\nOslo,Alta\n", Some("")),
        (OUTAGES, "node,start,end\ndb1,1,2.5\ndb2,4,9\ndb1,6,7\n", Some("node = 1\nstart = 2\nend = 3")),
        (TRACE, "time,op,key\n0.5,set,a\n2,get,a\n3,set,b\n", Some("time = 1\noperation = 2\nkey = 3")),
    ];
    let titles = [
        "",
        "Export of May 2024\n",
        "Export, by hand\nDate,2024-05-01\n\n",
        "# made, by \"hand\n#\n",
        "sep=,\n",
        "Export,,\n,,\n",
    ];
    let mut cases = Vec::new();
    for (keys, clean, headerless_keys) in tables {
        let (header, rows) = clean.split_once('\n').unwrap();
        let spaced_out = format!("\n{header}\n\n{}", rows.replace('\n', "\n,\n# a remark\n"));
        let quoted = clean.lines().map(|line| format!("\"{}\"\n", line.replace(',', "\",\""))).collect();
        let texts = titles.map(|title| format!("{title}{clean}")).into_iter().chain([spaced_out, quoted]);
        let mut forms = Vec::from_iter(texts.map(|text| (keys.to_string(), text)));
        for title in ["", "Export of May\n\n", "# header,removed\n"] {
            forms.extend(headerless_keys.map(|more| (format!("{keys}{more}"), format!("{title}{rows}"))));
        }
        for (form_keys, text) in forms {
            let separated = [",", ", ", "\t", "|", "   "].map(|separator| text.replace(',', separator));
            let german = text.replace(',', ";").replace('.', ",");
            cases.extend(separated.into_iter().chain([german]).map(|text| (keys, clean, form_keys.clone(), text)));
        }
    }
    for (keys, clean, form_keys, text) in sample(12, cases) {
        assert_eq!(resolved(&form_keys, &text), resolved(keys, clean), "{form_keys}\n{text}");
    }
}

#[test]
fn a_cell_keeps_its_signs() {
    let cases = [
        (OUTAGES, "", "start,end,node\n4,14,Rack # 1\n5,15,Rack # 2\n", "2 outages of 2 nodes"),
        (TRACE, "", "time,op,key\n1,set,cart #1\n2,set,cart #2\n3,get,cart #3\n", "3 distinct keys"),
        (
            TRACE,
            "",
            "key,time\n#news,1\nhall,2\n#chat,3\n",
            "3 rows over 2s, 1/s; operations from the clients' mix; 3 distinct keys",
        ),
        (TRACE, "", "time,key\n1,a\n#2,b\n3,c\n", "2 rows over 2s"),
        (SAMPLES, "unit = 'ms'", ",0\n0,12.5\n1,40.0\n", "2 rows, one-way: 12.5ms to 40ms"),
        (SAMPLES, "", "run,latency_ms\n1,100\n2,102\nStandard deviation,1.41\n", "2 rows, one-way: 100ms to 102ms"),
        (SAMPLES, "", "latency\n0 days 00:00:00.012500\n", "1 row, one-way: 12.5ms"),
        (TRACE, "", "time,key\n0 days 00:00:01,a\n0 days 00:00:03.5,b\n", "2 rows over 2.5s"),
        (TRACE, "", "#,time,key\n1,5,a\n2,7,b\n", "uses time, key; ignores #"),
        (TRACE, "", "# time, object\n5, a\n7, b\n", "uses time, object as key"),
        (TRACE, "", "time,key,op\n1,3\" pipe,set\n2, \"a, b\",get\n", "1 read, 1 update; 2 distinct keys"),
        (
            TRACE,
            "time = 2\nkey = 1",
            "/a,2020-05-04 00:00:01,A (b; c)\n/b,2020-05-04 00:00:07,\"B (d; e, f)\"\n",
            "2 rows over 6s",
        ),
        (TRACE, "time = 1\nkey = 4", "2024-05-01 10:00:00,250 GET a\n2024-05-01 10:00:01,750 GET b\n", "2 rows over 1.5s"),
        (TRACE, "time = 1\nseparator = ','", "2024-05-01 10:00:00,250\n2024-05-01 10:00:01,750\n", "2 rows over 1s"),
        (TRACE, "strict = false", "time,key\n1,a # first\n2,a # second\n", "1 distinct key"),
        (
            OUTAGES,
            "node = 1\nstart = 2\nend = 3",
            "0,2024-05-01 10:00:00,2024-05-01 10:00:02\n1,2024-05-01 10:00:04,2024-05-01 10:00:06\n",
            "2 rows over 6s",
        ),
        (OUTAGES, "date-order = 'year-first'", "node,start,end\n0,21/03/04 23:59:58,21/03/05 00:00:03\n", "1 row over 5s"),
        (OUTAGES, "", "node,start,end\n0,21/03/04 10:00:00,21/03/04 10:00:05\n", "1 row over 5s"),
        (OUTAGES, "", "node,start,end\n0,21.03.24 23:59:58,22.03.24 00:00:03\n", "1 row over 5s"),
    ];
    for (section, keys, data, summary) in sample(5, cases) {
        assert_says(&folder(&format!("{section}{keys}"), data).run(&words("validate s.toml")), 0, &[summary]);
    }
}

#[test]
fn a_file_with_two_readings_or_none_is_refused_with_the_cause() {
    let cases: [(&str, &str, &[u8], &str); 11] = [
        (
            OUTAGES,
            "",
            b"node,start,end\n0,21/03/04 23:59:58,21/03/05 00:00:03\n",
            "add date-order = \"day-first\" for 2004-03-21, or date-order = \"year-first\" for 2021-03-04",
        ),
        (OUTAGES, "", b"node,start,end\n0,23-11-16 23:59:58,23-11-17 00:00:03\n", "\"year-first\" for 2023-11-16"),
        (OUTAGES, "", b"node,start,end\n0,23.11.16 23:59:58,23.11.17 00:00:03\n", "\"year-first\" for 2023-11-16"),
        (TRACE, "time = 1", b"2024-05-01 10:00:00,250\n2024-05-01 10:00:01,750\n", "add separator = \"space\" for the cells"),
        (TRACE, "time = 2", b"a;1;b,2,c\nd;3;e,4,f\n", "or separator = \",\" for the cells \"a;1;b\""),
        (OUTAGES, "", b"node,start,end\ndb1,1,2\n#db2,3,4\n", "d:3:1: error: outages.file: this line is ambiguous"),
        (SAMPLES, "", b"latency_ms\n12\n14 # busy\n", "move a comment to a line of its own"),
        (OUTAGES, "", b"node,start,end\nK\xf6ln,1,2\nK\xc3\xb6ln,3,4\n", "d:2:2: error: outages.file: this line is not UTF-8"),
        (OUTAGES, "", b"node,start,end\n\xce\xec\xf1\xea,1,2\n", "d:2:1: error: outages.file: this line is not UTF-8; save"),
        (SAMPLES, "", b"m\0s\0\n\x001\0", "d:1:2: error: network.latency.empirical.file: this line is not UTF-8"),
        (TRACE, "", b"time,key\n1,\"a\n2,b\n3,c\n", "d:2:3: error: workload.trace.file: this quoted cell never ends"),
    ];
    for (section, keys, data, message) in sample(4, cases) {
        check(&folder(&format!("{section}{keys}"), data).run(&words("validate s.toml")), 2, &[message]);
    }
    let history = TestFolder::with("h", b"0\t:invoke\t:write\t1\n0\t:ok\t:write\t\"\xe4\"\n");
    check(&history.run(&words("history check h")), 2, &[":2:", "this line is not UTF-8"]);
}

#[test]
fn only_the_replies_of_ping_are_samples() {
    let reply = |number: u32, time: &str| format!("64 bytes from 192.0.2.1: icmp_seq={number} ttl=64 time={time} ms\n");
    let jump = "ping: Warning: time of day goes back (-90us), taking countermeasures\n";
    let script = "Reply from 192.0.2.1: time=8ms\nRequest timed out time=0ms\n";
    let cases: [(Vec<u8>, Value, &str); 7] = [
        (format!("{jump}{}{}", reply(1, "0.000"), reply(2, "8.0")).into(), json!(["4ms"]), "the clock went back"),
        (format!("{}{jump}{}", reply(1, "0.000"), reply(2, "8.0")).into(), json!(["0s", "4ms"]), ""),
        (
            b"a : [0], 64 bytes, 8.0 ms (8.0 avg, 0% loss)\na : [1], timed out (8.0 avg, 50% loss)\n".into(),
            json!(["4ms"]),
            "lost 1 of 2",
        ),
        (b"Reply from 192.0.2.1: 8.00ms\n".into(), json!(["4ms"]), ""),
        (script.repeat(2).into(), json!(["4ms", "4ms"]), "ping lost 2 of 4 packets"),
        (b"R\x82ponse de 192.0.2.1\xff: octets=32 temps=8 ms TTL=64\r\n".into(), json!(["4ms"]), ""),
        (b"\x8e\xe2 192.0.2.1: \xa1\xa0\xa9\xe2=32 \xa2\xe0\xa5\xac\xef=8\xac\xe1 TTL=64\r\n".into(), json!(["4ms"]), ""),
    ];
    for (data, samples, warning) in sample(3, cases) {
        let output = folder(SAMPLES, data).run(&words("show s.toml --format json"));
        check(&output, 0, &[warning]);
        assert_eq!(output.json()["network"]["latency"]["empirical"]["samples"], samples);
    }
}

#[test]
fn graphs_are_read_as_collections_have_them() {
    let cases = [
        ("u,v\n0,1\n1,1\n1,2\n", "this edge from a node to itself is skipped"),
        ("0 1\n1 2\n0 1\n", ""),
        ("Source,Target,Type,Weight\n0,1,Undirected,1\n1,2,Undirected,1\n", "these columns are ignored: \"Type\", \"Weight\""),
        ("0 1 {'weight': 4}\n1 2 {'weight': 1}\n", "the columns after the two nodes are ignored"),
        ("% undirected\n0 1\n1 2\n", ""),
        ("Rome,San Marino\nSan Marino,Bern\n", ""),
        (
            "graph [ node [ id \"x\" ] node [ id \"y\" ] node [ id \"z\" ] edge [ source \"x\" target \"y\" ] edge [ source \"y\" target \"z\" ] ]",
            "",
        ),
        ("<graphml><graph><edge source='0' target='1'/><edge source='1' target='2'/></graph></graphml>", ""),
    ];
    for (data, warning) in sample(3, cases) {
        let output = folder(GRAPH, data).run(&words("show s.toml --format json"));
        check(&output, 0, &[warning]);
        assert_eq!(output.stderr.is_empty(), warning.is_empty(), "{}", output.stderr);
        assert_eq!(output.json()["network"]["topology"]["edge-list"]["edges"], json!([[0, 1], [1, 2]]), "{data}");
    }
    let graphml = "<graphml><key id='a' for='edge' attr.name='latency_ms'><default>5</default></key>\
                   <key id='b' for='edge' attr.name='loss'/><graph edgedefault='undirected'><edge source='0' target='1'/>\
                   <edge source='1' target='2'><data key='a'>7.5</data><data key='b'>0.1</data></edge></graph></graphml>";
    let gml = "graph [ edge [ source 0 target 1 latency_ms 5 ] edge [ source 1 target 2 latency_ms 7.5 loss 0.1 ] ]";
    assert_eq!(resolved(GRAPH, graphml), resolved(GRAPH, gml));
    check(&folder(GRAPH, "a b\nc d\n").run(&words("validate s.toml")), 2, &["the file names 4 nodes, so write nodes = 4"]);
}

#[test]
fn a_certificate_keeps_the_values_of_its_files() {
    let stored = root().join("crates/cli/tests/stored/2b81b054");
    let verify = |name: &str| TestFolder::with(name, std::fs::read(stored.join(name)).unwrap()).run(&["verify", name]);
    check(&verify("comments.json"), 0, &[]);
    assert_says(&verify("ping.json"), 3, &["data-files"]);
}

#[cfg(unix)]
#[test]
fn a_linked_folder_is_checked_once() {
    let scenario =
        |bound: &str| format!("name = 's'\nduration = '1s'\nnodes = 2\nprotocol = 'gossip'\nexpect.e = 'messages.total {bound}'");
    let folder = TestFolder::with("suite/own/good.toml", scenario("< 1000000"));
    folder.write("common/bad.toml", scenario("> 1000000"));
    let link = |target: &str, name: &str| std::os::unix::fs::symlink(target, folder.path(name)).unwrap();
    link("../common", "suite/common");
    link("own", "suite/latest");
    link("missing", "suite/notes.txt");
    link("missing", "suite/.#good.toml");
    assert_says(&folder.run(&words("check suite --seeds 1 --threads 1")), 1, &["1 passed, 1 failed", "own/good"]);
    link("..", "suite/own/up");
    check(&folder.run(&words("validate suite")), 4, &["suite/", "loop"]);
}
