//! Parses recorded editing sessions in the JSON format of the `editing-traces` collection. A session consists of transactions
//! (`txns`) and the final text; each transaction is a list of patches `[position, deleted, inserted]`. A sequential session has a
//! single agent (author). A `concurrent` session has several, and each transaction lists its parents; its patch positions are
//! validated only during replay.

use quorate_engine::workload::TextEdit;
use serde_json::Value;

const TRANSACTIONS_MAX: usize = 1_000_000;

const AGENTS_MAX: u32 = 1_000;

/// Limit on transactions × agents, the total size of all version vectors.
const VERSION_ENTRIES_MAX: usize = 1 << 26;

/// A recorded editing session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EditingSession {
    /// Number of agents, which are numbered from 0.
    pub agents: u32,
    /// The transactions of all agents, in causal order.
    pub transactions: Vec<SessionTransaction>,
    /// The final text.
    pub end: String,
}

/// Edits that an agent made together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SessionTransaction {
    /// The agent that made the edits.
    pub agent: u32,
    /// Version vector: for each agent, the number of its transactions that causally precede this transaction.
    pub seen: Vec<u32>,
    /// The edits in order. Each edit applies to the result of the previous edit.
    pub edits: Vec<TextEdit>,
}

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

pub(crate) fn parse(text: &str) -> Result<EditingSession, SessionError> {
    let document: Value = serde_json::from_str(text).map_err(|error| SessionError {
        line_and_column: Some((error.line(), error.column())),
        message: format!("invalid JSON: {error}"),
    })?;
    if !document.is_object() {
        return Err("expected a JSON object with \"txns\" and \"endContent\"".to_string().into());
    }
    let is_concurrent = match document.get("kind").map(|kind| kind.as_str()) {
        None => false,
        Some(Some("concurrent")) => true,
        Some(_) => {
            return Err(format!("kind: unknown value {}; write \"concurrent\", or remove the key", document["kind"]).into());
        }
    };
    let agents = if is_concurrent { require_integer(&document, "numAgents", "")? } else { 1 };
    if !(1..=AGENTS_MAX).contains(&agents) {
        return Err(format!("numAgents: {agents} is out of range; write a number from 1 to {AGENTS_MAX}").into());
    }
    let end = require_text(&document, "endContent", "")?.to_string();
    let transactions = parse_transactions(&document, agents, is_concurrent)?;
    Ok(EditingSession { agents, transactions, end })
}

/// Parses all transactions and computes their version vectors.
fn parse_transactions(document: &Value, agent_count: u32, is_concurrent: bool) -> Result<Vec<SessionTransaction>, String> {
    let entries = require_list(document, "txns", "")?;
    if entries.len() > TRANSACTIONS_MAX {
        return Err(format!("txns: too many transactions: {}; the maximum is {TRANSACTIONS_MAX}", entries.len()));
    }
    if entries.len().saturating_mul(agent_count as usize) > VERSION_ENTRIES_MAX {
        return Err(format!(
            "txns: too many transactions for {agent_count} agents: {}; transactions times agents must not exceed {VERSION_ENTRIES_MAX}",
            entries.len()
        ));
    }
    let mut tracker = VersionTracker { versions: Vec::new(), transaction_counts: vec![0; agent_count as usize] };
    let mut transactions = Vec::new();
    let mut text_length = 0;
    if let Some(start) = document.get("startContent").and_then(Value::as_str).filter(|start| !start.is_empty()) {
        // The initial text becomes an edit of agent 0, which the other agents of a concurrent session would not have seen.
        if is_concurrent {
            return Err("startContent: a concurrent session must start with an empty text; remove the key".to_string());
        }
        let edit = TextEdit { place: Some(0), deleted: 0, inserted: start.to_string() };
        text_length = inserted_length(&edit);
        transactions.push(SessionTransaction { agent: 0, seen: tracker.add_transaction(0, &[], "")?, edits: vec![edit] });
    }

    for (index, entry) in entries.iter().enumerate() {
        let path = format!("txns[{index}].");
        let (agent, parents) = if is_concurrent {
            (require_integer(entry, "agent", &path)?, parse_parents(entry, index, &path)?)
        } else {
            (0, tracker.versions.len().checked_sub(1).into_iter().collect())
        };
        if agent >= agent_count {
            return Err(format!("{path}agent: {agent} is out of range; there are {agent_count} agents, numbered from 0"));
        }
        let edits = parse_edits(entry, &path)?;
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
fn parse_parents(transaction: &Value, index: usize, path: &str) -> Result<Vec<usize>, String> {
    let parents = require_list(transaction, "parents", path)?.iter();
    let earlier_index = |parent: &Value| parent.as_u64().map(|parent| parent as usize).filter(|parent| *parent < index);
    parents
        .map(|parent| earlier_index(parent).ok_or_else(|| format!("{path}parents: {parent} is not an earlier transaction")))
        .collect()
}

/// Parses the patches of a transaction, each `[position, deleted, inserted]`.
fn parse_edits(transaction: &Value, path: &str) -> Result<Vec<TextEdit>, String> {
    let as_u32 = |value: &Value| u32::try_from(value.as_u64()?).ok();
    let parse_patch = |patch: &Value| {
        let [place, deleted, inserted] = patch.as_array()?.as_slice() else { return None };
        Some(TextEdit { place: Some(as_u32(place)?), deleted: as_u32(deleted)?, inserted: inserted.as_str()?.to_string() })
    };
    let patches = require_list(transaction, "patches", path)?.iter().enumerate();
    let edits = patches.map(|(index, patch)| {
        parse_patch(patch).ok_or_else(|| {
            format!(
                "{path}patches[{index}]: invalid patch {patch}; write [position, characters to delete, text to insert], such as [12, 0, \"text\"]"
            )
        })
    });
    edits.collect()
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

fn require_field<'a>(table: &'a Value, key: &str, path: &str) -> Result<&'a Value, String> {
    table.get(key).ok_or_else(|| format!("{path}{key}: missing key"))
}

fn require_list<'a>(table: &'a Value, key: &str, path: &str) -> Result<&'a Vec<Value>, String> {
    require_field(table, key, path)?.as_array().ok_or_else(|| format!("{path}{key}: expected a list"))
}

fn require_text<'a>(table: &'a Value, key: &str, path: &str) -> Result<&'a str, String> {
    require_field(table, key, path)?.as_str().ok_or_else(|| format!("{path}{key}: expected text"))
}

fn require_integer(table: &Value, key: &str, path: &str) -> Result<u32, String> {
    let value = require_field(table, key, path)?;
    let number = value.as_u64().and_then(|number| u32::try_from(number).ok());
    number.ok_or_else(|| format!("{path}{key}: expected a whole number below 2^32, found {value}"))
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
