//! Property test: a randomly mutated history file is either read and checked within the budget, or rejected with a valid
//! position. The reader and the checkers must never panic.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_check::budget::Budget;
use quorate_check::checks::CHECKS;
use quorate_check::history::model::MODELS;
use quorate_check::history::read::{ReadError, Reader};
use quorate_check::history::{History, Model};
use quorate_effort::effort;

/// Small valid histories of various models, which the test mutates.
const VALID_FILES: &[&str] = &[
    r#"{"history":"quorate/1","model":"cas-register","init":0,"source":"s","ops":4}
{"id":0,"process":0,"op":"write","value":1,"result":null,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"read","value":null,"result":1,"status":"ok","invoke":3,"return":9}
{"id":2,"process":0,"op":"cas","value":[1,2],"result":null,"status":"unknown","invoke":6,"return":null}
{"id":3,"process":1,"op":"cas","value":[2,3],"result":true,"status":"ok","invoke":10,"return":12}
"#,
    r#"{"history":"quorate/1","model":"multi-register","init":{"x":0},"source":"s"}
{"id":0,"process":0,"op":"txn","value":[["w","x",1],["r","y",null]],"result":[["w","x",1],["r","y",null]],"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"read","key":"x","value":null,"result":1,"status":"ok","invoke":6,"return":9}
"#,
    r#"{"history":"quorate/1","model":"kv","init":"","source":"s"}
{"id":0,"process":0,"op":"append","key":"a","value":"x","result":null,"status":"ok","invoke":-3,"return":5}
{"id":1,"process":1,"op":"put","key":"a","value":"y","result":null,"status":"ok","invoke":2,"return":5}
{"id":2,"process":2,"op":"get","key":"a","value":null,"result":"yx","status":"ok","invoke":6,"return":9}
"#,
    r#"{"history":"quorate/1","model":"list-append","init":null,"source":"s"}
{"id":0,"process":0,"op":"txn","value":[["append","x",1],["r","y",null]],"result":[["append","x",1],["r","y",[2]]],"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"txn","value":[["append","y",2],["r","x",null]],"result":[["append","y",2],["r","x",[]]],"status":"ok","invoke":1,"return":4}
{"id":2,"process":2,"op":"txn","value":[["append","y",3]],"result":null,"status":"fail","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"rw-register","init":{"x":7},"source":"s"}
{"id":0,"process":0,"op":"txn","value":[["r","x",null],["w","x",1]],"result":[["r","x",7],["w","x",1]],"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"txn","value":[["r","x",null],["w","x",2]],"result":[["r","x",7],["w","x",2]],"status":"ok","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"queue","init":[1],"source":"s"}
{"id":0,"process":0,"op":"enqueue","value":2,"result":null,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"dequeue","value":null,"result":1,"status":"ok","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"set","init":null,"source":"s"}
{"id":0,"process":0,"op":"add","value":2,"result":true,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"contains","value":2,"result":false,"status":"ok","invoke":1,"return":4}
{"id":2,"process":2,"op":"read","value":null,"result":[2],"status":"ok","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"counter","init":null,"source":"s"}
{"id":0,"process":0,"op":"add","value":-2,"result":null,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"read","value":null,"result":9223372036854775807,"status":"ok","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"mutex","init":false,"source":"s"}
{"id":0,"process":0,"op":"acquire","value":null,"result":null,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"release","value":null,"result":null,"status":"unknown","invoke":1,"return":null}
"#,
    r#"{"history":"quorate/1","model":"broadcast","init":null,"source":"s"}
{"id":0,"process":0,"op":"broadcast","value":2,"result":null,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"read","value":null,"result":[2,3],"status":"ok","invoke":1,"return":4}
"#,
    r#"{"history":"quorate/1","model":"unique-ids","init":null,"source":"s"}
{"id":0,"process":0,"op":"generate","value":null,"result":2,"status":"ok","invoke":0,"return":5}
{"id":1,"process":1,"op":"generate","value":null,"result":2,"status":"ok","invoke":1,"return":4}
"#,
];

/// Fragments to insert into files, separated by `|`.
const FRAGMENTS: &str = "\n|\"|{|}|[|]|,|:|null|true|-1|9223372036854775808|1e400|\"ok\"|\"unknown\"|\"fail\"|\"return\":|\u{0}|é|\u{feff}|[[[[|\
                         {\"id\":0}|\\u0000| ";

/// A mutation of a file. Positions beyond the end of the file wrap around.
#[derive(Clone, Debug)]
enum Damage {
    /// Truncates the file at a position.
    Truncate(usize),
    /// Removes bytes, given as (position, count).
    Remove(usize, usize),
    Insert(usize, &'static str),
    ReplaceByte(usize, u8),
    RepeatLine(usize),
    /// Swaps a line with the next one.
    SwapLines(usize),
}

fn damage() -> impl Strategy<Value = Damage> {
    let index = 0..2_000usize;
    let fragments: Vec<&str> = FRAGMENTS.split('|').collect();
    prop_oneof![
        index.clone().prop_map(Damage::Truncate),
        (index.clone(), 1..20usize).prop_map(|(position, count)| Damage::Remove(position, count)),
        (index.clone(), prop::sample::select(fragments)).prop_map(|(position, fragment)| Damage::Insert(position, fragment)),
        (index.clone(), any::<u8>()).prop_map(|(position, byte)| Damage::ReplaceByte(position, byte)),
        (0..5usize).prop_map(Damage::RepeatLine),
        (0..5usize).prop_map(Damage::SwapLines),
    ]
}

fn apply_damage(mut file: Vec<u8>, damage: &Damage) -> Vec<u8> {
    let wrap_position = |position: usize| position % (file.len() + 1);
    match *damage {
        Damage::Truncate(position) => file.truncate(wrap_position(position)),
        Damage::Remove(position, count) => {
            let (from, to) = (wrap_position(position), (wrap_position(position) + count).min(file.len()));
            file.drain(from..to);
        }
        Damage::Insert(position, fragment) => {
            let from = wrap_position(position);
            file.splice(from..from, fragment.bytes());
        }
        Damage::ReplaceByte(position, byte) => {
            let from = wrap_position(position);
            if let Some(byte_in_file) = file.get_mut(from) {
                *byte_in_file = byte;
            }
        }
        Damage::RepeatLine(line) | Damage::SwapLines(line) => {
            let mut lines: Vec<Vec<u8>> = file.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();
            let index = line % lines.len().max(1);
            if matches!(damage, Damage::SwapLines(_)) && index + 1 < lines.len() {
                lines.swap(index, index + 1);
            } else if index < lines.len() {
                lines.insert(index, lines[index].clone());
            }
            file = lines.concat();
        }
    }
    file
}

/// Reads a history. If the file is rejected, asserts that the error's position is valid and returns `None`.
fn read(file: &[u8], model: Option<Model>) -> Option<History> {
    let mut reader = Reader::new(model, 1 << 20);
    for (line, line_number) in file.split_inclusive(|byte| *byte == b'\n').zip(1..) {
        match reader.line(line) {
            Ok(()) => {}
            Err(ReadError::Malformed(malformed)) => {
                // A blank line is an error only if another line follows, so it is reported while a later line is read.
                let columns = if malformed.line == line_number { 1..=line.len() + 1 } else { 1..=1 };
                assert!(malformed.line <= line_number && columns.contains(&malformed.column), "{malformed}");
                assert!(!malformed.message.is_empty());
                return None;
            }
            Err(ReadError::Memory { .. } | ReadError::Late) => return None,
        }
    }
    reader.finish().ok()
}

/// Runs all checks of the history's model with a small budget.
fn run_checks(history: &History) {
    for check in CHECKS.iter().filter(|check| check.models.contains(&history.model)) {
        let judgement = (check.judge)(history, &mut Budget::new(20_000, 1 << 24));
        assert_eq!(judgement.verdict.name() == "ok", judgement.verdict.evidence().is_empty(), "{}", check.name);
    }
}

#[test]
fn undamaged_files_are_valid() {
    for file in VALID_FILES {
        run_checks(&read(file.as_bytes(), None).expect(file));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: effort(1_000, 20_000),
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn damaged_files_are_rejected_or_checked(
        file in 0..VALID_FILES.len(),
        damages in prop::collection::vec(damage(), 1..4),
        model in prop::option::of(0..MODELS.len()),
    ) {
        let bytes = damages.iter().fold(VALID_FILES[file].as_bytes().to_vec(), apply_damage);
        if let Some(history) = read(&bytes, model.map(|model| MODELS[model].model)) {
            run_checks(&history);
        }
    }
}
