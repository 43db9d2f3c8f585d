//! Tests what users write before they have read the manual. A guess means the same as its spelled-out form, or else its error or
//! warning gives that form.

use crate::common::{assert_round_trips, check_errors, parse_scenario, parse_with_files};
use quorate_lab_core::sweep::Axis;
use quorate_scenario::scenario::parse_with_warnings;
use quorate_scenario::text::{Files, Override, Source};

const SCENARIO: &str = r#"
schema = 2
name = "guesses"
duration = "10s"
nodes = 10
protocol = "raft"
parameters.d = "5ms"
network.latency = "d"
regions = ["eu", "us"]
faults = [{ at = "2s", crash = 1 }]
workload.updates = { at = "1s", from = 0 }
workload.clients = [{ rate = "20/s" }]
"#;

/// Splits overrides at `; `.
fn flags(text: &str) -> Vec<&str> {
    text.split("; ").collect()
}

#[rustfmt::skip]
const EQUIVALENTS: &[(&str, &str)] = &[
    ("network.loss=10%", "network.loss=0.1"),
    ("network.duplication=0.7 %", "network.duplication=0.007"),
    ("network.reordering={probability='100%',extra='1ms'}", "network.reordering={probability=1,extra='1ms'}"),
    ("clocks.drift_ppm=0.01%", "clocks.drift_ppm=100"),
    ("network.latency={mixture=[{weight='99%',latency='d'},{weight='1%',latency='1s'}]}",
        "network.latency={mixture=[{weight=0.99,latency='d'},{weight=0.01,latency='1s'}]}"),
    ("workload.clients[0].mix={reads='99.8%',updates='0.2%'}", "workload.clients[0].mix={reads=499,updates=1}"),
    ("workload.clients[0].mix={length=[2,3],reads=0.5,updates=0.25,transactions=0.25}",
        "workload.clients[0].mix={length=[2,3],reads=2,updates=1,transactions=1}"),
    ("protocol={opinion-dynamics={ones='30%'}}", "protocol={opinion-dynamics={ones=0.3}}"),
    ("protocol={services={service={a={replicas=9,call={b={budget-percent='30%'}}},b={}}}}",
        "protocol={services={service={a={replicas=9,call={b={budget-percent=30}}},b={}}}}"),

    ("faults[0].crash=10%", "faults[0].crash=0"),
    ("faults[0].crash=25%", "faults[0].crash=0..3"),
    ("faults[0].crash=100%", "faults[0].crash=all"),
    ("faults[0].crash=70%..100%", "faults[0].crash=7..10"),
    ("faults[0].crash=minority", "faults[0].crash=0..4"),
    ("faults[0].crash=4..nodes", "faults[0].crash=4..10"),
    ("faults[0].crash=nodes/2..nodes-1", "faults[0].crash=5..9"),
    ("faults[0].crash=4..", "faults[0].crash=4..10"),
    ("workload.updates.from=20%", "workload.updates.from=[0,1]"),
    ("faults=[{at='1s',partition={groups=['25%','25%','50%']}}]", "faults=[{at='1s',partition={groups=['0..3','3..5','5..10']}}]"),
    ("faults=[{at='1s',partition={groups=['majority','minority']}}]", "faults=[{at='1s',partition={groups=['0..6','6..10']}}]"),
    ("faults=[{at='1s',partition={from=0,to='50%'}}]", "faults=[{at='1s',partition={from=0,to='1..6'}}]"),
    ("regions={eu='30%',us='70%'}", "regions={eu='0..3',us='3..10'}"),
    ("roles={front='20%',back='80%'}", "roles={front='0..2',back='2..10'}"),
    ("disks=[{nodes='10%',sync='9ms'},{nodes='90%',sync='1ms'}]", "disks=[{nodes=0,sync='9ms'},{nodes='1..10',sync='1ms'}]"),
    ("network.links=[{name='far',between=['50%','50%'],loss=0.1}]", "network.links=[{name='far',between=['0..5','5..10'],loss=0.1}]"),
    ("nemesis={quiet='1s',spare='49%',crash={every='1s',lasts='1s',count='29%'}}", "nemesis={quiet='1s',spare=4,crash={every='1s',lasts='1s',count=3}}"),

    ("faults[0].until=5s", "faults[0].for=3s"),
    ("faults[0].until=duration", "faults[0].for=8s"),
    ("faults[0].at=30% * duration", "faults[0].at=3s"),
    ("network.changes=[{at='1s',until='3s',remove=[[0,1]]}]", "network.changes=[{at='1s',for='2s',remove=[[0,1]]}]"),

    ("batch=3", "protocol.raft.batch=3"),
    ("protocol.batch=nodes-1", "protocol.raft.batch=9"),
    ("protocol.mode=push; protocol=gossip", "protocol=gossip; protocol.gossip.mode=push"),
    ("d=7ms", "parameters.d=7ms"),
    ("faults.0.at=3s", "faults[0].at=3s"),
    ("workload.clients.count=nodes", "workload.clients[0].count=10"),
];

#[test]
fn a_guess_means_the_same_as_its_spelled_out_form() {
    let parse = |scenario: &str, text: &str| parse_scenario(scenario, &flags(text)).unwrap_or_else(|error| panic!("{error}"));
    for (guess, spelled_out) in EQUIVALENTS {
        let plan = parse(SCENARIO, guess);
        assert_eq!(plan.to_json(), parse(SCENARIO, spelled_out).to_json(), "{guess}");
        assert_round_trips(&plan);
    }
    let without_d = SCENARIO.replace("parameters.d = \"5ms\"\nnetwork.latency = \"d\"\n", "");
    assert_eq!(parse(&without_d, "duration=1.5d; workload={}").duration, 36 * 3_600 * 1_000_000_000);
}

#[test]
fn shares_with_a_sum_of_100_percent_divide_any_number_of_nodes() {
    for nodes in 5..40_u32 {
        let plan = parse_scenario(SCENARIO, &[&format!("nodes={nodes}"), "regions={a='22.5%',b='44.5%',c='33%'}"]).unwrap();
        let ends = [0, 225, 670, 1_000].map(|thousandths| (nodes * thousandths + 500) / 1_000);
        let ranges: Vec<(u32, u32)> = plan.regions.iter().flat_map(|region| region.nodes.ranges().to_vec()).collect();
        assert_eq!(ranges, [(ends[0], ends[1]), (ends[1], ends[2]), (ends[2], nodes)], "{nodes}");
    }
}

#[test]
fn a_range_of_percentages_keeps_its_sign_where_a_fraction_would_differ() {
    for (key, values) in [
        ("network.loss", ["0.5", "1"]),
        ("attacker-share", ["0.5", "1"]),
        ("parameters.p", ["0.5", "1"]),
        ("faults[0].degrade.loss", ["0.5", "1"]),
        ("faults[0].crash", ["50%", "100%"]),
        ("cases.a.faults.0.partition.isolate", ["50%", "100%"]),
        ("nemesis.crash.count", ["50%", "100%"]),
        ("regions.eu", ["50%", "100%"]),
    ] {
        assert_eq!(Axis::parse(&format!("{key}=50%..100% step 50%")).unwrap().values, values, "{key}");
    }
}

#[test]
fn a_short_key_is_the_same_change_as_its_full_key() {
    let scenario = format!("{SCENARIO}expect.cheap = 'messages.total <= 9 if unchanged except batch'");
    for (flag, applies) in [("protocol.batch=3", true), ("batch=3", true), ("protocol.heartbeat=7ms", false)] {
        assert_eq!(parse_scenario(&scenario, &[flag]).unwrap().expectations.len(), usize::from(applies), "{flag}");
    }
}

#[rustfmt::skip]
const REFUSED: &[&str] = &[
    "network.loss=110%", "network.loss='0.1'", "loss=0.1", "delay=5ms", "network.drop=0.1", "network.rtt=50ms", "network.jitter=2ms",
    "network.latency=1ms..10ms", "network.latency=1-10ms", "network.latency=10ms ± 2ms", "network.latency=['1ms','10ms']",
    "network.latency={exponential='5ms'}", "network.latency={mixture=[{weight='99%',latency='1ms'},{weight=1,latency='1s'}]}",
    "network.latency=10ms+-2ms", "network.latency=d +- 2ms", "parameters.d=5ms +- 1ms", "faults[0].at=2s +- 1s",
    "regions={eu=3,us=7}", "faults=[{at='1s',partition={groups=[3,7]}}]", "faults=[{at='1s',partition={groups=['0..4','5..9']}}]",
    "network.latency=2d", "network.latency=2d + 1ms", "network.reordering=10%",
    "network.links=[{name='x',from='leader',to='all',latency='5ms'}]",
    "duration=1h30m", "until=5s", "network.loss=0,5", "network.latency=uniform(1ms,9ms)", "election-timeout=1s",
    "duration=2 weeks", "nodes=1e3", "nodes=3,5,7", "replicas=7", "seeds=100", "sede=3", "parameters.d=nodes*1ms",
    "bacth=3", "protocol.bacth=3", "protocol.batch={any=[1,2]}", "protocol.name=pbft", "batch=50%", "batch=3; protocol.raft.batch=4",
    "protocol=delivery; window=4",
    "faults[0].crash=1%", "faults[0].crash=110%", "faults[0].crash=0.4", "faults[0].crash=3..n", "faults[0].crash=1,2",
    "faults[0].crash=random", "faults[0].crash=half", "faults[0].crash=follower", "faults[0].crash=eu",
    "faults[0].at=50%", "faults[0].for=forever", "faults[0].duration=1s",
    "faults[0].until=1s", "faults[0].until=11s", "faults[0].for=1s; faults[0].until=8s",
    "faults=[{when='elected',until='4s',crash=1}]", "faults=[{at='1s',until='4s',wipe=1}]",
    "faults=[{from='2s',to='4s',crash=1}]", "faults=[{at='2s',type='crash',node=1}]", "faults=[{at='2s',recover=1}]",
    "faults=[{at='2s',partition=[[0,1],[2,3]]}]", "faults=[{at='2s',partition={groups=['60%','60%']}}]",
    "faults=[{at='2s',slow=1}]", "faults=[{at='2s',delay='50ms'}]", "faults=[{at='2s',every='1s',crash=1}]",
    "nemesis=harsh", "nemesis={until='8s'}", "nemesis={quiet='2s',crash={every='2s',for='1s'}}",
    "clocks.drift_ppm=20ppm", "clocks.skew=5ms", "disks.fsync=5ms", "regions=3",
    "workload.updates.from=leader", "protocol=gossip; workload.updates.from=leader", "workload.rate=5/s",
    "workload.clients.rate=5/day", "workload.clients.for=5s", "workload.clients.mix={reads=9,writes=1}",
    "workload.clients.mix.reads=90%", "workload.clients.mix={reads='90%',updates=10}",
];

/// Lines that are added to the file.
const MISPLACED: &[&str] = &["batch = 3", "loss = 0.1", "[hosts]\nservice = '1ms'\nseed = 3"];

#[test]
fn the_error_of_a_guess_gives_the_form_that_works() {
    let refused = REFUSED.iter().map(|guess| (guess.to_string(), parse_scenario(SCENARIO, &flags(guess))));
    let misplaced = MISPLACED.iter().map(|line| (line.to_string(), parse_scenario(format!("{SCENARIO}{line}"), &[])));
    // These lists grow with each new key.
    let without_lists =
        |errors: String| errors.lines().filter(|line| !line.contains("allowed keys")).collect::<Vec<_>>().join("\n");
    check_errors("guesses", refused.chain(misplaced).map(|(label, result)| (label, result.map_err(without_lists))));
}

fn with_partition(partition: &str) -> String {
    format!("faults=[{{at='1s',partition={{{partition}}}}}]")
}

#[test]
fn sizes_are_refused_in_every_spelling() {
    for groups in [
        "3, 7",
        "'3', '7'",
        "5, 5",
        "4, 4, 2",
        "3, 3",
        "6, 6",
        "3, 'nodes-3'",
        "'nodes/2', 'nodes/2'",
        "'majority', 4",
        "3, '70%'",
    ] {
        let errors = parse_scenario(SCENARIO, &[&with_partition(&format!("groups=[{groups}]"))]).unwrap_err();
        assert!(errors.contains("a number is one node, not a size"), "{groups}: {errors}");
    }
}

#[test]
fn sets_that_name_nodes_are_accepted_and_written_so() {
    let groups = ["[3], [7]", "'n3', 'n7'", "0, 1", "2, 3", "'0..3', 7", "'30%', '70%'", "['0..4'], ['5..9']", "'leader', 9"];
    let partitions = groups.map(|groups| format!("groups=[{groups}]")).into_iter().chain(["partial=[3,7]".to_string()]);
    for flag in partitions.map(|partition| with_partition(&partition)).chain(["regions={eu=[3],us=[7]}".to_string()]) {
        assert_round_trips(&parse_scenario(SCENARIO, &[&flag]).unwrap_or_else(|errors| panic!("{errors}")));
    }
}

#[test]
fn the_scenario_of_a_past_run_keeps_its_meaning() {
    let (sizes, nodes) = (with_partition("groups=[3,7]"), with_partition("partial=[3,7]"));
    let (written, meant) = ([&sizes, "network.latency=50ms +- 40ms"], [&nodes, "network.latency=10ms"]);
    let expected = parse_scenario(SCENARIO, &meant).unwrap();
    assert_eq!(parse_with_files(SCENARIO, &written, &Files::of_resolved_scenario()).as_ref(), Ok(&expected));
    let recording = parse_scenario(format!("{SCENARIO}schedule.digest = '{}'", "0".repeat(32)), &written).unwrap();
    assert_eq!((recording.faults, recording.network), (expected.faults, expected.network));
}

#[test]
fn a_valid_value_that_is_probably_misread_gets_a_warning() {
    for (guess, expected) in [
        ("network.latency=10ms-2ms", None),
        ("faults=[{at='1s',partition={groups=['0..4','5..10']}}]", Some("or write partial = [SET, SET] if that is meant")),
        ("faults=[{at='1s',partition={groups=['0..5','5..10']}}]", None),
        ("faults[0].crash=5%", Some(r#""5%" of 10 nodes is 0.5, which is rounded to 1"#)),
        ("faults[0].crash=33%", None),
        ("protocol=or-set; summary=merkle", Some("for the option of or-set, write protocol.or-set.summary")),
    ] {
        let overrides: Vec<Override> = flags(guess).into_iter().filter_map(Override::parse).collect();
        let source = Source { name: "x.toml".to_string(), bytes: SCENARIO.as_bytes() };
        let registry = quorate_protocols::registry::builtin();
        let (_, warnings) = parse_with_warnings(&registry, &source, &overrides, &Files::default()).unwrap();
        assert_eq!(warnings.len(), usize::from(expected.is_some()), "{guess}: {warnings:?}");
        assert!(expected.is_none_or(|text| warnings[0].ends_with(text)), "{guess}: {warnings:?}");
    }
}
