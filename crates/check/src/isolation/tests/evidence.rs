//! Tests that the descriptions of anomalies have the expected wording and agree with the history.

use super::*;
use quorate_effort::effort;

#[test]
fn anomalies_are_described() {
    let evidence = |model, text, level| verdict(&parse(model, text), level).evidence().to_string();
    let write_skew = "0 0 9 ok: r x _; a y 1\n 1 0 9 ok: r y _; a x 1";
    assert_eq!(
        evidence(Model::ListAppend, write_skew, PL3),
        "not serializable: G2\n\
         G2: T0 -> T1 -> T0\n  \
         T0 did not see T1's append of 1 to x: it read [] (rw)\n  \
         T1 did not see T0's append of 1 to y: it read [] (rw)\n  \
         so each of these transactions would have to precede itself"
    );
    let contradicting_reads = "0 0 9 ok: w x 1\n 1 0 9 ok: w x 2\n 2 0 9 ok: r x 1; r x 2";
    assert_eq!(
        evidence(Model::RwRegister, contradicting_reads, PL3),
        "not serializable: G-single\n\
         G-single: every order of T0's and T1's writes to x leads to a cycle\n  \
         if T0 wrote x before T1 did: G-single: T2 -> T1 -> T2\n    \
         T2 read x = 1, before T1 wrote 2 (rw), as assumed in this case\n    \
         T2 read x = 2, which T1 wrote (wr)\n    \
         so each of these transactions would have to precede itself\n  \
         if T1 wrote x before T0 did: G-single: T2 -> T0 -> T2\n    \
         T2 read x = 2, before T0 wrote 1 (rw), as assumed in this case\n    \
         T2 read x = 1, which T0 wrote (wr)\n    \
         so each of these transactions would have to precede itself"
    );
}

/// Returns (values written, results read) for one transaction and key, formatted as in the evidence.
fn describe_accesses(history: &History, id: i64, key: &str) -> (Vec<String>, Vec<String>) {
    let operation = history.operations.iter().find(|operation| operation.id == id).expect("a transaction of the history");
    let describe = |value: &Value| history.names.describe(*value);
    let describe_result = |result: &ReadResult| match result {
        ReadResult::Value(value) => describe(value),
        ReadResult::List(list) => format!("[{}]", list.iter().map(describe).collect::<Vec<_>>().join(", ")),
    };
    let (mut written, mut read) = (Vec::new(), Vec::new());
    let mut results = crate::history::read_results(operation.answer()).iter();
    for access in read::accesses(operation) {
        let result = if access.act == Act::Read { results.next() } else { None };
        match access.act {
            _ if describe(&access.key) != key => {}
            Act::Write(value) => written.push(describe(&value)),
            Act::Read => read.extend(result.map(describe_result)),
        }
    }
    (written, read)
}

/// Whether the values that an edge's sentence quotes match the history.
fn edge_text_is_true(history: &History, edge: &serde_json::Value) -> bool {
    let (text, key) = (edge["text"].as_str().expect("a sentence"), edge["key"].as_str().unwrap_or_default());
    let between = |start: &str, end: &str| {
        let rest = text.split_once(start).unwrap_or_else(|| panic!("no {start:?} in {text}")).1;
        rest.split_once(end).unwrap_or_else(|| panic!("no {end:?} in {text}")).0.to_string()
    };
    let accesses = |end: &str| describe_accesses(history, edge[end].as_i64().expect("an id"), key);
    let ((from_written, from_read), (to_written, to_read)) = (accesses("from"), accesses("to"));
    match (edge["kind"].as_str().expect("a kind"), history.model) {
        ("ww", Model::RwRegister) => {
            to_written.contains(&between(" = ", " after")) && from_written.contains(&between("'s write of ", " (ww)"))
        }
        ("ww", _) => {
            to_written.contains(&between("appended ", " to")) && from_written.contains(&between("'s append of ", " (ww)"))
        }
        ("wr", Model::RwRegister) => {
            let value = between(" = ", ", which");
            from_written.contains(&value) && to_read.contains(&value)
        }
        ("wr", _) => {
            let value = between("append of ", " to");
            from_written.contains(&value) && to_read.iter().any(|list| list.contains(&value))
        }
        ("rw", _) if text.contains("without") => true,
        ("rw", Model::RwRegister) => {
            from_read.contains(&between(" = ", ", before")) && to_written.contains(&between(" wrote ", " (rw)"))
        }
        ("rw", _) => to_written.contains(&between("append of ", " to")) && from_read.contains(&between("it read ", " (rw)")),
        ("read", Model::RwRegister) if text.starts_with("internal") => {
            let (read, written) = (between(" = ", ", although"), text.rsplit(' ').next().expect("a value").to_string());
            to_read.contains(&read) && to_written.contains(&written) && read != written
        }
        _ => true,
    }
}

#[test]
fn every_sentence_of_the_evidence_is_true() {
    let mut checked_count = 0;
    for (seed, model) in (0..effort(60, 2_000)).flat_map(|seed| [(seed, Model::ListAppend), (seed, Model::RwRegister)]) {
        let history = generate::history(model, seed);
        for level in [PL2, SI, PL3, STRICT_PL3] {
            let judgement = judge(&history, level, &mut Budget::new(STEPS_MAX, 1 << 30));
            let anomalies = judgement.facts.get("anomalies").and_then(|anomalies| anomalies.as_array());
            for edge in anomalies.into_iter().flatten().flat_map(|anomaly| anomaly["edges"].as_array()).flatten() {
                assert!(edge_text_is_true(&history, edge), "{model:?} {seed} {level:?}: {edge}\n{}", write::text(&history));
                checked_count += 1;
            }
        }
    }
    assert!(checked_count > effort(75, 5_000), "{checked_count}");
}

#[test]
fn an_internal_anomaly_names_the_preceding_own_write() {
    let text = "0 0 9 ok: w x 2\n 1 1 8 ok: w x 1; r x 2; w x 3";
    let evidence = verdict(&parse(Model::RwRegister, text), PL3).evidence().to_string();
    assert_eq!(evidence, "not serializable: internal\ninternal: T1 read x = 2, although its own last write was 1");
}
