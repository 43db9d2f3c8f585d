//! Tests the reading and writing of Jepsen event logs, and the guessing of their models.

use super::*;
use crate::checks::find_check;
use crate::history::input::HistoryReader;
use crate::history::{History, write};
use crate::testing::{Random, assert_verdict, read_history, unlimited_budget};
use quorate_effort::effort;

/// Reads a history in chunks of `size` bytes.
fn read_in_chunks(text: &[u8], model: Option<Model>, size: usize) -> Result<(History, Option<Guess>), String> {
    let describe = |error| match error {
        ReadError::Malformed(malformed) => malformed.to_string(),
        other => format!("{other:?}"),
    };
    let mut reader = HistoryReader::new(model, 1 << 24);
    for chunk in text.chunks(size) {
        reader.read(chunk).map_err(describe)?;
    }
    reader.finish(&|| false).map_err(describe)
}

fn read(text: &str) -> Result<(History, Option<Guess>), String> {
    read_in_chunks(text.as_bytes(), None, usize::MAX)
}

/// Expands abbreviated events to EDN maps: `invoke read nil` is an event of process 0, and `3 ok read 5` an event of process 3.
fn edn(events: &[&str]) -> String {
    let event = |line: &&str| {
        let (process, rest) = match line.split_once(' ') {
            Some((process, rest)) if process.parse::<u8>().is_ok() => (process, rest),
            _ => ("0", *line),
        };
        let mut words = rest.splitn(3, ' ');
        let [kind, name, value] = [(); 3].map(|()| words.next().expect("type, operation and value"));
        format!("{{:process {process}, :type :{kind}, :f :{name}, :value {value}}}\n")
    };
    events.iter().map(event).collect()
}

/// Asserts the model that is guessed for these events, and the verdict of its default check.
fn check(events: &[&str], model: &str, verdict: &str) {
    let (history, guess) = read(&edn(events)).unwrap_or_else(|error| panic!("{error} in {events:?}"));
    let guess = guess.expect("an event log declares no model, so it is guessed");
    let keys = if guess.has_keys { " by key" } else { "" };
    assert_eq!(format!("{}{keys}, {}", history.model.name(), guess.check), model, "{events:?}");
    let check = find_check(guess.check).expect("a check");
    assert!(check.models.contains(&history.model));
    assert_verdict(&(check.judge)(&history, &mut unlimited_budget()).verdict, verdict);
}

/// Asserts that reading `text` fails with a message that contains `expected`.
fn check_error(text: &str, expected: &str) {
    let error = read(text).expect_err(text);
    assert!(error.contains(expected), "{text}\n{error}\ndoes not contain\n{expected}");
}

#[test]
fn the_model_is_guessed_for_every_maelstrom_workload() {
    let echo = ["invoke echo \"Please echo 7\"", "ok echo {:type \"echo_ok\", :echo \"Please echo 7\", :in_reply_to 1}"];
    check(&echo, "echo, echo", "ok");
    check(&["invoke echo \"a\"", "ok echo {:type \"echo_ok\", :echo \"b\"}"], "echo, echo", "violation: operation 0");
    let broadcast = ["invoke broadcast 7", "ok broadcast 7", "1 invoke read nil", "1 ok read [7]"];
    check(&broadcast, "broadcast, nothing-lost", "ok");
    check(&["invoke broadcast 7", "ok broadcast 7", "invoke read nil", "ok read []"], "broadcast, nothing-lost", "violation");
    check(&["invoke add 7", "ok add 7", "invoke read nil", "ok read #{7}"], "set, nothing-lost", "ok");
    check(&["invoke add 7", "ok add 7", "invoke read nil", "ok read 7"], "counter, final-reads", "ok");
    check(&["invoke add -7", "ok add -7", "invoke read nil", "ok read 7"], "counter, final-reads", "violation");
    check(
        &["invoke generate nil", "ok generate \"n1-1\"", "invoke generate nil", "ok generate \"n1-1\""],
        "unique-ids, unique",
        "violation",
    );
    let lin_kv = [
        "invoke read [0 nil]",
        "1 invoke write [1 3]",
        "ok read [0 nil]",
        "1 ok write [1 3]",
        "invoke cas [1 [3 4]]",
        "ok cas [1 [3 4]]",
        "1 invoke read [1 nil]",
    ];
    check(&[&lin_kv[..], &["1 ok read [1 4]"]].concat(), "cas-register by key, linearizable", "ok");
    check(&[&lin_kv[..], &["1 ok read [1 3]"]].concat(), "cas-register by key, linearizable", "violation: key 1");
    let append = ["invoke txn [[:append 9 1] [:r 9 nil]]", "ok txn [[:append 9 1] [:r 9 [1]]]"];
    check(&append, "list-append, strict-serializable", "ok");
    let register =
        ["invoke txn [[:w 9 1] [:r 8 nil]]", "ok txn [[:w 9 1] [:r 8 nil]]", "invoke txn [[:r 9 nil]]", "ok txn [[:r 9 2]]"];
    check(&register, "rw-register, strict-serializable", "violation");
    check(&["invoke lock nil", "ok lock nil", "1 invoke lock nil", "1 ok lock nil"], "mutex, linearizable", "violation");
    let kafka = [
        "invoke assign [\"7\"]",
        "ok assign [\"7\"]",
        "invoke send [[:send \"7\" 1]]",
        "ok send [[:send \"7\" [0 1]]]",
        "1 invoke crash nil",
        "1 info crash nil",
        "invoke poll [[:poll]]",
    ];
    check(&[&kafka[..], &["ok poll [[:poll {\"7\" [[0 1]]}]]"]].concat(), "log, log", "ok");
    check(&[&kafka[..], &["ok poll [[:poll {\"7\" [[0 2]]}]]"]].concat(), "log, log", "violation: inconsistent offset");
}

#[test]
fn the_model_is_guessed_for_other_jepsen_tests() {
    check(&["invoke write 1", "ok write 1", "invoke read nil", "ok read 1"], "register, linearizable", "ok");
    check(&["invoke write 1", "fail cas :timeout", "invoke read nil", "ok read 1"], "register, linearizable", "violation");
    check(&["invoke enqueue 1", "ok enqueue 1", "1 invoke dequeue nil", "1 ok dequeue 2"], "queue, linearizable", "violation");
    let queue = ["invoke enqueue 1", "ok enqueue 1", "invoke enqueue 2", "ok enqueue 2", "invoke drain nil"];
    check(&[&queue[..], &["ok drain [2 1]"]].concat(), "queue, total-queue", "ok");
    check(&[&queue[..], &["ok drain [2 2]"]].concat(), "queue, total-queue", "violation");
    check_error(&edn(&queue), "line 5, column 1: cannot check a drain with an unknown outcome");
    check(&["invoke acquire nil", "ok acquire nil", "invoke release nil", "ok release nil"], "mutex, linearizable", "ok");
    let bank = [
        "invoke transfer {:from 0, :to 1, :amount 5}",
        "ok transfer {:from 0, :to 1, :amount 5}",
        "invoke read nil",
        "ok read {0 5, 1 5}",
    ];
    check(&bank, "bank, bank", "ok");
    check(&[&bank[..], &["invoke read nil", "ok read {0 5, 1 6}"]].concat(), "bank, bank", "violation");
    // The long-fork test names its transactions `read` and `write`.
    check(
        &["invoke write [[:w 1 1]]", "ok write [[:w 1 1]]", "invoke read [[:r 1 nil]]", "ok read [[:r 1 1]]"],
        "rw-register, strict-serializable",
        "ok",
    );
    // Older tests spell out the access names.
    check(&["invoke txn [[:write :x 1]]", "ok txn [[:write :x 1]]"], "rw-register, strict-serializable", "ok");
    let kv = "{:process 0, :type :invoke, :f :put, :key \"7\", :value \"x 0 y\"}\n{:process 0, :type :ok, :f :put, :key \"7\", :value \"x 0 y\"}\n\
              {:process 0, :type :invoke, :f :get, :key \"7\", :value nil}\n{:process 0, :type :ok, :f :get, :key \"7\", :value \"x 0 y\"}\n";
    let (history, _) = read(kv).expect("a valid Porcupine log");
    assert_eq!((history.model, history.operations.len()), (Model::Kv, 2));
    assert_eq!(history.names.describe(history.operations[0].key), "7");
}

#[test]
fn the_model_is_guessed_from_read_results() {
    check(&["invoke read nil", "ok read {0 10, 1 0}", "invoke read nil", "ok read {0 4, 1 6}"], "bank, bank", "ok");
    for value in ["[1 2 3]", "{:a 1}"] {
        let [write, read] = ["write", "read"].map(|name| format!("{name} {value}"));
        check(
            &[&format!("invoke {write}"), &format!("ok {write}"), "invoke read nil", &format!("ok {read}")],
            "register, linearizable",
            "ok",
        );
    }
}

#[test]
fn each_independent_key_has_its_own_set_or_bank() {
    let writes =
        ["invoke write [7 0]", "ok write [7 0]", "invoke write [8 1]", "ok write [8 1]", "invoke write [8 2]", "ok write [8 2]"];
    let with_read = |answer| [&writes[..], &["invoke read [8 nil]", answer]].concat();
    check(&with_read("ok read [8 #{1 2}]"), "set by key, causal-reverse", "ok");
    check(
        &with_read("ok read [8 #{2}]"),
        "set by key, causal-reverse",
        "violation: key 8: operation 6 (process 0) saw 2, but not 1",
    );
    let banks = ["invoke read [7 nil]", "ok read [7 {0 5}]", "invoke read [8 nil]", "ok read [8 {0 6}]", "invoke read [7 nil]"];
    check(&[&banks[..], &["ok read [7 {0 5}]"]].concat(), "bank by key, bank", "ok");
    check(&[&banks[..], &["ok read [7 {0 6}]"]].concat(), "bank by key, bank", "violation: key 7: wrong total");
}

#[test]
fn transactions_of_independent_keys_never_conflict() {
    let write = ["invoke write [7 [[:w :x 1] [:w :y 1]]]", "ok write [7 [[:w :x 1] [:w :y 1]]]"];
    let registers = "rw-register by key, linearizable";
    check(&[&write[..], &["invoke read [8 [[:r :x nil]]]", "ok read [8 [[:r :x nil]]]"]].concat(), registers, "ok");
    check(&[&write[..], &["invoke read [7 [[:r :x nil]]]", "ok read [7 [[:r :x 1]]]"]].concat(), registers, "ok");
    check(&[&write[..], &["invoke read [7 [[:r :x nil]]]", "ok read [7 [[:r :x nil]]]"]].concat(), registers, "violation");
    let append = ["invoke txn [7 [[:append :x 1]]]", "ok txn [7 [[:append :x 1]]]", "invoke txn [8 [[:r :x nil]]]"];
    let lists = "list-append by key, strict-serializable";
    check(&[&append[..], &["ok txn [8 [[:r :x nil]]]"]].concat(), lists, "ok");
    check(&[&append[..], &["ok txn [8 [[:r :x [1]]]]"]].concat(), lists, "violation");
    // Both registers would be called a/b/c without quotes.
    let write = r#"txn ["a/b" [[:w "c" 1]]]"#;
    let read = r#"txn ["a" [[:r "b/c" nil]]]"#;
    check(
        &[&format!("invoke {write}"), &format!("ok {write}"), &format!("invoke {read}"), &format!("ok {read}")],
        registers,
        "ok",
    );
}

#[test]
fn initial_values_apply_to_each_independent_key() {
    let text = edn(&["invoke txn [7 [[:r :x nil] [:r :y nil]]]", "invoke txn [8 [[:r :x nil]]]"]).replacen(
        ":process 0",
        ":process 1",
        1,
    );
    for model in [Model::RwRegister, Model::MultiRegister] {
        let mut reader = HistoryReader::new(Some(model), 1 << 24).with_init(Some(r#"{"x":5,"8/x":6}"#.to_string()));
        reader.read(text.as_bytes()).expect("events");
        let text = write::text(&reader.finish(&|| false).expect("a history").0);
        assert!(text.contains(r#""init":{"8/x":6,"7/x":5}"#), "{text}");
        assert!(text.contains(r#""op":"txn","value":[["r","7/x",null],["r","7/y",null]]"#), "{text}");
    }
}

#[test]
fn fencing_tokens_are_read_and_written() {
    for (first, second, expected) in [
        ("5", "6", "ok"),
        ("5", "4", "violation"),
        ("{:client :a, :fence 5}", "{:client :b, :fence 4}", "violation"),
        ("{:fence 5}", "{:fence 0}", "ok"),
        ("5", ":no-token", "ok"),
    ] {
        let (first, second) = (format!("ok acquire {first}"), format!("1 ok lock {second}"));
        let mut text = edn(&["invoke acquire nil", &first, "invoke release nil", "ok release nil", "1 invoke lock nil", &second]);
        for _ in ["as written", "after a conversion"] {
            let (history, _) = read_in_chunks(text.as_bytes(), Some(Model::FencedMutex), usize::MAX).expect("a lock");
            assert_verdict(&crate::linearizable::judge(&history, &mut unlimited_budget()).verdict, expected);
            text = events(&history, EventFormat::Edn).expect("an order").text;
        }
    }
}

#[test]
fn all_layouts_give_the_same_history() {
    let maps = [
        "{:index 0, :time 5, :type :invoke, :process 0, :f :write, :value [0 \"a\\n\"]}",
        "{:type :info, :process :nemesis, :f :start, :value {\"n1\" #{\"n2\" \\a}}, :error #error {:cause nil}, :index 1}",
        "{:type :invoke, :process 1, :f :read, :value [0 nil], :index 2}",
        "#jepsen.history.Op{:type :ok :process 0 :f :write :value [0 \"a\\n\"] :index 3 :error #object[java.lang.Object 0x1a \"{\"]}",
        "{:type :ok, :process 1, :f :read, :value (0 \"a\\n\"), :index 4} ; }",
        "{:type :invoke, :process 1, :f :read, :value [0 nil], :index 5}",
        "{:type :info, :process 1, :f :read, :value [0 nil], :error [:timeout \"[\"], :index 6}",
    ];
    let json_maps = [
        r#"{"index": 0.0, "type":"invoke", "process":0.0,"f":"write","value":[0,"a\n"],"time":null}"#,
        r#"{"type":"info","process":"nemesis","f":"start","value":{"n1":["n2"]},"index":1}"#,
        r#"{"type":"invoke","process":"1","f":"read","value":[0,null],"index":2,"error":null}"#,
        r#"{"type":"ok","process":0,"f":"write","value":[0.0,"a\u000a"],"index":3}"#,
        r#"{"type":"ok","process":1,"f":"read","value":[0,"a\n"],"index":4}"#,
        r#"{"type":"invoke","process":1,"f":"read","value":[0,null],"index":5}"#,
        r#"{"type":"info","process":1,"f":"read","value":[0,null],"index":6,"error":["timeout","}"]}"#,
    ];
    let lines = "0\t:invoke\t:write\t[0 \"a\\n\"]\n:nemesis\t:info\t:start\t{\"n1\" #{\"n2\"}}\n1\t:invoke\t:read\t[0 nil]\n\
                 0\t:ok\t:write\t[0 \"a\\n\"]\n1\t:ok\t:read\t[0 \"a\\n\"]\n1\t:invoke\t:read\t[0 nil]\n\
                 1\t:info\t:read\t[0 nil]\tindeterminate: (timeout\n\tat line 5\n";
    let logged = |prefix: &str| {
        format!(
            "INFO  jepsen.core - Running test:\n{}",
            lines.lines().map(|line| format!("{prefix}{line}\n")).collect::<String>()
        )
    };
    let texts = [
        maps.join("\n"),
        format!("\u{feff}[{}]\n\n", maps.join("\n ")),
        format!("({})", maps.join("\n")),
        json_maps.join("\n") + "\n\n",
        format!("[{}]", json_maps.join(",\n")),
        lines.to_string(),
        lines.replace('\n', "\r\n") + "\r\n",
        logged("INFO  jepsen.util - "),
        logged("2024-01-01 12:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "),
        logged("INFO [2019-11-06 15:56:14,470] jepsen worker 0 - jepsen.util "),
    ];
    let expected = write::text(&read(&texts[0]).expect("EDN").0);
    assert!(
        expected.contains(r#""op":"read","key":"0","value":null,"result":"a\n","status":"ok","invoke":2,"return":4}"#),
        "{expected}"
    );
    assert!(expected.contains(r#""status":"unknown","invoke":5,"return":null}"#), "{expected}");
    for text in texts {
        for size in [1, 7, 100, usize::MAX] {
            let history = read_in_chunks(text.as_bytes(), None, size).unwrap_or_else(|error| panic!("{error}\n{text}")).0;
            assert_eq!(write::text(&history), expected, "{text}");
        }
    }
}

#[test]
fn values_may_have_any_type() {
    let ids = [
        "7",
        "7.5",
        "[1 2]",
        "{:b 1, :a 2}",
        ":seven",
        "123456789012345678901234567890",
        "123456789012345678901234567891",
        "true",
    ];
    let events: Vec<String> =
        ids.iter().flat_map(|id| ["invoke generate nil".to_string(), format!("ok generate {id}")]).collect();
    let events: Vec<&str> = events.iter().map(String::as_str).collect();
    check(&events, "unique-ids, unique", "ok");
    let with_duplicate = [&events[..], &["invoke generate nil", "ok generate {:a 2, :b 1}"]].concat();
    check(&with_duplicate, "unique-ids, unique", "violation");
    // Numbers may be written as strings or floats.
    check(&["invoke write 5", "ok write 5", "invoke read nil", "ok read \"5\""], "register, linearizable", "ok");
    check(&["invoke write \"5\"", "ok write \"5\"", "invoke read nil", "ok read 5.0"], "register, linearizable", "ok");
}

#[test]
fn a_chosen_model_overrides_the_guess() {
    let text = edn(&["invoke add 1", "ok add 1"]);
    let (history, guess) = read_in_chunks(text.as_bytes(), Some(Model::Counter), 9).expect("a counter");
    assert_eq!((history.model, guess), (Model::Counter, None));
    let error = read_in_chunks(text.as_bytes(), Some(Model::Queue), 9).expect_err("no queue");
    assert!(
        error.contains("line 1, column 1: \"f\" is \"add\"; for model queue it must be \"enqueue\" or \"dequeue\""),
        "{error}"
    );
}

#[test]
fn errors_name_the_line_and_the_remedy() {
    let event = edn(&["invoke read nil"]);
    check_error("[]", "line 1, column 1: the file has no client operations");
    check_error(&format!("[{event}"), "line 2, column 1: the file is truncated: the closing ] is missing");
    check_error(&format!("{event}{}", &event[..20]), "line 2, column 1: the file is truncated in the middle of this event");
    check_error(&format!("{event} 5"), "line 2, column 2: expected an event, which is a map such as {:type :invoke");
    check_error(
        &format!("{event}{event}"),
        "line 2, column 1: process 0 invokes an operation before its previous one (line 1) has completed",
    );
    check_error(&edn(&["ok read 5"]), "line 1, column 1: process 0 completes an operation that it did not invoke");
    check_error(
        &edn(&["invoke read nil", "info read nil", "invoke read nil"]),
        "line 3, column 1: process 0 has an earlier operation with",
    );
    check_error(
        &edn(&["begin read nil"]),
        "line 1, column 1: \"type\" is \"begin\"; it must be \"invoke\", \"ok\", \"fail\" or \"info\"",
    );
    check_error("{:type :invoke, :process 0, :value 5}", "has no operation name; add an \"f\" field");
    check_error(&edn(&["invoke paint 5"]), "line 1, column 1: no model matches the operations paint; specify the model");
    check_error(
        &edn(&["invoke cas [1 2]", "ok cas [1 2]", "invoke read nil", "ok read [1]"]),
        "no model matches the operations cas, read, where a read returns [1]; specify the model",
    );
    check_error(
        &edn(&["invoke read nil", "ok read 1", "1 invoke cas 5"]),
        "line 3, column 1: \"value\" of cas is 5; it must be [from, to]",
    );
    check_error(
        &edn(&["invoke add 1", "ok add 1", "invoke read nil", "ok read 1", "invoke read nil", "ok read \"a\""]),
        "line 5, column 1: the \"value\" of the completion is \"a\"; it must be a whole number",
    );
    check_error("0\t:invoke\t:read\tnil\n0 ok\n", "line 2, column 1: expected an event: process, type, operation and value");
    check_error(
        "{:type :invoke, :process 0, :f :read, :value [1 }}",
        "line 1, column 49: a value is missing before this bracket",
    );
    check_error(&"[".repeat(1 << 12), "line 1, column");
    check_error("hello\n", "line 1, column 1: the line begins with 'h'; a history must begin with a header such as");
}

/// A randomly mutated file must yield an error or a history, and the same result for every chunk size.
#[test]
fn damaged_files_are_read_or_rejected() {
    let lines = [
        "invoke txn [[:append 9 \"a\"] [:r 9 nil]]",
        "1 invoke read [0 #{1 2}]",
        "ok txn [[:append 9 \"a\"] [:r 9 (\"a\")]]",
        "1 ok read nil",
    ];
    let json = r#"[{"type":"invoke","process":0,"f":"add","value":1},{"type":"ok","process":0,"f":"add","value":1.5}]"#;
    let texts = [edn(&lines), edn(&lines).replace("{:process ", "").replace([',', '}'], "\t"), json.to_string()];
    let mut accepted_count = 0;
    for seed in 0..effort(300, 3_000) {
        let mut random = Random::new(seed);
        let mut text = random.pick(&texts).clone().into_bytes();
        for _ in 0..random.within(0, 3) {
            let position = random.below(text.len() as u64) as usize;
            match random.below(3) {
                0 => text[position] = *random.pick(b"{}[]()\"\\:;#^_ \n\t5-.ne\xff"),
                1 if text.len() > 1 => drop(text.remove(position)),
                _ => text.truncate(position.max(1)),
            }
        }
        let results = [1, 13, usize::MAX].map(|size| {
            let result = read_in_chunks(&text, None, size);
            result.map(|(history, _)| write::text(&history))
        });
        assert!(results.iter().all(|result| *result == results[0]), "seed {seed}: {results:?}");
        accepted_count += usize::from(results[0].is_ok());
    }
    assert!(effort(10..290, 100..2_900).contains(&accepted_count), "{accepted_count}");
}

#[test]
fn histories_round_trip_through_events() {
    let header = |model: &str| format!("{{\"history\":\"quorate/1\",\"model\":\"{model}\",\"init\":null}}\n");
    let operation = |id: i64, key: &str, op: &str, value: &str, result: &str| {
        let (invoke, end) = (2 * id, 2 * id + 1);
        format!(
            "{{\"id\":{invoke},\"process\":{id},\"op\":\"{op}\",{key}\"value\":{value},\"result\":{result},\"status\":\"ok\",\"invoke\":{invoke},\
             \"return\":{end}}}\n"
        )
    };
    let key = "\"key\":\"k\",";
    let histories = [
        ("register", [operation(0, "", "write", "7", "null"), operation(1, "", "read", "null", "7")]),
        ("cas-register", [operation(0, key, "cas", "[null,7]", "true"), operation(1, key, "read", "null", "7")]),
        ("kv", [operation(0, key, "put", "\"a b\"", "null"), operation(1, key, "get", "null", "\"a b\"")]),
        ("set", [operation(0, "", "add", "7", "null"), operation(1, "", "read", "null", "[7]")]),
        ("counter", [operation(0, "", "add", "7", "null"), operation(1, "", "read", "null", "7")]),
        ("queue", [operation(0, "", "enqueue", "7", "null"), operation(1, "", "dequeue", "null", "7")]),
        ("stack", [operation(0, "", "push", "7", "null"), operation(1, "", "pop", "null", "null")]),
        ("mutex", [operation(0, "", "acquire", "null", "null"), operation(1, "", "release", "null", "null")]),
        ("broadcast", [operation(0, "", "broadcast", "7", "null"), operation(1, "", "read", "null", "[7]")]),
        ("unique-ids", [operation(0, "", "generate", "null", "\"a\""), operation(1, "", "generate", "null", "\"b\"")]),
        ("echo", [operation(0, "", "echo", "\"a\"", "\"a\""), operation(1, "", "echo", "\"b\"", "\"b\"")]),
        (
            "bank",
            [operation(0, "", "transfer", "[\"0\",\"1\",5]", "null"), operation(1, "", "read", "null", "{\"0\":5,\"1\":-5}")],
        ),
        ("log", [operation(0, key, "send", "7", "0"), operation(1, "", "poll", "null", "{\"k\":[[0,7]]}")]),
        (
            "list-append",
            [
                operation(0, "", "txn", r#"[["append","9",7],["r","x",null]]"#, r#"[["append","9",7],["r","x",[]]]"#),
                operation(1, "", "txn", r#"[["r","9",null]]"#, r#"[["r","9",[7]]]"#),
            ],
        ),
        (
            "rw-register",
            [
                operation(0, "", "txn", r#"[["w","9",7],["r","x",null]]"#, r#"[["w","9",7],["r","x",null]]"#),
                operation(1, "", "txn", r#"[["r","9",null]]"#, r#"[["r","9",7]]"#),
            ],
        ),
    ];
    for (model, operations) in histories {
        let history = read_history(&(header(model) + &operations.concat()));
        for format in [EventFormat::Edn, EventFormat::Json, EventFormat::Text, EventFormat::Log] {
            let converted = events(&history, format).expect("an order");
            assert_eq!(converted.losses, [""; 0]);
            let (read_back, guess) = read(&converted.text).unwrap_or_else(|error| panic!("{error}\n{}", converted.text));
            assert_eq!((read_back.model, guess.is_some()), (history.model, true), "{}", converted.text);
            let lines = |history: &History| write::text(history).lines().skip(1).map(str::to_string).collect::<Vec<_>>();
            assert_eq!(lines(&read_back), lines(&history), "{}", converted.text);
        }
    }
}

#[test]
fn information_lost_in_conversion_is_reported() {
    let text = "{\"history\":\"quorate/1\",\"model\":\"cas-register\",\"init\":5,\"time\":\"ps\"}\n\
                {\"id\":0,\"process\":0,\"op\":\"cas\",\"value\":[1,2],\"result\":false,\"status\":\"ok\",\"invoke\":1000,\"return\":9000}\n\
                {\"id\":1,\"process\":0,\"op\":\"write\",\"value\":\"a\",\"result\":null,\"status\":\"unknown\",\"invoke\":9000,\"return\":null}\n";
    let history = read_history(&text.replace("\"a\"", "3"));
    let converted = events(&history, EventFormat::Edn).expect("an order");
    let expected = "{:index 0, :type :invoke, :process 0, :f :cas, :value [1 2], :time 1}\n\
                    {:index 1, :type :fail, :process 0, :f :cas, :value [1 2], :time 9}\n\
                    {:index 2, :type :invoke, :process 0, :f :write, :value 3, :time 9}\n\
                    {:index 3, :type :info, :process 0, :f :write, :value 3}\n";
    assert_eq!(converted.text, expected);
    assert_eq!(
        converted.losses,
        [
            "the initial value 5; pass it to the checker separately",
            "a compare-and-set that returned false (1 in total); it becomes a failed operation"
        ]
    );
}
