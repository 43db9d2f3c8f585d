//! Tests that omitted keys give the right numbers, in a file of either schema.

use crate::common::{TestFolder, check, effort, words};
use serde_json::Value;

/// The JSON report of one seed for a file without `schema`, and for one with `schema = 1`.
fn reports(keys: &str, data: &str) -> [Value; 2] {
    ["", "schema = 1"].map(|schema| {
        let folder = TestFolder::with("s.toml", format!("{schema}\nname = 's'\n{keys}"));
        folder.write("data.csv", data);
        let output = folder.run(&words("run s.toml --format json"));
        assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{schema}: {keys}");
        output.json()
    })
}

fn values(metric: &str, keys: &str, data: &str) -> [f64; 2] {
    reports(keys, data).map(|report| report["metrics"][metric].as_f64().unwrap_or_else(|| panic!("no {metric}: {keys}")))
}

const BROADCAST: &str = "duration = '10s'\nnodes = 2\nworkload.updates = { at = '1s', from = 0 }";

#[test]
fn a_written_resend_interval_is_the_first_one_used() {
    // The first copy is lost, and the second takes 1 ms. A shared timer may need a second tick.
    let loss = "faults = [{ at = '900ms', for = '100500us', degrade = { between = [0, 1], loss = 1 } }]";
    for interval_ms in [20.0, 70.0] {
        let keys =
            format!("{BROADCAST}\nprotocol.reliable-broadcast.resend = '{interval_ms}ms'\nnetwork.latency = '1ms'\n{loss}");
        for seconds in values("propagation.max", &keys, "") {
            assert!((interval_ms..=2.0 * interval_ms + 1.0).contains(&(seconds * 1e3)), "{interval_ms} ms: {seconds} s");
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_omitted_resend_interval_repeats_nothing_on_a_slow_network() {
    for protocol in ["reliable-broadcast", "flooding-broadcast", "isis-broadcast"] {
        let [near, far] = ["1ms", "500ms"].map(|latency| {
            values("cost.messages", &format!("{BROADCAST}\nprotocol = '{protocol}'\nnetwork.latency = '{latency}'"), "")
        });
        assert_eq!(near, far, "{protocol}");
    }
}

#[test]
fn an_omitted_resend_interval_outlasts_the_transmission_of_a_large_value() {
    for limit in ["network.bandwidth", "hosts.egress"] {
        let keys = format!("{BROADCAST}\nprotocol = 'reliable-broadcast'\nworkload.value-size = '1MB'\n{limit} = '10Mbit/s'");
        assert_eq!(values("messages.needless", &keys, ""), [0.0; 2], "{limit}");
    }
}

#[test]
fn a_file_of_round_trips_is_halved() {
    let keys = "duration = '6s'\nnodes = 3\nfirst-leader = 0\nnetwork.latency.empirical.file = 'data.csv'
        protocol.raft = { election-min = '1s', election-max = '2s' }\nworkload.updates = { at = '3s', from = 0 }";
    assert_eq!(values("op.latency", keys, "rtt_ms\n80\n80\n"), [0.08; 2]);
}

#[test]
fn a_trace_keeps_its_operations_and_its_dates() {
    let keys = "duration = '5s'\nnodes = 3\nprotocol = 'lww-register'\nworkload.trace = 'data.csv'
        expect.updates = 'operations(kind = write) == 3'\nexpect.late = 'operations(during = 1500ms..) == 1'";
    let dates = "time,op,key\n45355.0000000000,set,0\n45355.0000115741,set,1\n45355.0000231481,set,2\n";
    for data in ["time,op_name,block_id\n0.0,write,0\n1.0,write,1\n2.0,write,2\n", dates] {
        assert_eq!(values("ops.ok", keys, data), [3.0; 2]);
    }
}

#[test]
fn each_update_of_a_set_adds_its_own_element() {
    let keys =
        "duration = '5s'\nnodes = 3\nprotocol = 'g-set'\n[workload.updates]\nat = '1s'\nfrom = 0\ncount = 20\nevery = '50ms'";
    let [omitted, fresh, same] = ["", "key = 'fresh'", "key = 0"].map(|key| values("bytes.total", &format!("{keys}\n{key}"), ""));
    assert!(omitted == fresh && same[0] < fresh[0], "{omitted:?} {fresh:?} {same:?}");
}

#[test]
fn clients_that_retry_elsewhere_survive_the_crash_of_their_home() {
    let keys = "duration = '3s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nfaults = [{ at = '1s', crash = 2 }]
        [[workload.clients]]\ncount = 3\nrate = '30/s'\nat = '1s'\nuntil = '2s'
        retries = { attempts = 3, patience = '100ms', elsewhere = true }";
    assert_eq!(values("availability", keys, ""), [1.0; 2]);
}

#[test]
fn an_ambiguous_number_is_refused_unless_another_settles_it() {
    let keys = "name = 's'\nduration = '1s'\nnodes = 2\nprotocol = 'gossip'\nnetwork.latency.empirical.file = 'data.csv'";
    let folder = TestFolder::with("s.toml", keys);
    for (rows, status, message) in [
        ("a;1,200\nb;1,500", 2, "\"1,200\" is ambiguous"),
        ("a;1.200\nb;850", 2, "write 1200 or 1.2000"),
        ("a;1,200\nb;1,5", 0, ""),
    ] {
        folder.write("data.csv", format!("region;latency_ms\n{rows}\n"));
        check(&folder.run(&words("validate s.toml")), status, &[message]);
    }
}

/// Far below `election-min`, a round trip gives no reason to back off, so the option must make no difference.
#[test]
#[ignore = "slow unless the command is optimised"]
fn multi_paxos_fails_over_as_fast_with_fixed_timeouts() {
    let keys = "name = 's'\nduration = '3s'\nnodes = 5\nprotocol = 'multi-paxos'\nnetwork.latency = '30ms'
        faults = [{ at = '1s', crash = 'leader' }]\nworkload.updates = { at = '900ms', from = 0 }";
    let folder = TestFolder::with("s.toml", keys);
    let [fixed, adaptive] = [false, true].map(|backs_off| {
        let line = format!("run s.toml --seeds {} --format json --set candidate-backoff={backs_off}", effort(20, 200));
        folder.run(&words(&line)).json()["metrics"]["failover.leader"]["mean"].as_f64().expect("a mean")
    });
    assert!(fixed < 1.05 * adaptive, "{fixed} s and {adaptive} s");
}
