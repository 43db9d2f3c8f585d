//! Tests what quorate understands of samples, matrices and traces, and that it says so.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, sample};
use serde_json::json;

const SAMPLES: &str = "[network.latency.empirical]\nfile = 'd'\n";
const PAIRS: &str = "[network.matrix]\nfile = 'd'\nfigures = 'rtt ms'\n";
const OUTAGES: &str = "[outages]\nfile = 'd'\n";
const TRACE: &str = "[workload.trace]\nfile = 'd'\n";

const BLOCKS: &str = "op_time,block_id,io_size,op_name\n1,b1,4096,get\n2,b2,4096,set\n5,b1,4096,get\n";
const SERIAL_DATES: &str = "timestamp,op,key\n45355.4166782407,set,a\n45355.4167361111,set,b\n45355.4168518519,get,a\n";
const PING: &str = "PING 192.0.2.1 (192.0.2.1) 56(84) bytes of data.\n64 bytes from 192.0.2.1: icmp_seq=1 ttl=64 time=4.1 ms\n\
                    64 bytes from 192.0.2.1: icmp_seq=2 ttl=64 time=5.3 ms\n\n2 packets transmitted, 2 received, 0% packet loss, \
                    time 1001ms\nrtt min/avg/max/mdev = 4.1/4.7/5.3/0.6 ms\n";
const REPEATED_PAIRS: &str = "datetime,from,to,rtt_ms\n2024-01-01 10:00:00,eu,us,80\n2024-01-01 10:15:00,eu,us,86\n";

/// A folder with the file `d`, and a scenario `s.toml` of two nodes that ends in `keys`.
fn folder(schema: u32, keys: &str, data: &str) -> TestFolder {
    let folder = TestFolder::with("d", data);
    folder.write("s.toml", format!("schema = {schema}\nname = 's'\nduration = '30s'\nnodes = 2\nprotocol = 'cache'\n{keys}\n"));
    folder
}

/// Asserts the start of the line that `validate` prints, and the warning. An empty `warning` means that there is none.
#[track_caller]
fn assert_understood(schema: u32, keys: &str, data: &str, line: &str, warning: &str) {
    let output = folder(schema, keys, data).run(&["validate", "s.toml"]);
    check(&output, 0, &[warning]);
    assert_contains(&output.stdout, &[&format!("\n    d: {line}")]);
    assert_eq!(output.stderr.is_empty(), warning.is_empty(), "{}", output.stderr);
}

#[test]
fn round_trips_are_halved_by_default() {
    let (whole, halved) = ("1 row, round trips, used whole for each way: 30ms", "1 row, round trips, halved: 15ms");
    let cases =
        [(1, "", halved, ""), (1, "round-trip = true", halved, ""), (1, "round-trip = false", whole, ""), (2, "", halved, "")];
    for (schema, key, line, warning) in cases {
        assert_understood(schema, &format!("{SAMPLES}{key}"), "RTT (ms)\n30\n", line, warning);
    }
    assert_understood(2, "hosts.service.empirical.file = 'd'", "RTT (ms)\n30\n", "1 row: 30ms", "");
    let write = "first-leader = 0\nworkload.updates = { at = '2s', from = 0 }\n";
    let report = folder(2, &format!("{write}{SAMPLES}"), "RTT (ms)\n30\n").json(&["run", "s.toml", "--set", "protocol=raft"]);
    assert_eq!(report["metrics"]["op.latency"], 0.03, "a write takes one round trip from the leader");
}

#[test]
fn samples_come_from_a_column_or_from_ping() {
    let windows = "Antwort von 192.0.2.1: Bytes=32 Zeit=8ms TTL=57\r\nZeitüberschreitung\r\n    Verloren = 1 (50% Verlust),\r\n    Minimum = 8ms\r\n";
    let cases = [
        (
            "",
            "latency_ms,status\n35,200\n40,200\n",
            "2 rows, one-way: 35ms to 40ms, median 37.5ms; uses latency_ms; ignores status",
            "",
        ),
        ("", PING, "2 rows, round trips, halved: 2.05ms to 2.65ms, median 2.35ms\n", ""),
        ("", windows, "1 row, round trips, halved: 4ms", "ping lost 1 of 2 packets (50 %)"),
        ("", "timestamp_ms;value (us)\n1700000000000;1,5\n", "1 row, one-way: 1.5us; uses value (us)", ""),
        ("column = 2\nunit = 'us'", "a,7\nb,NaN\nTotal,7\n", "1 row, one-way: 7us; uses column 2; ignores column 1", "sums up"),
        ("", "Measured in May\n\nlatency_ms\n5\nlatency_ms\n5\n", "2 rows, one-way: 5ms; uses latency_ms; skips the title", ""),
    ];
    for (keys, data, line, warning) in cases {
        assert_understood(1, &format!("{SAMPLES}{keys}"), data, line, warning);
    }
    let refused = [
        ("", "min_ms,max_ms\n1,2\n", "add column = \"min_ms\" or \"max_ms\""),
        ("", "host,latency\na,2\n", "add a key such as unit = \"ms\""),
        ("", "0.1\t10.0.0.1\t\n0.2\t10.0.0.1\t0.5\n", "add column = 1 or 3 beside \"file\", and a unit"),
        ("", "host,latency_ms\n,ms\na,2\n", "this row has only units"),
        ("unit = 's'", "latency_ms\n2\n", "\"latency_ms\" contradicts unit"),
        ("", "Title\n\nhost,latency_ms\na,x\n", "d:4:3: error"),
    ];
    for (keys, data, message) in sample(2, refused) {
        check(&folder(1, &format!("{SAMPLES}{keys}"), data).run(&["validate", "s.toml"]), 2, &[message]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn no_row_vanishes_as_a_comment() {
    let tickets = "ticket,host,start,end\n#4711,n1,2,4\nINC-7,n0,6,7\n#4713,n0,9,10\n";
    let cases = [
        ("", tickets, "3 rows over 10s", ""),
        ("strict = true", tickets, "3 rows over 10s", ""),
        (
            "strict = false",
            tickets,
            "1 row over 7s; 1 outage of 1 node in the run; uses start, end, host as node; ignores ticket; skips 2 comments",
            "",
        ),
        ("strict = false", "# host,start,end\nhost,start,end\n# a remark\nn1,2,4 # another\n", "1 row over 4s", ""),
        ("", "host,start,note,end\nn0,1,x,2\nn1,2,issue #4,5\n", "2 rows over 5s", ""),
        ("", "start,end,node\n1,2,rack #1\n3,4,rack #2\n", "2 rows over 4s; 2 outages of 2 nodes", ""),
        ("", "start,colour,host,end\n2,#ff0000,n1,4\n6,#ffaa00,n0,7\n", "2 rows over 7s", ""),
        ("", "# Exported in May\nstart,colour,host,end\n2,#ff0000,n1,4\n", "1 row over 4s", ""),
        (
            "",
            "host,note,start,end\r\nn1,\"a \"\"502\"\" page\r\nfor some, not all\",2,4\r\nn0,disk,6,7\r\n",
            "2 rows over 7s",
            "",
        ),
        ("", "host,start,end,note\nn0,1,2,\"see\nn1,3,4,below\"\n", "1 row over 2s", ""),
        ("strict = true", "host,start,end,note\nn0,1,2,\"see\nn1,3,4,below\"\n", "1 row over 2s", ""),
        (
            "",
            "host,start,end\nDB1,1,3\ndb1,2,4\n",
            "2 rows over 4s",
            "\"DB1\" is not the node \"db1\", because their case differs",
        ),
    ];
    for (keys, data, line, warning) in cases {
        assert_understood(2, &format!("{OUTAGES}{keys}"), data, line, warning);
    }
    for (keys, data, message) in [
        ("", "start,colour,host,end\n2,#ff0000,n1,4\n6,#ffaa00,n0,soon\n", "d:3:14: error"),
        ("", "start,colour,host,end\n2,#ff0000,n1,4\n6,#ffaa00,#N/A,7\n", "#N/A is a spreadsheet error"),
        (
            "strict = true",
            "host,note,start,end\nn1,\"open,2,4\nn0,x,6,7\n",
            "d:2:4: error: outages.file: this quoted cell never ends",
        ),
    ] {
        check(&folder(2, &format!("{OUTAGES}{keys}"), data).run(&["validate", "s.toml"]), 2, &[message]);
    }
}

#[test]
fn ping_counts_the_losses_of_all_sessions() {
    let replies = |host: u8, numbers: &[u32]| -> String {
        numbers.iter().map(|number| format!("64 bytes from 192.0.2.{host}: icmp_seq={number} ttl=5 time=10.0 ms\n")).collect()
    };
    let (start, timeout) = ("PING a (192.0.2.1) 56(84) bytes of data.\n", "Request timeout for icmp_seq 3\n");
    let summary = |sent: u32, received: u32| {
        format!("\n--- a ping statistics ---\n{sent} packets transmitted, {received} received, 1% packet loss\n")
    };
    let french =
        "Réponse de 10.0.0.1 : octets=32 temps=10 ms TTL=64\n\n  Paquets : envoyés = 4, reçus = 1, perdus = 3 (perte 75%),\n";
    let windows = "Reply from 10.0.0.1: bytes=32 time=10ms TTL=64\n";
    let cases = [
        (format!("{start}{}", replies(1, &[2, 5, 10])), "3 rows", "ping lost 7 of 10 packets (70 %)"),
        (replies(1, &[65534, 65535, 0, 1]), "4 rows", ""),
        (format!("{windows}Destination host unreachable.\nSent = 2, Received = 2, Lost = 0 (0% loss)\n"), "1 row", "lost 1 of 2"),
        (replies(1, &[7, 9, 8]), "3 rows", ""),
        (replies(1, &[0, 1, 2]) + timeout, "3 rows", "ping lost 1 of 4 packets (25 %)"),
        (
            replies(1, &[1, 2]) + &summary(4, 2) + start + &replies(1, &[1, 2, 3, 4]) + &summary(4, 4),
            "6 rows",
            "lost 2 of 8 packets",
        ),
        (replies(1, &[1, 2]) + &replies(2, &[1, 2]), "4 rows", "d:3:1: warning: the replies come from 2 hosts"),
        (french.to_string(), "1 row", "ping lost 3 of 4 packets"),
        (format!("{windows}Request timed out.\n{windows}"), "2 rows", "ping lost 1 of 3 packets"),
        (format!("{windows}Délai dépassé.\n{windows}"), "2 rows", "d:2:1: warning: this line is no reply"),
        (format!("{windows}Reply from 10.0.0.1: bytes=32 TTL=64\n"), "1 row", "this reply has no round trip"),
        ("Respuesta desde 10.0.0.1: bytes=32 tiempo<1m TTL=64\n".repeat(2), "2 rows, round trips, halved: 500us", "below 1ms"),
        ("10.0.0.1 からの応答: バイト数 =32 時間 =14ms TTL=64\n".repeat(3), "3 rows, round trips, halved: 7ms", ""),
        ("64 bytes from 10.0.0.1: icmp_seq=1 ttl=57 时间=14.0 毫秒\n".to_string(), "1 row, round trips, halved: 7ms", ""),
        ("Antwort von 2001:db8::1: Zeit=14ms \n".repeat(3), "3 rows, round trips, halved: 7ms", ""),
        ("fe80::1%12 からの応答: 時間 =14ms\n".repeat(3), "3 rows, round trips, halved: 7ms", ""),
        ("Ответ от 10.0.0.1: число байт=32 время=14мс TTL=64\n".repeat(3), "3 rows, round trips, halved: 7ms", ""),
    ];
    for (data, line, warning) in cases {
        assert_understood(2, SAMPLES, &data, line, warning);
    }
    let unknown = folder(2, SAMPLES, "from 10.0.0.1: bytes=32 t=14 millis TTL=64\n");
    check(&unknown.run(&["validate", "s.toml"]), 2, &["this output of ping has no round trip that can be read"]);
}

#[test]
fn a_matrix_or_graph_in_another_form_is_read_or_gets_the_remedy() {
    assert_understood(
        2,
        "network.matrix.file = 'd'",
        "src,dst,rtt_ms\neu,us,80\n",
        "1 row, 2 regions, round trips, halved: 40ms",
        "",
    );
    let addresses = "10.0.0.1 10.0.0.2 80ms\n10.0.0.2 10.0.0.1 80ms\n";
    check(&folder(2, PAIRS, addresses).run(&["validate", "s.toml"]), 2, &["add the header from, to, rtt_ms"]);
    assert_understood(2, PAIRS, &format!("from, to, rtt_ms\n{addresses}"), "2 rows, 2 regions", "");
    check(
        &folder(
            2,
            PAIRS,
            "{\n  \"eu\": {\n    \"eu\": 1,\n    \"us\": 80\n  },\n  \"us\": {\n    \"eu\": 80,\n    \"us\": 1\n  }\n}\n",
        )
        .run(&["validate", "s.toml"]),
        2,
        &["a matrix cannot be JSON"],
    );
    let gaps = "graph [ node [ id 21 ] node [ id 1 ] edge [ source 1 target 21 ] ]";
    let output = folder(2, "network.topology.edge-list.file = 'd'", gaps).run(&["validate", "s.toml"]);
    check(&output, 0, &["count in ascending order: 1 is n0, and 21 is n1"]);
}

#[test]
fn pairs_may_repeat_and_have_a_title() {
    let latency = |keys: &str| {
        folder(1, &format!("{PAIRS}{keys}"), REPEATED_PAIRS).json(&["show", "s.toml"])["network"]["matrix"]["one-way"][1][0]
            .take()
    };
    assert_eq!(latency("repeats = 'median'"), "41.5ms");
    assert_eq!(latency("repeats = 'samples'"), json!({ "empirical": { "samples": ["40ms", "43ms"] } }));
    let line = "2 rows, 2 regions, round trips, halved: 41.5ms; repeated pairs give their median; uses from, to, rtt_ms; ignores datetime";
    assert_understood(
        1,
        PAIRS,
        REPEATED_PAIRS,
        line,
        "d:3:1: warning: a second row from \"eu\" to \"us\", so the median applies",
    );
    let line = "1 row, 2 regions, round trips, halved: 70ms; uses from, to, rtt_ms; skips the title \"Latencies\"";
    for title in ["Latencies\n\n", "Latencies,,\nExported,2024-01-01,\n,,\n"] {
        assert_understood(1, PAIRS, &format!("{title}from,to,rtt_ms\nParis,Oregon,140\n"), line, "");
    }
}

#[test]
fn unusual_headers_of_a_trace_are_guessed_or_named_in_a_warning() {
    let guessed =
        "3 rows over 4s, 0.5/s; 2 reads, 1 update; 2 distinct keys; uses op_time as time, op_name as operation, block_id as key";
    let drawn = "3 rows over 4s, 0.5/s; operations from the clients' mix; keys are drawn; uses op_time as time; ignores block_id, io_size";
    let warning = "these columns are ignored: \"block_id\", \"io_size\", \"op_name\", so operations and keys are drawn; to use them, add \
                   operation = \"op_name\", key = \"block_id\", size = \"io_size\"";
    let cases = [
        (2, "time = 'op_time'\nguess = false", drawn, warning),
        (1, "time = 'op_time'\noperation = false\nkey = false\nsize = false", drawn, ""),
        (1, "", guessed, ""),
        (2, "time = 'op_time'", guessed, ""),
    ];
    for (schema, keys, line, warning) in cases {
        assert_understood(schema, &format!("{TRACE}{keys}"), BLOCKS, line, warning);
    }
}

#[test]
fn the_dates_of_spreadsheets_and_web_servers_are_read() {
    let log = "::1 - - [31/Oct/2000:23:59:50 -0700] \"GET /a HTTP/1.0\" 200 23 \"-\" \"x; y, z\"\n\
               ::1 - - [01/Nov/2000:06:59:55 +0000] \"-\" 408 -\n::1 - bo [01/Nov/2000:07:00:05 +0000] \"POST /a HTTP/1.1\" 204 -\n";
    let cases = [
        (
            2,
            "guess = false",
            SERIAL_DATES,
            "3 rows over 173.6us",
            "may be a spreadsheet's date, which counts days; write time-unit = \"d\"",
        ),
        (1, "time-unit = 'd'", SERIAL_DATES, "3 rows over 15s", ""),
        (2, "", SERIAL_DATES, "3 rows over 15s", ""),
        (
            2,
            "",
            "time,key\n45355.416678,1\n45356.217345,2\n45357.118342,2\n",
            "3 rows over 1.702s",
            "may be a spreadsheet's date",
        ),
        (1, "", log, "2 rows over 15s, 0.0667/s; 1 read, 1 update; 1 distinct key", "d:2:1: warning: this line has no request"),
        (1, "", "time,file_id\n1,a\n16,b\nTotal,2\n", "2 rows over 15s", "this row sums up the others"),
        (1, "", "time,key\n1/31/2024 11:59:50 PM,1\n2/1/2024 12:00:05 AM,1\n", "2 rows over 15s", ""),
    ];
    for (schema, keys, data, line, warning) in cases {
        assert_understood(schema, &format!("{TRACE}{keys}"), data, line, warning);
    }
}

#[test]
fn every_report_has_the_line_of_validate() {
    let folder = folder(2, &format!("draw.only = ['nodes']\n{TRACE}speed = 2"), SERIAL_DATES);
    let line = "d: 3 rows over 7.5s, 0.2667/s; 1 read, 2 updates; 2 distinct keys; uses timestamp as time, op as operation, key";
    for flags in
        sample(3, [&["validate"][..], &["run"], &["run", "--full"], &["run", "--seeds", "2"], &["run", "--seeds", "2", "--full"]])
    {
        assert_contains(&collapse_whitespace(&folder.run(&[flags, &["s.toml"]].concat()).stdout), &[line]);
    }
    let used = [("timestamp", "time"), ("op", "operation"), ("key", "key")]
        .map(|(column, role)| json!({ "column": column, "as": role }));
    let expected = json!([{
        "key": "workload.trace.file", "file": "d", "kind": "trace", "rows": 3, "used": used, "ignored": [], "title": null,
        "comments": 0, "span": 7.5, "rate": 2.0 / 7.5, "mix": { "reads": 1, "updates": 2, "removes": 0 }, "keys": 2,
    }]);
    assert_eq!(folder.json(&["validate", "s.toml"])[0]["data_files"], expected);
    for seeds in ["1", "2"] {
        assert_eq!(folder.run(&["run", "s.toml", "--seeds", seeds, "--format", "json"]).json()["data_files"], expected);
    }
}

#[test]
fn a_hash_is_text_where_a_row_needs_it() {
    let tickets = "host,start,title,end\n# exported on Monday\ndb1,1,Power supply,2\ndb2,3,Bug #13,4\n";
    let shown = folder(2, OUTAGES, tickets).run(&["show", "s.toml"]);
    assert_eq!(
        (shown.stdout.matches("for = \"1s\"").count() + shown.stdout.matches("restart =").count(), &*shown.stderr),
        (2, "")
    );
    assert_understood(2, SAMPLES, "title,latency_ms\nBug #13,4\n#14 again,9\nplain,6\n", "3 rows, one-way: 4ms to 9ms", "");
    // As text, this comment would be no time.
    let commented = folder(2, &format!("{OUTAGES}strict = false"), "host,start,end\ndb1,1,2\ndb2,3 # failed, sadly\n")
        .run(&["validate", "s.toml"]);
    check(&commented, 0, &["this outage has no end"]);
}

#[test]
fn an_error_in_a_row_with_a_quoted_line_break_names_its_cell() {
    let notes = "time,op,key,comment\nsoon,set,alpha,\"first\nsecond\"\n1.25,get,alpha,plain\n";
    check(&folder(2, TRACE, notes).run(&["validate", "s.toml"]), 2, &["cannot read \"soon\" as the time"]);
}

#[test]
fn an_edge_list_with_gaps_is_renumbered() {
    let output = folder(2, "network.topology.edge-list.file = 'd'", "7 12\n").run(&["validate", "s.toml"]);
    check(&output, 0, &["7 is n0, and 12 is n1"]);
}
