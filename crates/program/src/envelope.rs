//! Parses the lines that a node writes to standard output, and formats those that it reads.

use crate::services::Service;
use quorate_check::visible::one_line;
use quorate_engine::NodeId;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The fields of a JSON object as written. Parsing them would round integers beyond 64 bits.
pub(crate) type Fields<'a> = BTreeMap<String, &'a RawValue>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Address {
    Node(NodeId),
    Client(u32),
    Service(Service),
}

/// A valid line of standard output.
pub(crate) struct Envelope<'a> {
    /// The sender as a JSON string. A node that forwards a request may name the client.
    pub(crate) source: &'a str,
    pub(crate) destination: Address,
    pub(crate) body: &'a str,
    pub(crate) fields: Fields<'a>,
}

impl<'a> Envelope<'a> {
    /// The error follows the words "wrote a line that", and ends with a remedy.
    pub(crate) fn parse(line: &'a str, node_names: &[String]) -> Result<Envelope<'a>, String> {
        const FORM: &str = r#"write {"src": "n0", "dest": "n1", "body": {…}}"#;
        let envelope: Fields<'a> = serde_json::from_str(line).map_err(|error| match line.trim_start().chars().next() {
            None => "is empty; write one message per line, and no blank lines".to_string(),
            Some('{') if error.is_eof() => "ends in the middle of a JSON object; write each message on a single line".to_string(),
            Some('{') => format!(
                "is not valid JSON from column {}; write one object per line, and hold a lock while a thread writes it",
                error.column()
            ),
            Some(_) => "is not a JSON object; standard output is only for messages, so log to standard error".to_string(),
        })?;
        if let Some(key) = envelope.keys().find(|key| !["src", "dest", "body", "id"].contains(&key.as_str())) {
            return Err(format!("has the unknown key {key:?}; {FORM}"));
        }
        let field = |key: &str| envelope.get(key).map(|value| value.get()).ok_or_else(|| format!("has no {key:?}; {FORM}"));
        let address = |key: &str| {
            let text = field(key)?;
            let name = serde_json::from_str::<String>(text).ok();
            name.and_then(|name| find_address(&name, node_names)).ok_or_else(|| {
                format!("has {key:?}: {}, which is no node, client or service; use the names that init gave", excerpt(text))
            })
        };
        let (_, destination, body) = (address("src")?, address("dest")?, field("body")?);
        let fields = serde_json::from_str(body).map_err(|_| format!("has a body that is not an object; {FORM}"))?;
        Ok(Envelope { source: field("src")?, destination, body, fields })
    }
}

fn find_address(name: &str, node_names: &[String]) -> Option<Address> {
    let node = node_names.iter().position(|other| other == name).map(|index| Address::Node(NodeId(index as u32)));
    node.or_else(|| reserved_address(name))
}

/// The address that [`Envelope::source`] names.
pub(crate) fn source_address(source: &str, node_names: &[String]) -> Address {
    let address = serde_json::from_str::<String>(source).ok().and_then(|name| find_address(&name, node_names));
    address.expect("the source was checked when the message was sent")
}

/// The client or service of this name.
pub(crate) fn reserved_address(name: &str) -> Option<Address> {
    let client = name.strip_prefix('c').and_then(|number| number.parse().ok()).map(Address::Client);
    client.or_else(|| Service::named(name).map(Address::Service))
}

/// The value of a field, or null if it is absent.
pub(crate) fn field_value(fields: &Fields<'_>, key: &str) -> Value {
    fields.get(key).and_then(|raw| serde_json::from_str(raw.get()).ok()).unwrap_or_default()
}

/// Formats a line of standard input. `source` and `body` are JSON.
pub(crate) fn input_line(id: u64, source: &str, destination: &str, body: &str) -> String {
    format!("{{\"id\":{id},\"src\":{source},\"dest\":{},\"body\":{body}}}\n", Value::from(destination))
}

/// The beginning of a text that a program wrote, for a message to the user.
pub(crate) fn excerpt(text: &str) -> String {
    shorten(text, 110)
}

/// The start of a text, on one line.
pub(crate) fn shorten(text: &str, characters_max: usize) -> String {
    match text.char_indices().nth(characters_max) {
        Some((end, _)) => format!("{}…", one_line(&text[..end])),
        None => one_line(text).into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_lines_say_what_is_wrong() {
        let cases = [
            ("", "is empty"),
            ("Received init", "log to standard error"),
            ("[1]", "is not a JSON object"),
            ("{", "on a single line"),
            ("{'src': 'n0'}", "not valid JSON from column 2"),
            (r#"{"src":"n0","dest":"n1","body":{}}{"src":"n0"}"#, "hold a lock"),
            (r#"{"src":"n0","dst":"n1","body":{}}"#, r#"unknown key "dst""#),
            (r#"{"src":"n0","dest":"n1"}"#, r#"has no "body""#),
            (r#"{"src":"","dest":"n1","body":{}}"#, r#""src": "", which is no node"#),
            (r#"{"src":"n0","dest":"n2","body":{}}"#, r#""dest": "n2", which is no node"#),
            (r#"{"src":"n0","dest":"n1","body":3}"#, "not an object"),
        ];
        for (line, expected) in cases {
            let error = Envelope::parse(line, &["n0".to_string(), "n1".to_string()]).err().expect(line);
            assert!(error.contains(expected), "{line}: {error}");
        }
    }

    #[test]
    fn bodies_pass_through_unchanged() {
        let line = r#"{"src": "c7", "dest": "seq-kv", "body": {"id": 340282366920938463463374607431768211455, "x": 1.0}}"#;
        let envelope = Envelope::parse(line, &[]).unwrap();
        assert_eq!(envelope.destination, Address::Service(Service::SeqKv));
        assert_eq!(
            input_line(3, envelope.source, "n0", envelope.body),
            "{\"id\":3,\"src\":\"c7\",\"dest\":\"n0\",\"body\":{\"id\": 340282366920938463463374607431768211455, \"x\": 1.0}}\n"
        );
    }
}
