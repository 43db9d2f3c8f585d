//! Puts the JSON body of a program's message into words: `{"type": "gossip", "messages": [3, 4]}` becomes `messages 3, 4`. The
//! parser of `Debug` text reads it, because traces cut long bodies and a number may have any size.

use super::{Field, Value, parse};
use crate::describe::shorten;
use quorate_check::visible::one_line;

const ID_FIELDS: [&str; 2] = ["msg_id", "in_reply_to"];

/// A description of at least this many characters has room for [`ID_FIELDS`].
const LENGTH_WITH_IDS: usize = 100;

/// Fields are left out rather than shortened to fewer characters.
const PHRASE_LENGTH_MIN: usize = 12;

/// A body, with the names and values of its fields in words.
pub(crate) struct Body {
    /// The `type`.
    pub(crate) kind: String,
    fields: Vec<(String, String)>,
    /// Whether the end of the body is missing.
    pub(crate) is_cut: bool,
}

impl Body {
    pub(crate) fn parse(text: &str) -> Body {
        let text = one_line(text);
        let value = parse(&text);
        let describe = |field: &Field<'_>| Some((describe(field.key.as_ref()?), describe(&field.value)));
        let mut fields: Vec<(String, String)> = value.fields().iter().filter_map(describe).collect();
        let kind = fields.iter().position(|(name, _)| name == "type").map(|index| fields.remove(index).1);
        Body { kind: kind.unwrap_or_default(), fields, is_cut: text.ends_with('…') }
    }

    /// The names and values, without the ids of messages.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        self.fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).filter(|(name, _)| !ID_FIELDS.contains(name))
    }

    pub(crate) fn is_reply(&self) -> bool {
        self.fields.iter().any(|(name, _)| name == "in_reply_to")
    }

    /// The value that a client's request adds or writes.
    pub(crate) fn written_value(&self) -> Option<String> {
        self.fields()
            .find(|(name, _)| ["message", "element", "msg", "value", "to"].contains(name))
            .map(|(_, value)| value.to_string())
    }

    pub(crate) fn mentions(&self, number: &str) -> bool {
        self.fields().any(|(_, value)| value.split(|letter: char| !letter.is_alphanumeric()).any(|word| word == number))
    }

    /// Describes the fields in at most `length_max` characters. Shortens the longest ones first, and then drops the last ones.
    pub(crate) fn describe(&self, length_max: usize) -> String {
        let ids = self.fields.iter().filter(|(name, _)| length_max >= LENGTH_WITH_IDS && ID_FIELDS.contains(&name.as_str()));
        let fields: Vec<(&str, &str)> = self.fields().chain(ids.map(|(name, value)| (name.as_str(), value.as_str()))).collect();
        let phrase = |(name, value): &(&str, &str)| {
            // The only field needs no brackets if its name is a plural.
            let elements = value.strip_prefix('[').and_then(|list| list.strip_suffix(']'));
            format!(
                "{name} {}",
                elements.filter(|elements| fields.len() == 1 && name.ends_with('s') && !elements.is_empty()).unwrap_or(value)
            )
        };
        let phrases: Vec<String> = fields.iter().map(phrase).collect();
        let join = |limit: usize| phrases.iter().map(|phrase| shorten(phrase, limit)).collect::<Vec<_>>().join(", ");
        let fitting = (PHRASE_LENGTH_MIN..=length_max).rev().map(join).find(|text| text.chars().count() <= length_max);
        fitting.unwrap_or_else(|| shorten(&join(PHRASE_LENGTH_MIN), length_max))
    }
}

fn describe(value: &Value<'_>) -> String {
    match value {
        Value::Word(word) => {
            // A name needs no quotes, unless it would pass for another JSON value.
            let is_name = |text: &&str| {
                text.starts_with(char::is_alphabetic)
                    && text.chars().all(|letter| letter.is_alphanumeric() || "_-.".contains(letter))
                    && !["true", "false", "null"].contains(text)
            };
            word.strip_prefix('"').and_then(|text| text.strip_suffix('"')).filter(is_name).unwrap_or(word).to_string()
        }
        Value::Group { open, fields, .. } => {
            let entry = |field: &Field<'_>| match &field.key {
                Some(key) => format!("{}: {}", describe(key), describe(&field.value)),
                None => describe(&field.value),
            };
            let entries = fields.iter().map(entry).collect::<Vec<_>>().join(", ");
            if *open == '[' { format!("[{entries}]") } else { format!("{{{entries}}}") }
        }
        Value::Sequence(terms) => terms.iter().map(describe).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bodies_become_words() {
        for (body, length_max, expected) in [
            (r#"{"type": "gossip", "messages": [3, 4], "msg_id": 9}"#, 26, "messages 3, 4"),
            (r#"{"msg_id":9,"type":"gossip","messages":[3,4]}"#, 160, "messages [3, 4], msg_id 9"),
            (r#"{"type":"read_ok","messages":[]}"#, 26, "messages []"),
            (r#"{"type":"read_ok","value":[1]}"#, 26, "value [1]"),
            (r#"{"type":"cas","key":"sum","from":null,"to":"7"}"#, 40, r#"key sum, from null, to "7""#),
            (r#"{"type":"sync","counts":{"n0":1,"n1":-2.5}}"#, 40, "counts {n0: 1, n1: -2.5}"),
            (r#"{"log":[100,101,102,103,104,105,106],"term":2}"#, 26, "log [100, 101, 10…, term 2"),
            (r#"{"id":340282366920938463463374607431768211455}"#, 56, "id 340282366920938463463374607431768211455"),
            (r#"{"messages":[1,2,3…"#, 26, "messages 1, 2, 3…"),
            ("{\"text\":\t\"a, \\\"b\\\": \u{9b}\"}", 26, r#"text "a, \"b\": \u{9b}""#),
            (r#"{"type":"gossip_ok","in_reply_to":1}"#, 26, ""),
        ] {
            assert_eq!(Body::parse(body).describe(length_max), expected);
        }
    }
}
