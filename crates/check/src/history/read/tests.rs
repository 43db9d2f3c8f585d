//! Tests the reader of the native history format, `quorate/1`: round trips through the writer, and error messages.

use super::super::write;
use super::*;

fn read_history(text: &str) -> std::result::Result<History, String> {
    let mut reader = Reader::new(None, 1 << 20);
    for line in text.split_inclusive('\n') {
        reader.line(line.as_bytes()).map_err(|error| match error {
            ReadError::Malformed(malformed) => malformed.to_string(),
            ReadError::Memory { operations, bytes } => format!("{bytes} bytes hold {operations} operations"),
            ReadError::Late => unreachable!("the reader has no time limit"),
        })?;
    }
    reader.finish().map_err(|malformed| malformed.to_string())
}

fn header_line(model: &str, init: &str) -> String {
    format!("{{\"history\":\"quorate/1\",\"model\":\"{model}\",\"init\":{init},\"source\":\"test\"}}\n")
}

fn operation_line(id: i64, op: &str, value: &str, result: &str, status: &str, invoke: i64, end: &str) -> String {
    format!(
        "{{\"id\":{id},\"process\":{id},\"op\":\"{op}\",\"value\":{value},\"result\":{result},\"status\":\"{status}\",\
         \"invoke\":{invoke},\"return\":{end}}}\n"
    )
}

/// Reads and rewrites a history with one operation, given as (op, value, result, status). Asserts that the rewritten line, or
/// else the error message, contains `expected`.
fn check(model: &str, init: &str, operation: (&str, &str, &str, &str), expected: &str) {
    let (op, value, result, status) = operation;
    let end = if status == "unknown" { "null" } else { "5" };
    let text = header_line(model, init) + &operation_line(0, op, value, result, status, 1, end);
    let actual = match read_history(&text) {
        Ok(history) => {
            let written = write::text(&history);
            let rewritten = write::text(&read_history(&written).expect("the writer's output is a valid history"));
            assert_eq!(written, rewritten, "{text}");
            written.lines().nth(1).expect("an operation").to_string()
        }
        Err(error) => error,
    };
    assert!(actual.contains(expected), "{text}{actual}\ndoes not contain\n{expected}");
}

#[test]
fn every_operation_of_every_model_can_be_read_and_written() {
    let check_round_trip = |model: &str, op: &str, value: &str, result: &str| {
        check(model, "null", (op, value, result, "ok"), &format!("\"value\":{value},\"result\":{result},\"status\":\"ok\""));
        check(model, "null", (op, value, "null", "fail"), &format!("\"value\":{value},\"result\":null,\"status\":\"fail\""));
        check(model, "null", (op, value, "null", "unknown"), "\"status\":\"unknown\",\"invoke\":1,\"return\":null");
    };
    check_round_trip("register", "read", "null", "5");
    check_round_trip("register", "read", "null", "null");
    check_round_trip("register", "write", "\"five\"", "null");
    check_round_trip("cas-register", "cas", "[1,2]", "true");
    check_round_trip("cas-register", "cas", "[null,2]", "false");
    check_round_trip("multi-register", "txn", r#"[["w","x",1],["r","x",null]]"#, r#"[["w","x",1],["r","x",1]]"#);
    check_round_trip("mutex", "acquire", "null", "null");
    check_round_trip("mutex", "release", "null", "null");
    check_round_trip("queue", "enqueue", "1", "null");
    check_round_trip("queue", "dequeue", "null", "1");
    check_round_trip("queue", "dequeue", "null", "null");
    check_round_trip("stack", "push", "1", "null");
    check_round_trip("stack", "pop", "null", "1");
    check_round_trip("set", "add", "1", "null");
    check_round_trip("set", "add", "1", "true");
    check_round_trip("set", "remove", "1", "false");
    check_round_trip("set", "contains", "1", "false");
    check_round_trip("set", "read", "null", "[1,2]");
    check_round_trip("counter", "add", "-3", "null");
    check_round_trip("counter", "read", "null", "7");
    check_round_trip("list-append", "txn", r#"[["append","x",1],["r","y",null]]"#, r#"[["append","x",1],["r","y",[]]]"#);
    check_round_trip("rw-register", "txn", r#"[["w","x",1],["r","y",null]]"#, r#"[["w","x",1],["r","y",null]]"#);
    check_round_trip("unique-ids", "generate", "null", "17");
    check_round_trip("broadcast", "broadcast", "17", "null");
    check_round_trip("broadcast", "read", "null", "[17]");
}

#[test]
fn every_initial_state_can_be_read() {
    let cases = [
        ("register", "5"),
        ("kv", "\"a\""),
        ("multi-register", r#"{"x":0,"y":1}"#),
        ("mutex", "true"),
        ("queue", "[1,2]"),
        ("set", "[1]"),
        ("counter", "-4"),
    ];
    for (model, init) in cases {
        let history = read_history(&header_line(model, init)).expect(model);
        assert!(write::header(&history).contains(&format!("\"init\":{init},")), "{model} {init}");
    }
}

#[test]
fn errors_name_the_position_and_the_remedy() {
    check("registre", "null", ("read", "null", "5", "ok"), "line 1, column 32: \"model\" is \"registre\"; it must be");
    check("mutex", "5", ("acquire", "null", "null", "ok"), "line 1, column 47: \"init\" is 5; it must be true if");
    check("register", "null", ("cas", "[1,2]", "true", "ok"), "\"op\" is \"cas\"; for model register it must be");
    check("register", "null", ("read", "1", "5", "ok"), "\"value\" of read is 1; it must be null");
    check("cas-register", "null", ("cas", "[1]", "true", "ok"), "\"value\" of cas is [1]; it must be [from, to]");
    check("cas-register", "null", ("cas", "[1,2]", "5", "ok"), "\"result\" is 5; it must be true if the value was swapped");
    check("cas-register", "null", ("cas", "[1,\"b\"]", "true", "ok"), "has the wrong type: the values of this history");
    check("register", "3", ("read", "null", "\"five\"", "ok"), "\"five\" has the wrong type: the values of this history are");
    check("register", "3", ("read", "null", "[3]", "ok"), "invalid type: sequence, expected a whole number, a string");
    check("register", "3", ("read", "null", "1.5", "ok"), "invalid type: floating point `1.5`, expected a whole number");
    check("register", "3", ("write", "4", "4", "ok"), "\"result\" is 4; it must be null");
    let expected = "\"result\" is 3, but only operations with status \"ok\" have a result; write null";
    check("register", "3", ("read", "null", "3", "fail"), expected);
    check("register", "3", ("read", "null", "3", "maybe"), "\"status\" is \"maybe\"; it must be \"ok\", \"fail\" or \"unknown\"");
    check("kv", "\"\"", ("get", "null", "\"\"", "ok"), "a kv operation needs a \"key\"");
    check("list-append", "null", ("txn", r#"[["w","x",1]]"#, "null", "ok"), "\"w\" is not a valid access; each access of a");
    let expected = "the result of the read is 1; it must be a list";
    check("list-append", "null", ("txn", r#"[["r","x",null]]"#, r#"[["r","x",1]]"#, "ok"), expected);
    check("list-append", "null", ("txn", r#"[["r","x",null]]"#, "[]", "ok"), "is 0 in \"result\" but 1 in \"value\"");
    check("list-append", "null", ("txn", r#"[["append","x",1]]"#, r#"[["append","x",2]]"#, "ok"), "this access differs");
    check("counter", "null", ("add", "1.5", "null", "ok"), "\"value\" of add is 1.5; it must be a whole number");
    check("register", "null", ("write", "99999999999999999999", "null", "ok"), "invalid type: floating point");
}

#[test]
fn inconsistent_files_are_rejected() {
    let check_error = |lines: &[String], expected: &str| {
        let text = header_line("register", "null") + &lines.concat();
        let error = read_history(&text).expect_err(expected);
        assert!(error.contains(expected), "{text}{error}\ndoes not contain\n{expected}");
    };
    let write = |id, invoke, end: &str| {
        operation_line(id, "write", "1", "null", if end == "null" { "unknown" } else { "ok" }, invoke, end)
    };
    let as_process_0 = |text: String| text.replace("\"process\":1", "\"process\":0");
    check_error(&[write(0, 5, "4")], "line 2, column 83: \"return\" 4 is before \"invoke\" 5");
    check_error(&[write(0, 5, "6"), write(1, 4, "6")], "line 3, column 72: \"invoke\" 4 is earlier than 5 on the previous line");
    check_error(&[write(0, 5, "6"), write(0, 7, "8")], "line 3, column 2: \"id\" 0 is already used");
    check_error(&[write(0, 5, "9"), as_process_0(write(1, 7, "8"))], "line 3, column 9: process 0 has two operations in flight");
    let after_unknown = [write(0, 5, "null"), as_process_0(write(1, 7, "8"))];
    check_error(&after_unknown, "line 3, column 9: process 0 has an earlier operation with an unknown outcome");
    check_error(&["\n".to_string(), " \r\n".to_string(), write(0, 5, "6")], "line 2, column 1: the line is empty");
    check_error(&[write(0, 5, "6")[..20].to_string()], "the file ends in the middle of this line");
    check_error(&[write(0, 5, "6").replace("\"return\"", "\"retrun\"")], "unknown field `retrun`");
    check_error(&[write(0, 5, "6").replace(",\"return\":6", "")], "missing field `return`");
    assert!(read_history("").expect_err("empty").contains("line 1, column 1: the file is empty"));
    let too_short = header_line("register", "null").replace("}", ",\"ops\":2}") + &write(0, 5, "6");
    assert!(read_history(&too_short).expect_err("too few").contains("is 2, but the number of operations is 1"));
    let mut reader = Reader::new(None, 1 << 20);
    let Err(ReadError::Malformed(malformed)) = reader.line(b"{\"history\":\"\xff\"}") else { panic!("accepted") };
    assert_eq!(malformed.to_string(), "line 1, column 13: invalid UTF-8");
}

#[test]
fn floats_without_a_fraction_are_whole_numbers() {
    let check_ok = |model: &str, op: &str, [value, result]: [&str; 2], expected: &str| {
        check(model, "null", (op, value, result, "ok"), expected);
    };
    check_ok("register", "write", ["5.0", "null"], "\"value\":5,");
    check_ok("register", "read", ["null", "-5e3"], "\"result\":-5000,");
    check_ok("cas-register", "cas", ["[1.0,2]", "true"], "\"value\":[1,2],");
    check_ok("counter", "add", ["-3.0", "null"], "\"value\":-3,");
    check_ok("counter", "read", ["null", "7.0"], "\"result\":7,");
    check_ok("list-append", "txn", [r#"[["append",4.0,1.0]]"#, r#"[["append","4",1]]"#], r#""value":[["append","4",1]]"#);
    check_ok("register", "write", ["1700000000123456789.0", "null"], "may have lost its last digits");
    let operation =
        operation_line(0, "write", "1", "null", "ok", 1, "5.0").replace("\"invoke\":1", "\"invoke\":1.0").replace(":0,", ":0.0,");
    let history = read_history(&(header_line("register", "null").replace("}", ",\"ops\":1.0}") + &operation)).unwrap();
    let read_back = &history.operations[0];
    assert_eq!((read_back.id, read_back.process, read_back.invoke, read_back.response), (0, 0, 1, Some(5)));
}

/// pandas gives all lines the same fields, and turns numbers into floats or strings.
#[test]
fn files_rewritten_by_pandas_can_be_read() {
    let header = r#"{"history":"quorate\/1","model":"register","init":null,"source":null,"ops":2.0,"id":null,"process":null,"op":null,"value":null,"result":null,"status":null,"invoke":null,"return":null}"#;
    let write = r#"{"history":null,"model":null,"init":null,"source":null,"ops":null,"id":0.0,"process":"0","op":"write","value":7,"result":null,"status":"ok","invoke":0.0,"return":1.0}"#;
    let read = r#"{"history":null,"model":null,"init":null,"source":null,"ops":null,"id":"1","process":"0.0","op":"read","value":null,"result":"7","status":"ok","invoke":"2","return":3.0}"#;
    let history = read_history(&format!("{header}\n{write}\n{read}\n\n")).expect("a history");
    let written = write::text(&history);
    assert!(
        written.contains(r#""id":1,"process":0,"op":"read","value":null,"result":7,"status":"ok","invoke":2,"return":3"#),
        "{written}"
    );
    let error =
        read_history(&format!("{header}\n{}\n", write.replace("\"model\":null", "\"model\":\"set\""))).expect_err("two headers");
    assert!(error.contains("only the header has this field"), "{error}");
}

#[test]
fn numbers_and_numeric_strings_are_the_same_value() {
    check("register", "7", ("read", "null", "\"7\"", "ok"), "\"result\":7,");
    check("register", "\"a\"", ("read", "null", "7.0", "ok"), "\"result\":\"7\",");
    check("set", "[1]", ("read", "null", r#"["1","2.0"]"#, "ok"), "\"result\":[1,2],");
    check(
        "set",
        "[1]",
        ("read", "null", r#"["1","x"]"#, "ok"),
        "\"x\" has the wrong type: the values of this history are whole numbers",
    );
}

#[test]
fn blank_lines_at_the_end_are_ignored() {
    let text = header_line("register", "null") + &operation_line(0, "write", "1", "null", "ok", 1, "5") + "\n \r\n\n";
    assert_eq!(read_history(&text).map(|history| history.operations.len()), Ok(1));
    assert!(read_history("\n\n").expect_err("nothing").contains("the file is empty"));
}

#[test]
fn a_process_may_invoke_at_the_instant_of_its_last_return() {
    let text = header_line("register", "null")
        + &operation_line(0, "write", "1", "null", "ok", 1, "5")
        + &operation_line(1, "write", "2", "null", "ok", 5, "6").replace("\"process\":1", "\"process\":0");
    assert_eq!(read_history(&text).map(|history| history.operations.len()), Ok(2));
}

#[test]
fn memory_is_bounded() {
    let lines: String =
        (0..100_000).map(|id| operation_line(id, "write", &id.to_string(), "null", "ok", id, &id.to_string())).collect();
    let error = read_history(&(header_line("register", "null") + &lines)).expect_err("too much");
    assert!(error.starts_with("1048576 bytes hold "), "{error}");
}
