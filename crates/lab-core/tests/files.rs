//! Tests the files that a scenario includes: how they are listed, which formats are accepted, and where errors point.

use crate::common::{TYPICAL, assert_round_trips, check_errors, parse_scenario, parse_with_files, single_file};
use quorate_engine::latency::Distribution;
use quorate_engine::topology::Topology;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, Override, PathBase, RequiredFile, Source, required_files};

const LATENCY: &str = "latency = { lognormal = { median = \"5ms\", p99 = \"40ms\" } }";
const LATENCY_FROM_FILE: &str = "latency = { empirical = { file = \"latency.csv\" } }";
const TOPOLOGY: &str = "topology = \"mesh\"";
const TOPOLOGY_FROM_FILE: &str = "topology = { edge-list = { file = \"../edges.txt\" } }";

/// Returns the path of each included file, and the folder that the path is relative to.
fn list_required_files(text: &str, flags: &[&str]) -> Vec<(String, PathBase)> {
    let overrides: Vec<_> = flags.iter().map(|flag| Override::parse(flag).unwrap()).collect();
    let source = Source { name: "x.toml".to_string(), bytes: text.as_bytes() };
    required_files(&source, &overrides).unwrap().into_iter().map(|file| (file.path, file.base)).collect()
}

/// Parses the example with its latency samples in a file that holds `content`.
fn parse_with_samples(content: &[u8]) -> Result<Plan, String> {
    parse_with_files(TYPICAL.replace(LATENCY, LATENCY_FROM_FILE), &[], &single_file("latency.csv", content))
}

/// Parses the example with its edge list in a file that holds `content`.
fn parse_with_edges(content: &[u8]) -> Result<Plan, String> {
    parse_with_files(TYPICAL.replace(TOPOLOGY, TOPOLOGY_FROM_FILE), &[], &single_file("../edges.txt", content))
}

#[test]
fn required_files_lists_all_files() {
    assert_eq!(list_required_files(TYPICAL, &[]), []);
    let text = TYPICAL.replace(LATENCY, LATENCY_FROM_FILE).replace(TOPOLOGY, TOPOLOGY_FROM_FILE);
    let text_with_nested_file = text.replace(
        "loss",
        "client-latency = { shifted = { by = \"1ms\", latency = { empirical = { file = \"latency.csv\" } } } }\nloss",
    );
    let expected = [("../edges.txt".to_string(), PathBase::Scenario), ("latency.csv".to_string(), PathBase::Scenario)];
    assert_eq!(
        (list_required_files(&text, &[]), list_required_files(&text_with_nested_file, &[])),
        (expected.to_vec(), expected.to_vec())
    );
    let with_overrides = list_required_files(&text, &["network.latency={empirical={file=\"latency.csv\"}}"]);
    assert_eq!(with_overrides, [expected[0].clone(), ("latency.csv".to_string(), PathBase::Working)]);
    let with_overrides = list_required_files(&text, &["network.latency.empirical.file=a/b.csv", "network.topology=ring"]);
    assert_eq!(with_overrides, [("a/b.csv".to_string(), PathBase::Working)]);
    let mixture = "{ mixture = [{ weight = 1, latency = { empirical = { file = \"a\" } } }, { weight = 1, latency = \"1ms\" }] }";
    assert_eq!(
        list_required_files(&TYPICAL.replace(LATENCY, &format!("latency = {mixture}")), &[]),
        [("a".to_string(), PathBase::Scenario)]
    );
}

#[test]
fn included_files_are_inlined_into_the_plan() {
    let of_round_trips = parse_with_samples(include_bytes!("data/latency.csv")).unwrap();
    assert_eq!(of_round_trips.network.link.latency, Distribution::empirical(vec![206_000, 199_000, 750_000, 6_000_000]));
    let plan = parse_with_samples(b"412us\n398us\r\n1.5ms\n12ms").unwrap();
    assert_eq!(plan.network.link.latency, Distribution::empirical(vec![412_000, 398_000, 1_500_000, 12_000_000]));
    for text in ["# x\n  0.398ms\n\n412us\n# y\n1500us\n12ms\n", "delay [us]\n412\n398\n1500\n12000"] {
        assert_eq!(parse_with_samples(text.as_bytes()).as_ref(), Ok(&plan), "{text:?}");
    }
    assert!(parse_with_samples(b"\"ms\"\n.412\n").is_err());
    let edges = parse_with_edges(b"# a path\n0 1\n1,2\n").unwrap();
    assert_eq!(edges.network.topology, Topology::Edges([(0, 1), (1, 2)].into()));
    // A serialised plan inlines the included files, so it parses without them.
    assert_round_trips(&plan);
    assert_round_trips(&edges);
}

#[test]
fn errors_in_included_files_point_into_those_files() {
    let too_many = "1ms\n".repeat(100_001);
    let samples: [&[u8]; 12] = [
        b"5ms\nsix\n",
        b"5ms\n  6\n",
        b"ms\n5\n\xc3\xbc\n6ms",
        b"ms\n5\n6m",
        b"ms\n-5\n",
        b"ns\n0.5\n",
        b"latency\n5\n",
        b"min_ms,max_ms\n1,5\n",
        b"# nothing\n\n",
        b"ms\n",
        b"# \xc2\xb5s\n\xff\n",
        too_many.as_bytes(),
    ];
    let label = |contents: &[u8]| String::from_utf8_lossy(contents).into_owned();
    check_errors("samples", samples.map(|contents| (label(contents), parse_with_samples(contents))));
    let edges: [&[u8]; 3] = [b"0 1\n0 x\n", b"0 1\n# far\n99 100\n", b""];
    check_errors("edges", edges.map(|contents| (label(contents), parse_with_edges(contents))));
}

#[test]
fn errors_for_missing_files_point_at_the_key() {
    let text = TYPICAL.replace(LATENCY, LATENCY_FROM_FILE);
    let mut files = Files::default();
    let missing = RequiredFile { path: "latency.csv".to_string(), base: PathBase::Scenario };
    files.add(missing, "dir/latency.csv", Err("No such file or directory (os error 2)".to_string()));
    let unreadable = parse_with_files(&text, &[], &files);
    let cases = [
        ("no content", text.clone(), &[][..]),
        ("a number", text.replace("\"latency.csv\"", "3"), &[]),
        ("an empty path", text.replace("latency.csv", ""), &[]),
        ("samples and a file", text.replace("{ file", "{ samples = [\"1ms\"], file"), &[]),
        ("neither", text.replace("file = \"latency.csv\"", ""), &[]),
        ("an override", text, &["network.latency.empirical.file=b.csv"]),
    ];
    let results = cases.map(|(label, text, flags)| (label.to_string(), parse_scenario(text, flags)));
    check_errors("missing-files", [("unreadable".to_string(), unreadable)].into_iter().chain(results));
}

const TWO_REGIONS: &str = "[regions]\neu = \"0..2\"\nus = \"2..4\"\n";

/// Parses a scenario whose latency matrix is in a file that holds `content`. `options` is appended to `[network.matrix]`.
fn parse_with_matrix(content: &str, regions: &str, options: &str) -> Result<Plan, String> {
    let text = format!(
        "schema = 1\nname = \"two\"\nduration = \"1s\"\nnodes = 4\n[protocol.gossip]\n{regions}[network]\nlatency = \"1ms\"\n\
         [network.matrix]\nfile = \"matrix.csv\"\n{options}"
    );
    parse_with_files(text, &[], &single_file("matrix.csv", content))
}

#[test]
fn common_formats_of_a_matrix_are_accepted() {
    let plan = parse_with_matrix("rtt ms,eu,us\neu,0.9,80.5\nus,80.5,0.9\n", TWO_REGIONS, "").unwrap();
    for contents in [
        "rtt ms\teu\tus\neu\t0.9\t80.5\nus\t80.5\t0.9\n",
        "rtt ms;eu;us\r\neu;0,9;80,5\r\nus;80,5;0,9\r\n",
        "\"RTT (ms)\",\"EU\",\"US\"\n\"EU\",\"0.9\",\"80.5\"\n\"US\",\"80.5\",\"0.9\"\n",
        "rtt_ms,eu,us,\neu,0.9 ms,80.5 ms,\nus,80.5ms,900us,\n,,,\n,,,\n",
        "rtt s,eu,us\neu,0.0009,0.0805\nus,,0.0009\n",
    ] {
        assert_eq!(parse_with_matrix(contents, TWO_REGIONS, "").as_ref(), Ok(&plan), "{contents:?}");
    }
    for contents in ["0.9,80.5\n80.5,0.9\n", "0.9 80.5\n80.5 0.9\n", "0,9\t80,5\n80,5\t0,9\n"] {
        assert_eq!(parse_with_matrix(contents, TWO_REGIONS, "figures = \"rtt ms\"\n").as_ref(), Ok(&plan), "{contents:?}");
    }
    let named_regions = "[regions]\nDallas = \"0..2\"\n\"Sao Paulo\" = \"2..4\"\n";
    let plan = parse_with_matrix("rtt ms,Dallas,Sao Paulo\nDallas,1,142\nSao Paulo,141,1\n", named_regions, "").unwrap();
    assert_eq!(plan.regions.iter().map(|region| region.name.as_str()).collect::<Vec<_>>(), ["dallas", "sao-paulo"]);
}

#[test]
fn the_rows_of_a_matrix_can_be_nodes() {
    let text = "schema = 1\nname = \"rows\"\nduration = \"1s\"\nnodes = 3\n[protocol.gossip]\n[network.matrix]\nfile = \"m\"\nfigures = \"one-way ms\"\n";
    let parse_rows = |contents: &str| parse_with_files(text, &[], &single_file("m", contents));
    let plan = parse_rows("0 2 3\n2 0 4\n3 4 0\n").unwrap();
    let matrix = plan.network.matrix.as_ref().unwrap();
    assert_eq!(matrix.one_way[1][2], Some(Distribution::Constant { ns: 4_000_000 }));
    assert_eq!(plan.regions.len(), 3);
    assert_round_trips(&plan);
    let invalid = ["0 2\n2 0\n", "0 2 3\n2 0\n3 4 0\n"];
    check_errors("matrix-rows", invalid.map(|contents| (contents.to_string(), parse_rows(contents))));
}

#[test]
fn invalid_matrices_are_reported() {
    let invalid = [
        "rtt s,eu,us\neu,0.001,1m\nus,1m,0.001\n",
        "rtt ms,eu,us\neu,#N/A,80\nus,80,1\n",
        "0.0,80.5\n80.5,0.0\n",
        "rtt ms,eu,us\neu,1\nus,80,1\n",
        "rtt ms,eu,us\neu,1,2,3\nus,80,1\n",
    ];
    check_errors("matrix", invalid.map(|contents| (contents.to_string(), parse_with_matrix(contents, TWO_REGIONS, ""))));
}

#[test]
fn common_formats_of_samples_are_accepted() {
    let plan = parse_with_samples(b"12ms\n14ms\n").unwrap();
    let utf16: Vec<u8> = "\u{feff}latency_ms\r\n12\r\n14\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(parse_with_samples(&utf16).as_ref(), Ok(&plan));
    for contents in [
        "latency_s\n1.2e-02\n0.01400000000000000001",
        "ms\r12\r14 ms\r",
        "LATENCY_MS\n12\n14\n",
        "\"delay (ms)\"\r\n\"12\"\r\n\"14\"\r\n",
        "latency_ms,\n12,\n14,\n,\n",
    ] {
        assert_eq!(parse_with_samples(contents.as_bytes()).as_ref(), Ok(&plan), "{contents:?}");
    }
    let invalid = ["rtt_m\n12.5\n", "ms\n12,500\n", "ms\n#VALUE!\n"];
    check_errors("samples-ambiguous", invalid.map(|contents| (contents.to_string(), parse_with_samples(contents.as_bytes()))));
}

/// Parses a five-node scenario whose edge list is in a file that holds `contents`. `options` is appended to the scenario.
fn parse_five_nodes_with_edges(contents: &str, options: &str) -> Result<Plan, String> {
    let text = format!(
        "schema = 1\nname = \"five\"\nduration = \"1s\"\nnodes = 5\n[protocol.gossip]\n[network.topology.edge-list]\nfile = \"links\"\n{options}\n"
    );
    parse_with_files(text, &[], &single_file("links", contents))
}

#[test]
fn an_edge_list_can_number_nodes_from_one() {
    let plan = parse_five_nodes_with_edges("0 1\n1 2\n2 3\n3 4\n", "").unwrap();
    assert_eq!(plan.network.unlinked_warning(5), None);
    for contents in ["1 2\n2 3\n3 4\n4 5\n", "graph { 1 -- 2 -- 3 -- 4 -- 5 }"] {
        assert_eq!(parse_five_nodes_with_edges(contents, "first = 1").as_ref(), Ok(&plan), "{contents}");
    }
    let invalid =
        [("1 2\n4 5\n", ""), ("1 2\n0 1\n", "first = 1"), ("1 2\n5 6\n", "first = 1"), ("5 4\n0 1\n1 2\n2 3\n3 4\n", "")];
    check_errors(
        "edge-numbers",
        invalid.map(|(contents, options)| (contents.to_string(), parse_five_nodes_with_edges(contents, options))),
    );
}

#[test]
fn nodes_without_links_cause_a_warning() {
    let incomplete_lists = ["1 2\n2 3\n3 4\n", "4 3\n1 2\n1 3\n1 4\n", "0 1\n1 2\n"];
    // `check_errors` expects errors, so turn the warning into one.
    let warning =
        |contents: &str| parse_five_nodes_with_edges(contents, "").unwrap().network.unlinked_warning(5).map_or(Ok(()), Err);
    check_errors("unlinked", incomplete_lists.map(|contents| (contents.to_string(), warning(contents))));
    let added_links = "[[network.changes]]\nat = \"100ms\"\nadd = [[0, 1], [3, 4]]";
    assert_eq!(parse_five_nodes_with_edges("1 2\n2 3\n", added_links).unwrap().network.unlinked_warning(5), None);
}

#[test]
#[ignore = "slow: the matrix must have more than 65,535 links"]
fn a_matrix_can_have_hundreds_of_regions() {
    let count = 300;
    let text = format!(
        "schema = 1\nname = \"many\"\nduration = \"1s\"\nnodes = {count}\n[protocol.gossip]\n[network.matrix]\nfile = \"m\"\nfigures = \"rtt us\"\n"
    );
    let row = |from: u32| (0..count).map(|to| (2 * (from * count + to)).to_string()).collect::<Vec<_>>().join(" ");
    let contents: Vec<String> = (0..count).map(row).collect();
    let plan = parse_with_files(text, &[], &single_file("m", contents.join("\n"))).unwrap();
    let link = plan.links.sites.between[(299 * count + 298) as usize];
    assert_eq!(plan.links.links[link as usize].latency, Distribution::Constant { ns: 1_000 * u64::from(299 * count + 298) });
    assert!(link > u32::from(u16::MAX));

    let regions: String = (0..501).map(|region| format!("r{region} = {region}\n")).collect();
    let text = format!("schema = 1\nname = \"many\"\nduration = \"1s\"\nnodes = 501\n[protocol.gossip]\n[regions]\n{regions}");
    let errors = parse_scenario(text + "[network.matrix]\nregions = [\"r0\"]\nrtt = [[\"1ms\"]]\n", &[]).unwrap_err();
    assert!(errors.contains("x.toml:6:1: regions: ") && errors.lines().count() == 1, "{errors}");
}
