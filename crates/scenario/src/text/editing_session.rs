//! Parses recorded editing sessions in the JSON format of the `editing-traces` collection. A session consists of transactions
//! (`txns`) and the final text; each transaction is a list of patches `[position, deleted, inserted]`. A sequential session has a
//! single agent (author). A `concurrent` session has several, and each transaction lists its parents; its patch positions are
//! validated only during replay.
//!
//! Values stay unparsed text until their turn, because a tree of the whole file would take up to 40 times its size.

use crate::plan::editing_session::{EditingSession, SessionTransaction};
use quorate_engine::workload::TextEdit;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;

const TRANSACTIONS_MAX: usize = 1_000_000;

const AGENTS_MAX: u32 = 1_000;

/// Limit on transactions × agents, the total size of all version vectors.
const VERSION_ENTRIES_MAX: usize = 1 << 26;

/// Limit on the patches, and on the parents, of one transaction. No valid patches reach it within the size of an included file.
const ITEMS_MAX: usize = 8_000_000;

/// An error in a recorded session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SessionError {
    /// The 1-based line and column of a JSON syntax error. `None` for other errors.
    pub(crate) line_and_column: Option<(usize, usize)>,
    /// Describes the error and includes the JSON path of the invalid value.
    pub(crate) message: String,
}

impl From<String> for SessionError {
    fn from(message: String) -> SessionError {
        SessionError { line_and_column: None, message }
    }
}

/// A value of an object, or `None` if the key is missing or null.
type Field<'a> = Option<&'a RawValue>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    #[serde(borrow)]
    kind: Field<'a>,
    num_agents: Field<'a>,
    start_content: Field<'a>,
    end_content: Field<'a>,
    txns: Field<'a>,
}

#[derive(Deserialize)]
struct Entry<'a> {
    #[serde(borrow)]
    agent: Field<'a>,
    parents: Field<'a>,
    patches: Field<'a>,
}

pub(crate) fn parse(text: &str) -> Result<EditingSession, SessionError> {
    let invalid_json = |error: serde_json::Error| SessionError {
        line_and_column: Some((error.line(), error.column())),
        message: format!("invalid JSON: {error}"),
    };
    if !text.trim_start().starts_with('{') {
        serde_json::from_str::<IgnoredAny>(text).map_err(invalid_json)?;
        return Err("expected a JSON object with \"txns\" and \"endContent\"".to_string().into());
    }
    let document: Document<'_> = serde_json::from_str(text).map_err(invalid_json)?;
    let is_concurrent = document.kind.is_some();
    if let Some(kind) = document.kind.filter(|kind| convert::<String>(kind).as_deref() != Some("concurrent")) {
        return Err(format!("kind: unknown value {}; write \"concurrent\", or remove the key", describe(kind)).into());
    }
    let agents = if is_concurrent { require_integer(document.num_agents, "numAgents", "")? } else { 1 };
    if !(1..=AGENTS_MAX).contains(&agents) {
        return Err(format!("numAgents: {agents} is out of range; write a number from 1 to {AGENTS_MAX}").into());
    }
    let end = require_text(document.end_content, "endContent")?;
    let transactions = parse_transactions(&document, agents, is_concurrent)?;
    Ok(EditingSession { agents, transactions, end })
}

/// Parses all transactions and computes their version vectors.
fn parse_transactions(document: &Document<'_>, agent_count: u32, is_concurrent: bool) -> Result<Vec<SessionTransaction>, String> {
    let entries = require_list(document.txns, "txns", "", ("transactions", TRANSACTIONS_MAX))?;
    if entries.len().saturating_mul(agent_count as usize) > VERSION_ENTRIES_MAX {
        return Err(format!(
            "txns: too many transactions for {agent_count} agents: {}; transactions times agents must not exceed {VERSION_ENTRIES_MAX}",
            entries.len()
        ));
    }
    let mut tracker = VersionTracker { versions: Vec::new(), transaction_counts: vec![0; agent_count as usize] };
    let mut transactions = Vec::new();
    let mut text_length = 0;
    let start = document.start_content.map(|start| require_text(Some(start), "startContent")).transpose()?;
    if let Some(start) = start.filter(|start| !start.is_empty()) {
        // The initial text becomes an edit of agent 0, which the other agents of a concurrent session would not have seen.
        if is_concurrent {
            return Err("startContent: a concurrent session must start with an empty text; remove the key".to_string());
        }
        let edit = TextEdit { place: Some(0), deleted: 0, inserted: start };
        text_length = inserted_length(&edit);
        transactions.push(SessionTransaction { agent: 0, seen: tracker.add_transaction(0, &[], "")?, edits: vec![edit] });
    }

    for (index, entry) in entries.iter().enumerate() {
        let path = format!("txns[{index}].");
        let entry: Entry<'_> = convert(entry)
            .filter(|_| entry.get().starts_with('{'))
            .ok_or_else(|| format!("txns[{index}]: expected an object with \"patches\", found {}", describe(entry)))?;
        let (agent, parents) = if is_concurrent {
            (require_integer(entry.agent, "agent", &path)?, parse_parents(entry.parents, index, &path)?)
        } else {
            (0, tracker.versions.len().checked_sub(1).into_iter().collect())
        };
        if agent >= agent_count {
            return Err(format!("{path}agent: {agent} is out of range; there are {agent_count} agents, numbered from 0"));
        }
        let edits = parse_edits(entry.patches, &path)?;
        // Only sequential sessions can be checked here: concurrent agents may delete the same character, so the length is
        // unknown.
        for (index, edit) in edits.iter().enumerate().filter(|_| !is_concurrent) {
            text_length = length_after(text_length, edit).ok_or_else(|| {
                format!("{path}patches[{index}]: the position is after the end of the text, which has {text_length} characters")
            })?;
        }
        transactions.push(SessionTransaction { agent, seen: tracker.add_transaction(agent, &parents, &path)?, edits });
    }
    Ok(transactions)
}

/// Parses the indices of a transaction's direct predecessors. Each must be below `index`, the transaction's own index.
fn parse_parents(parents: Field<'_>, index: usize, path: &str) -> Result<Vec<usize>, String> {
    let parse_parent = |parent: &RawValue| {
        let earlier_index = convert::<usize>(parent).filter(|parent| *parent < index);
        earlier_index.ok_or_else(|| format!("{path}parents: {} is not an earlier transaction", describe(parent)))
    };
    require_list(parents, "parents", path, ("parents", ITEMS_MAX))?.into_iter().map(parse_parent).collect()
}

/// Parses the patches of a transaction, each `[position, deleted, inserted]`.
fn parse_edits(patches: Field<'_>, path: &str) -> Result<Vec<TextEdit>, String> {
    let parse_patch = |(index, patch)| match convert::<(u32, u32, String)>(patch) {
        Some((place, deleted, inserted)) => Ok(TextEdit { place: Some(place), deleted, inserted }),
        None => Err(format!(
            "{path}patches[{index}]: invalid patch {}; write [position, characters to delete, text to insert], such as [12, 0, \"text\"]",
            describe(patch)
        )),
    };
    require_list(patches, "patches", path, ("patches", ITEMS_MAX))?.into_iter().enumerate().map(parse_patch).collect()
}

/// Returns the number of characters (not bytes) that the edit inserts.
fn inserted_length(edit: &TextEdit) -> u64 {
    edit.inserted.chars().count() as u64
}

/// Returns the length of the text after the edit, or `None` if the edit is out of bounds.
fn length_after(length: u64, edit: &TextEdit) -> Option<u64> {
    let end = u64::from(edit.place.unwrap_or(0)) + u64::from(edit.deleted);
    (end <= length).then(|| length - u64::from(edit.deleted) + inserted_length(edit))
}

/// Tracks the version vectors of the transactions parsed so far.
struct VersionTracker {
    /// The version vector after each transaction, which counts the transaction itself.
    versions: Vec<Vec<u32>>,
    /// Number of transactions so far, per agent.
    transaction_counts: Vec<u32>,
}

impl VersionTracker {
    /// Records a transaction and returns the version vector before it: the element-wise maximum of its parents' vectors. Fails
    /// unless the agent has seen all of its own earlier transactions, because a version vector can describe only prefixes.
    fn add_transaction(&mut self, agent: u32, parents: &[usize], path: &str) -> Result<Vec<u32>, String> {
        let agent = agent as usize;
        let mut version_before = vec![0; self.transaction_counts.len()];
        for parent in parents {
            version_before
                .iter_mut()
                .zip(&self.versions[*parent])
                .for_each(|(count, parent_count)| *count = (*count).max(*parent_count));
        }
        if version_before[agent] != self.transaction_counts[agent] {
            let [included, existing] = [version_before[agent], self.transaction_counts[agent]];
            return Err(format!(
                "{path}parents: must include all earlier transactions of agent {agent}; {included} of {existing} are included"
            ));
        }
        self.transaction_counts[agent] += 1;
        let mut version_after = version_before.clone();
        version_after[agent] += 1;
        self.versions.push(version_after);
        Ok(version_before)
    }
}

/// Returns `None` if the value has another type.
fn convert<'a, T: Deserialize<'a>>(value: &'a RawValue) -> Option<T> {
    serde_json::from_str(value.get()).ok()
}

/// Formats a value for an error message, on one line and of limited length.
fn describe(value: &RawValue) -> String {
    let short_value = Some(value).filter(|value| value.get().len() <= 200).and_then(convert::<Value>);
    short_value.map_or_else(|| crate::units::quoted(value.get()), |value| value.to_string())
}

fn require_field<'a>(field: Field<'a>, key: &str, path: &str) -> Result<&'a RawValue, String> {
    field.ok_or_else(|| format!("{path}{key}: missing key"))
}

/// Counts the items before it stores them. `limit` is the name of the items and their maximum number.
fn require_list<'a>(field: Field<'a>, key: &str, path: &str, limit: (&str, usize)) -> Result<Vec<&'a RawValue>, String> {
    let (list, (items, maximum)) = (require_field(field, key, path)?, limit);
    let may_be_too_long = list.get().len() > maximum;
    let count = may_be_too_long.then(|| convert::<Vec<IgnoredAny>>(list)).flatten().map_or(0, |ignored| ignored.len());
    if count > maximum {
        return Err(format!("{path}{key}: too many {items}: {count}; the maximum is {maximum}"));
    }
    convert(list).ok_or_else(|| format!("{path}{key}: expected a list"))
}

fn require_text(field: Field<'_>, key: &str) -> Result<String, String> {
    convert(require_field(field, key, "")?).ok_or_else(|| format!("{key}: expected text"))
}

fn require_integer(field: Field<'_>, key: &str, path: &str) -> Result<u32, String> {
    let value = require_field(field, key, path)?;
    convert(value).ok_or_else(|| format!("{path}{key}: expected a whole number below 2^32, found {}", describe(value)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_transactions_have_version_vectors() {
        let text = r#"{ "kind": "concurrent", "numAgents": 2, "endContent": "abc", "txns": [
            { "agent": 0, "parents": [], "patches": [[0, 0, "a"]] },
            { "agent": 1, "parents": [], "patches": [[0, 0, "xc"], [0, 1, ""]] },
            { "agent": 0, "parents": [0], "patches": [[1, 0, "b"]] },
            { "agent": 1, "parents": [1, 2], "patches": [] } ] }"#;
        let session = parse(text).unwrap();
        let seen: Vec<_> = session
            .transactions
            .iter()
            .map(|transaction| (transaction.agent, transaction.seen.clone(), transaction.edits.len()))
            .collect();
        assert_eq!(seen, [(0, vec![0, 0], 1), (1, vec![0, 0], 2), (0, vec![1, 0], 1), (1, vec![2, 1], 0)]);
        assert_eq!((session.agents, session.end.as_str()), (2, "abc"));
        let edit = TextEdit { place: Some(0), deleted: 1, inserted: String::new() };
        assert_eq!(session.transactions[1].edits[1], edit);
    }

    #[test]
    fn the_initial_text_is_the_first_edit() {
        let text = r#"{ "startContent": "ab", "endContent": "b!", "txns": [{ "patches": [[0, 1, ""]] }, { "patches": [[1, 0, "!"]] }] }"#;
        let session = parse(text).unwrap();
        let seen: Vec<_> = session.transactions.iter().map(|transaction| (transaction.agent, transaction.seen[0])).collect();
        assert_eq!(seen, [(0, 0), (0, 1), (0, 2)]);
        assert_eq!(session.transactions[0].edits[0].inserted, "ab");
    }

    #[test]
    fn errors_have_the_path_of_the_value() {
        let check = |text: &str, at, message: &str| {
            let error = parse(text).unwrap_err();
            assert!(error.line_and_column == at && error.message.starts_with(message), "{error:?}");
        };
        let concurrent = |txns: &str| format!(r#"{{"kind": "concurrent", "numAgents": 2, "endContent": "", "txns": [{txns}]}}"#);
        check("{\n]", Some((2, 1)), "invalid JSON: ");
        check("[]", None, "expected a JSON object");
        check("{}", None, "endContent: missing key");
        check(r#"{"endContent": ""}"#, None, "txns: missing key");
        check(r#"{"kind": "wild"}"#, None, r#"kind: unknown value "wild""#);
        check(r#"{"kind": "concurrent", "numAgents": 0}"#, None, "numAgents: 0 is out of range");
        check(&concurrent(r#"{"agent": 2, "parents": []}"#), None, "txns[0].agent: 2 is out of range");
        check(&concurrent(r#"{"agent": 0, "parents": [0]}"#), None, "txns[0].parents: 0 is not an earlier transaction");
        check(
            &concurrent(r#"{"agent": 0, "parents": [], "patches": [[0, "a"]]}"#),
            None,
            r#"txns[0].patches[0]: invalid patch [0,"a"]"#,
        );
        check(
            r#"{"endContent": "", "txns": [{"patches": [[0, 0, "ab"], [1, 2, ""]]}]}"#,
            None,
            "txns[0].patches[1]: the position is after the end",
        );
        let forked = r#"{"agent": 0, "parents": [], "patches": []}"#;
        check(
            &concurrent(&format!("{forked}, {forked}")),
            None,
            "txns[1].parents: must include all earlier transactions of agent 0; 0 of 1",
        );
    }
}
