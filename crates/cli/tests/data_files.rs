//! Tests the rules of `docs/data-files.md` on every kind of data file: the values that are read, the warnings and the errors.

use crate::common::{self, Output, TestFolder, assert_contains, check, sample, select};
use serde_json::{Value, json};

const SAMPLES: &str = "[network]\nlatency = { empirical = { file = \"data\" } }\n";
const MATRIX: &str = "[regions]\neu = \"0..2\"\nsao-paulo = 2\n[network.matrix]\nfile = \"data\"\n";
const FIGURES: &str = "[regions]\neu = \"0..2\"\nsao-paulo = 2\n[network.matrix]\nfile = \"data\"\nfigures = \"rtt ms\"\n";
const GRAPH: &str = "[network.topology.edge-list]\nfile = \"data\"\n";
const SESSION: &str = "[workload]\ntrace = \"data\"\n";

/// Creates `x.toml`, which ends in `section`, and the file `data`.
fn folder_with(section: &str, data: impl AsRef<[u8]>) -> TestFolder {
    let folder = TestFolder::with("data", data);
    folder.write("x.toml", format!("schema = 1\nname = \"x\"\nduration = \"1s\"\nnodes = 3\nprotocol = \"gossip\"\n{section}"));
    folder
}

fn show(section: &str, data: impl AsRef<[u8]>) -> Output {
    folder_with(section, data).run(&["show", "x.toml", "--format", "json"])
}

/// Asserts the value at `pointer` in the resolved `[network]`, and the warning. An empty `warning` means that there is none.
#[track_caller]
fn assert_reads(section: &str, data: impl AsRef<[u8]>, pointer: &str, expected: &Value, warning: &str) {
    let (output, label) = (show(section, &data), String::from_utf8_lossy(data.as_ref()));
    assert_eq!(output.status, 0, "{label:?}: {}", output.stderr);
    assert_eq!(output.json()["network"].pointer(pointer), Some(expected), "{label:?}");
    assert!(output.stderr.contains(warning) && output.stderr.is_empty() == warning.is_empty(), "{label:?}: {}", output.stderr);
}

#[track_caller]
fn assert_samples(data: impl AsRef<[u8]>, expected: &[&str], warning: &str) {
    assert_reads(SAMPLES, data, "/latency/empirical/samples", &json!(expected), warning);
}

#[track_caller]
fn assert_refused(section: &str, data: &str, message: &str) {
    check(&show(section, data), 2, &[message]);
}

/// The text with every line end, in every encoding.
fn encodings(text: &str) -> Vec<Vec<u8>> {
    let encode = |line_end| {
        let plain = text.replace('\n', line_end);
        let marked = format!("\u{feff}{plain}");
        [
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            plain.into_bytes(),
            marked.into_bytes(),
        ]
    };
    ["\n", "\r\n", "\r", "\r\r\n"].into_iter().flat_map(encode).collect()
}

fn two_regions() -> Value {
    json!({ "regions": ["eu", "sao-paulo"], "one-way": [["500us", "90.25ms"], ["91ms", "1ms"]] })
}

#[test]
fn included_files_have_any_encoding_and_line_end() {
    for data in sample(5, encodings("# measured\nlatency (µs)\n12\n14\n")) {
        assert_samples(data, &["12us", "14us"], "");
    }
    for data in sample(2, encodings("rtt ms,EU,São Paulo\nEU,1,180.5\nSão Paulo,182,2\n")) {
        assert_reads(MATRIX, data, "/matrix", &two_regions(), "");
    }
    for data in sample(2, encodings("# Zürich\n0 1\n1 2\n")) {
        assert_reads(GRAPH, data, "/topology/edge-list/edges", &json!([[0, 1], [1, 2]]), "");
    }
    assert_samples("ms\n# mixed\r12\r\n14\n", &["12ms", "14ms"], "");
}

#[test]
fn histories_have_any_encoding_and_line_end() {
    let events = [(0, "invoke", "write", "\"ä\""), (0, "ok", "write", "\"ä\""), (0, "invoke", "write", "\"ö\"")];
    let events =
        events.into_iter().chain([(0, "ok", "write", "\"ö\""), (1, "invoke", "read", "nil"), (1, "ok", "read", "\"ä\"")]);
    let lines = events.clone().map(|(process, kind, f, value)| format!("{process}\t:{kind}\t:{f}\t{value}\n"));
    let maps =
        events.map(|(process, kind, f, value)| format!("{{:process {process} :type :{kind} :f :{f} :value {value}}} ; \n"));
    for text in [lines.collect::<String>(), maps.collect()] {
        let run = |data: &[u8]| TestFolder::with("h", data).run(&["history", "check", "h"]);
        let expected = run(text.as_bytes());
        check(&expected, 1, &[]);
        assert_contains(&expected.stdout, &["3 operations", "ä"]);
        for data in sample(5, encodings(&text)) {
            assert_eq!(run(&data).stdout, expected.stdout, "{data:?}");
        }
    }
}

#[test]
fn samples_are_read_as_tools_write_them() {
    for data in [
        "latency_ms\n12,5\n1072\n",
        "latency_ms;\n12,5;\n1.072,0;\n",
        "Delay (milliseconds)\n12.5\n\"1,072.0\"\n",
        "latency_ms\n12.5\n1'072\n",
        ",latency_ms\n0,12.5\n1,1072.0\n",
        "\"\",\"latency_ms\"\n\"1\",12.5\n\"2\",1072\n",
        "12.5 ms\n1.072 s\n",
        "#I/O times\nlatency (run 1 in ms)\n12.5\n1072\n",
        "########\n# Measured in May\n########\n\"# by us, twice\"\nms\n12.5\n### fast\n1072\n",
    ] {
        assert_samples(data, &["12.5ms", "1.072s"], "");
    }
}

#[test]
fn doubtful_samples_cause_a_warning_or_an_error() {
    assert_samples("########\n12ms\n", &["12ms"], "");
    assert_samples("ms\n12\n\"\"\n14\n", &["12ms", "14ms"], "data:3:2: warning: this sample is empty");
    assert_samples(
        ",ms\n0,12\n1,\n2,\n",
        &["12ms"],
        "this sample is empty, and is skipped; write a value, or remove the row (and 1",
    );
    assert_samples("ms\n12\n\n# later\n14\n\n", &["12ms", "14ms"], "");
    assert_samples("ms\n0,12\n1,14\n2,13\n", &["120us", "1.14ms", "2.13ms"], "if the file has two columns");
    let cases = [
        ("us\n850\n1.250\n", "\"1.250\" is ambiguous"),
        ("us\n850\n72,240\n", "\"72,240\" is ambiguous: \",\" may mark thousands or decimals; write 72240 or 72,2400"),
        ("ms\n12\n########\n14\n", "it may be a comment, or a number that is too wide"),
        ("ms\n1,2,3\n", "expected a number in ms"),
        ("ms\n12\n#N/D\n", "#N/D is a spreadsheet error"),
        (",ms\n0,####\n", "\"####\" is not a value"),
        ("<1 ms\n12 ms\n", "neither a duration nor a header"),
        ("rtt (0.1 ms)\n12\n", "are not plain ms"),
        ("requests/s\n12\n", "are not plain s"),
        ("rtt ms eu-us\n12\n", "is ambiguous"),
    ];
    for (data, message) in sample(3, cases) {
        assert_refused(SAMPLES, data, message);
    }
}

#[test]
fn a_matrix_has_any_labels() {
    let cases = [
        ",eu,sao-paulo\neu,1,180.5\nsao-paulo,182,2\n",
        "from\teu\tSa\u{303}o Paulo\nS\u{e3}o Paulo\t182\t2\neu\t1\t180,5\n",
        "RTT (ms),eu,sao-paulo\neu,1,\"180,5\"\nsao-paulo,182,2\n",
        "\"eu\" \"sao paulo\"\n\"eu\" 1 180.5\n\"sao paulo\" 182 2\n",
        "rtt ms     eu  sao-paulo\neu          1   180,5 ms\nsao-paulo 182          2\n",
        "eu,sao-paulo\n1,180.5\n182,2\n",
        "eu,1,180.5\nsao-paulo,182,2\n",
        ",0,1\n0,1,180.5\n1,182,2\n",
        "0,1\n1,180.5\n182,2\n",
        ";;;\n;;eu;Sao (Paulo)\n;eu;1;180,5\n;Sao (Paulo);182;2\n",
    ];
    for data in sample(3, cases) {
        assert_reads(FIGURES, data, "/matrix", &two_regions(), "");
    }
    let nodes = "[network.matrix]\nfile = \"data\"\nfigures = \"one-way ms\"\n";
    assert_reads(nodes, ",c,a,b\na,4,5,6\nb,7,8,9\nc,1,2,3\n", "/matrix/one-way/1", &json!(["4ms", "5ms", "6ms"]), "");
    assert_refused(nodes, ",0,1\n0,0,9\n1,9,0\n", "expected 3 rows, one for each region of the scenario, found 2");
    assert_reads(nodes, ",1,2\n1,,1\n2,1,\n", "/matrix/one-way/0", &json!(["-", "1ms", "2ms"]), "");
    assert_refused(FIGURES, "rtt us,eu,sao-paulo\neu,1,2\nsao-paulo,2,1\n", "\"rtt us\" contradicts figures = \"rtt ms\"");
    assert_refused(MATRIX, ",eu,sao-paulo\neu,1,2\nsao-paulo,2,1\n", "or add figures = \"rtt ms\" to the scenario");
    assert_refused(MATRIX, "rtt ms,eu,東京\neu,1,2\n東京,2,1\n", "if it is \"東京\", rename that in the matrix");
}

#[test]
fn the_other_numbers_of_a_file_decide_an_ambiguous_one() {
    let matrix = |separator: &str, first: &str, second: &str| {
        format!("one-way us|eu|sao-paulo\neu|{first}|{second}\nsao-paulo|-|1\n").replace('|', separator)
    };
    let cases = [
        ("\t", "0,500", "72,240", "72.24us", ""),
        (";", "1.072,5", "72,240", "72.24us", ""),
        (";", "1.072,5", "72.240", "72.24ms", ""),
        (",", "\"1,072.5\"", "\"72,240\"", "72.24ms", ""),
        (",", "500", "72.240", "72.24us", ""),
        (";", "0.5", "72,24", "72.24us", ""),
    ];
    for (separator, other, number, expected, warning) in sample(3, cases) {
        assert_reads(MATRIX, matrix(separator, other, number), "/matrix/one-way/0/1", &json!(expected), warning);
    }
    assert_refused(MATRIX, &matrix("\t", "500", "72,240"), "\"72,240\" is ambiguous");
    assert_refused(MATRIX, &matrix(";", "5", "72.240"), "\"72.240\" is ambiguous");
    assert_refused(MATRIX, &matrix("\t", "0.5", "72,240"), "\"72,240\" is ambiguous");
    assert_refused(MATRIX, &matrix(";", "0,5", "72.240"), "\"72.240\" is ambiguous");
    assert_refused(MATRIX, &matrix(",", "500", "\"72,240\""), "\"72,240\" is ambiguous");
    for separator in sample(1, [",", ";", "\t", ", "]) {
        assert_refused(MATRIX, &matrix(separator, "1", "########"), "\"########\" is not a value");
    }
}

#[test]
fn a_warning_is_printed_once_by_every_command() {
    let folder = folder_with(SAMPLES, "ms\n12\nNaN\n");
    for command in ["run x.toml", "check x.toml", "validate x.toml", "sweep x.toml --vary nodes=3,4 --seeds 1 --out s"] {
        let output = folder.run(&common::words(command));
        assert_eq!(output.stderr.matches("this sample is empty").count(), 1, "{command}: {}", output.stderr);
    }
}

#[test]
fn graphs_are_read_as_tools_write_them() {
    let networkx = "graph [\n  name \"{a}\"\n  node [ id 0 label \"1\" ]\n  node [ id 1 label \"0\" graphics [ x 1.5 ] ]\n  \
                    node [ id 2 label \"2\" ]\n  edge [ source 1 target 0 ]\n  edge [ source 0 target 2 ]\n]\n";
    let accepted = [
        (",source,target\n0,0,1\n1,1,2\n", ""),
        ("0 1 {}\n1 2 {}\n", ""),
        ("\t0\t\t1\n1,2\t\n", ""),
        ("0.000000000000000000e+00 1.000000000000000000e+00\n1.000e+00 0.2e+01\n", ""),
        (networkx, ""),
        ("Creator \"x\"\ngraph[edge[source 0 target 1 weight 2]edge[source 1 target 2]]", "warning: ignored \"weight\""),
        ("graph [ edge [ source 0 target 0 ] edge [ source 0 target 1 ] edge [ source 1 target 2 ] ]", "to itself is skipped"),
        ("graph { 0 -- 1 [label=\"5 ms\"]; 1 -- 2 [color=red] }", "\"5 ms\" is ignored"),
        ("0 1\n######## 2\n1 2\n", ""),
    ];
    for (data, warning) in sample(3, accepted) {
        assert_reads(GRAPH, data, "/topology/edge-list/edges", &json!([[0, 1], [1, 2]]), warning);
    }
    let refused = [
        ("0;1.000\n", "invalid node \"1.000\""),
        ("0,1\n####,2\n", "\"####\" is not a value"),
        ("<?xml version=\"1.0\"?>\n<graphml>", "the file ends before </graphml>"),
        ("<?xml version=\"1.0\"?>\n<gexf>", "write GraphML, GML, DOT, or one edge per line"),
        ("graph [ edge [ source 0 target 1 latency 5 ] ]", "invalid latency \"5\"; give it a unit"),
        ("graph [ edge [ source 0 target 1 loss 5 ] ]", "5 is not a probability"),
        ("graph [ node [ id 0 ] edge [ source 0 target 1 ] ]", "no node has the id 1"),
        ("graph [ edge [ source 0 target 3 ] ]", "node 3 does not exist"),
        ("graph [ edge [ source 0 target 1 ]", "expected ], but the file ends"),
    ];
    for (data, message) in sample(3, refused) {
        assert_refused(GRAPH, data, message);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_edges_of_a_gml_graph_delay_and_lose_messages() {
    // Returns the metrics of a run, which the resolved scenario must reproduce.
    let run = |edges: &str, entries: &str| {
        let section = format!("{GRAPH}{entries}[[workload.updates]]\nat = \"100ms\"\nfrom = 0\n");
        let folder = folder_with(&section, format!("graph [ directed 1 {edges} ]"));
        let resolved = folder.run(&["show", "x.toml"]).success();
        folder.write("resolved.toml", resolved);
        let report = folder.run(&["run", "x.toml", "--format", "json"]).json();
        assert_eq!(folder.run(&["run", "resolved.toml", "--format", "json"]).json(), report);
        report["metrics"].clone()
    };
    let bare = "edge [ source 0 target 1 ] edge [ source 1 target 2 ]";
    let entry = |ends: &str, values: &str| format!("[[network.links]]\nname = \"own\"\n{ends}\n{values}\n");
    let lossy = entry("between = [1, 2]", "latency = \"20ms\"\nloss = 0.5");
    let written = entry("from = 0\nto = 1", "latency = \"5ms\"") + &entry("from = 1\nto = 0", "latency = \"9ms\"") + &lossy;
    let edges = "edge [ source 0 target 1 latency \"5 ms\" ] edge [ source 1 target 0 latency_us 9000 ] \
                 edge [ source 1 target 2 latency \"20 ms\" packet_loss 0.5 ]";
    // An entry of the scenario keeps the values of the edges that it omits.
    let renamed = entry("within = \"all\"", "duplication = 0");
    let with_values = run(edges, &renamed);
    assert_eq!(with_values, run(bare, &written));
    assert_ne!(with_values, run(bare, &renamed));
    let alike = "edge [ source 0 target 1 latency \"7 ms\" ] edge [ source 1 target 2 latency \"7 ms\" ]";
    assert_eq!(run(alike, &renamed), run(bare, &entry("within = \"all\"", "latency = \"7ms\"")));
}

fn price_table(prices: impl AsRef<[u8]>) -> Output {
    let folder = TestFolder::with("data", prices);
    let table = "schema = 1\nname = \"bill\"\nsummary = \"A bill.\"\nsource = \"A test\"\nfrom = \"guarantees\"\ncompare = [\"Raft\"]\n\
                 prices = \"data\"\n[[quantities]]\nname = \"dollars\"\nshows = \"dollars\"\nnetwork = \"five-regions\"\n";
    folder.write("bill.toml", table);
    folder.run(&["table", "bill.toml", "--format", "csv", "--threads", "1"])
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_header_of_a_price_list_gives_its_units() {
    let prices = |header: &str, from: &str, price: &str| {
        format!("{header}\nin-zone;0GB;0\nin-region;0GB;0\nbetween-regions;0GB;0\nbetween-regions;{from};{price}\n")
    };
    let expected = price_table(prices("", "100MB", "50")).success();
    assert_ne!(price_table(prices("", "100MB", "0.5")).success(), expected);
    let lists = [
        prices("traffic;from;cents per GB", "0,1GB", "5000").into_bytes(),
        prices("Class;From (MB);USD/MB;;", "100", "0,05").into_bytes(),
        prices("traffic;from;cents per GB", "100 MB", "$50").replace(';', "   ").into_bytes(),
        b",traffic,from,price\n0,in-zone,0GB,0\n1,in-region,0GB,0\n2,between-regions,0GB,0\n3,between-regions,100MB,50.0\n"
            .to_vec(),
        encodings(&prices("traffic;from;¢/GB", "100MB", "5.000,0")).swap_remove(8),
        encodings(&prices("", "100MB", "50")).swap_remove(4),
    ];
    for data in sample(2, lists) {
        assert_eq!(price_table(&data).success(), expected, "{}", String::from_utf8_lossy(&data));
    }
    check(&price_table(prices("traffic;from;kroner", "100MB", "50")), 0, &["data:1:14: warning: \"kroner\" in the header"]);
    for header in sample(1, ["euros per GB", "€/GB", "dollars per 100 GB", "dollars per Gbit"]) {
        check(&price_table(prices(&format!("traffic;from;{header}"), "1GB", "1")), 2, &["cannot convert", header]);
    }
    check(&price_table(prices("", "1GB", "1 €")), 2, &["invalid price"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn files_past_a_limit_are_refused_at_the_limit() {
    let numbers = |range: std::ops::Range<u32>| range.map(|number| format!("{number} ")).collect::<String>();
    let edges: String = (1..200).map(|node| format!("edge [ source 0 target {node} latency_ms {node} ]\n")).collect();
    let cases = [
        (SAMPLES, "1ms\n".repeat(100_001) + "#N/A", "data:100001:1: error: network.latency.empirical.file: too many samples"),
        (SAMPLES, ",".repeat(20_000), "too many cells in this row; write at most 16384"),
        (FIGURES, "1,1\n".repeat(502) + "#N/A", "data:502:1: error: network.matrix.file: too many regions"),
        (GRAPH, "1".repeat((1 << 20) + 1), "this line is longer than the limit of 1 MiB"),
        (FIGURES, numbers(0..502), "too many regions"),
        (GRAPH, format!("graph {{ {{{}}} -- {{{}}} }}", numbers(0..5_000), numbers(5_000..10_000)), "too many edges"),
        (SESSION, format!("{{\"endContent\":\"\",\"txns\":[{}0]}}", "0,".repeat(1_000_000)), "too many transactions: 1000001"),
    ];
    for (section, data, message) in select(cases, |(_, data, _)| data.len() < 100_000) {
        assert_refused(section, &data, message);
    }
    let graph = folder_with(GRAPH, format!("graph [ {edges} ]"));
    check(&graph.run(&["validate", "x.toml", "--set", "nodes=200"]), 0, &[]);
    check(&graph.run(&["validate", "x.toml", "--set", "nodes=1001"]), 2, &["too many edges with values of their own"]);
    check(&price_table("in-zone,0GB,0\n".repeat(10_001)), 2, &["data:10001:1: error: too many prices"]);
    check(&price_table(vec![b'\n'; (16 << 20) + 1]), 2, &["larger than the limit of 16 MiB"]);
}

#[test]
fn syntax_errors_name_their_hidden_cause() {
    let utf16: Vec<u8> = "\u{feff}schema = 1".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (text, message) in [
        ("// by a script\n{ \"schema\": 1 }".as_bytes(), "x:1:1: error: invalid JSON: comments are not allowed"),
        (b"/* a */ /* b */ { \"schema\": 1 }", "invalid JSON: comments are not allowed"),
        (b"# by a script\n{ \"schema\": 1 }", "invalid JSON: comments are not allowed"),
        (b"schema = 1 // one\n", "x:1:12: error: invalid TOML: comments start with #"),
        ("schema =\u{a0}1\n".as_bytes(), "x:1:9: error: invalid TOML: a no-break space (U+00A0)"),
        ("name = \"a\u{a0}b\"\u{200b}\n".as_bytes(), "x:1:13: error: invalid TOML: an invisible character (U+200B)"),
        ("{\u{a0}\"schema\": 1 }".as_bytes(), "invalid JSON: a no-break space (U+00A0)"),
        (b"# old\rschema = 1\r", "this line ends in CR alone"),
        (&utf16, "the file is UTF-16"),
    ] {
        check(&TestFolder::with("x", text).run(&["validate", "x"]), 2, &[message]);
    }
}
