//! Parses [`crate::text::schema::Key::takes`], the human-readable description of the values that a key accepts, such as
//! `duration`, `"mesh" or "star"` or `[SET, SET]`. The JSON Schema and the examples are generated from the parsed forms.

use crate::units;

/// One alternative of a `takes` text.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum ValueForm {
    Typed(ValueType),
    /// A string literal, without its quotes.
    Text(String),
    /// A literal number.
    Number(String),
    /// A fixed-length list with one item of each form, in order.
    Tuple(Vec<ValueForm>),
    /// A list of any length whose items may have any of these forms.
    List(Vec<ValueForm>),
    /// A table, whose keys are declared in the schema.
    Table,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ValueType {
    Duration,
    SignedDuration,
    Size,
    Rate,
    /// Events per unit of time.
    Frequency,
    Integer,
    Number,
    Probability,
    Flag,
    Text,
    Name,
    Set,
    /// A node, such as the leader, that is resolved during the run.
    Target,
    /// A set of nodes that may include targets resolved during the run.
    Nodes,
    /// A number or a duration, depending on the quantity that the table describes.
    NumberOrDuration,
    Variant,
}

/// Each entry is `(name in takes, type, explanation for users)`. The first match wins, so a name must precede any name that is
/// its prefix.
const TYPES: &[(&str, ValueType, &str)] = &[
    ("duration, negative allowed", ValueType::SignedDuration, "a duration, which may be negative: \"-50ms\""),
    ("duration", ValueType::Duration, "a number with a unit (ns, us, ms, s, m or h): \"1.5s\""),
    ("latency", ValueType::Duration, "a duration such as \"5ms\", or a table such as { uniform = [\"1ms\", \"10ms\"] }"),
    ("LATENCY", ValueType::Duration, "a duration such as \"5ms\", or a table such as { uniform = [\"1ms\", \"10ms\"] }"),
    ("rows of latencies", ValueType::Duration, "[[\"-\", \"40ms\"], [\"45ms\", \"-\"]]: a row and a column for each region"),
    ("rows of durations", ValueType::Duration, "[[\"-\", \"80ms\"], [\"80ms\", \"-\"]]: a row and a column for each region"),
    ("bytes", ValueType::Size, "a number with a unit (B, KB, MB, GB, KiB, MiB or GiB): \"64KB\""),
    ("rate", ValueType::Rate, "bytes or bits per second: \"10MB/s\", \"1Gbit/s\""),
    ("frequency", ValueType::Frequency, "a number per unit of time: \"500/s\", \"2/min\""),
    ("even whole number", ValueType::Integer, ""),
    ("whole number", ValueType::Integer, ""),
    ("node", ValueType::Integer, "a node number, counted from 0"),
    ("probability", ValueType::Probability, "a number from 0 to 1"),
    ("number from 1", ValueType::Number, ""),
    ("number", ValueType::Number, ""),
    ("true or false", ValueType::Flag, ""),
    ("true", ValueType::Flag, ""),
    ("text", ValueType::Text, ""),
    ("path", ValueType::Text, "the path of a file, relative to the scenario"),
    ("a region or zone", ValueType::Text, "a name under [regions]"),
    ("a-z, 0-9 and -", ValueType::Name, ""),
    (
        "SET",
        ValueType::Set,
        "7, \"0..60\" (excludes node 60), \"all\", \"region:NAME\", \"zone:NAME\", \"role:NAME\", or a list of these",
    ),
    ("TARGET", ValueType::Target, "\"leader\" (the latest leader) or \"fact:NAME\" (the last node to state this fact)"),
    (
        "NODES",
        ValueType::Nodes,
        "7, \"0..60\" (excludes node 60), \"all\", \"region:NAME\", \"zone:NAME\", \"role:NAME\", \"leader\" (the latest leader), \"fact:NAME\" (the last node to state this fact), \"there\" (the node where the trigger fired), \"leader+1\" (the next node by number), or a list of these",
    ),
    ("PROTOCOL", ValueType::Text, "the name of a protocol, to run it with default options; see quorate list protocols"),
    ("FACT", ValueType::Text, "the name of a fact of the protocol; quorate describe PROTOCOL lists them"),
    ("KIND", ValueType::Text, "a message kind of the protocol; quorate describe PROTOCOL lists them"),
    ("value", ValueType::NumberOrDuration, ""),
    ("low", ValueType::NumberOrDuration, ""),
    ("high", ValueType::NumberOrDuration, ""),
    ("a planted variant", ValueType::Variant, ""),
];

/// Returns `(name, explanation)` for each type mentioned in `takes`, omitting self-explanatory types.
pub fn explain_types(takes: &str) -> Vec<(&'static str, &'static str)> {
    let mut rest = takes.to_string();
    let mut explanations = Vec::new();
    for (name, _, explanation) in TYPES {
        let is_whole_word = |position: usize| {
            let is_word_char = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '-');
            let (before, after) = (&rest[..position], &rest[position + name.len()..]);
            // In an example, a word followed by `=` is a key rather than a type.
            !is_word_char(before.chars().next_back()) && !is_word_char(after.chars().next()) && !after.starts_with(" =")
        };
        let is_quoted = |position: usize| rest[..position].matches('"').count() % 2 == 1;
        if rest.match_indices(name).any(|(at, _)| is_whole_word(at) && !is_quoted(at)) {
            rest = rest.replace(name, "");
            explanations.extend((!explanation.is_empty()).then_some((*name, *explanation)));
        }
    }
    explanations
}

/// Parses all alternatives in `takes`. Returns `None` if any of them is not recognised.
pub(crate) fn parse_forms(takes: &str) -> Option<Vec<ValueForm>> {
    if let Some(value_type) = find_type(takes) {
        return Some(vec![ValueForm::Typed(value_type)]);
    }
    split_forms(takes).into_iter().map(|part| parse_form(part, false)).collect()
}

/// Returns the text of the first alternative in `takes`.
pub(crate) fn first_form(takes: &str) -> &str {
    split_forms(takes).first().copied().unwrap_or_default()
}

fn find_type(text: &str) -> Option<ValueType> {
    TYPES.iter().find(|(name, ..)| *name == text).map(|(_, value_type, _)| *value_type)
}

/// Parses one form. If `literals_are_examples` is set, as it is inside lists, a literal such as `"1ms"` stands for any value of
/// its type.
fn parse_form(text: &str, literals_are_examples: bool) -> Option<ValueForm> {
    if let Some(value_type) = find_type(text) {
        return Some(ValueForm::Typed(value_type));
    }
    let strip_delimiters = |open: &str, close: &str| text.strip_prefix(open).and_then(|rest| rest.strip_suffix(close));
    if let Some(quoted) = strip_delimiters("\"", "\"") {
        return Some(match units::parse_signed_duration(quoted) {
            Ok(_) if literals_are_examples => ValueForm::Typed(ValueType::Duration),
            _ if literals_are_examples => ValueForm::Typed(ValueType::Text),
            _ => ValueForm::Text(quoted.to_string()),
        });
    }
    let is_header = strip_delimiters("[[", "]]").is_some_and(|name| !name.contains([',', '[']));
    if strip_delimiters("{", "}").is_some() || is_header || text == "no options" {
        return Some(ValueForm::Table);
    }
    if let Some(items) = strip_delimiters("[", "]") {
        return parse_list(items);
    }
    if text.parse::<f64>().is_ok() {
        return Some(if literals_are_examples {
            ValueForm::Typed(ValueType::Number)
        } else {
            ValueForm::Number(text.to_string())
        });
    }
    // Any other lowercase word names a kind of table, such as "distribution".
    text.chars().all(|c| c.is_ascii_lowercase()).then_some(ValueForm::Table)
}

/// Parses the text between square brackets. `[SET, SET]` is a tuple, `[SET, SET, …]` is a list of any length, and `[network]` is
/// a table header. Examples that consist of strings, lists or tables also denote lists of any length.
fn parse_list(items: &str) -> Option<ValueForm> {
    let parts = split_forms(items);
    let listed: Vec<&str> = parts.iter().copied().filter(|part| *part != "…").collect();
    match listed.iter().map(|part| parse_form(part, true)).collect::<Option<Vec<_>>>() {
        Some(forms) if forms[..] != [ValueForm::Table] => {
            use ValueForm::{List, Table, Tuple, Typed};
            let can_repeat = |form: &ValueForm| matches!(form, Tuple(_) | List(_) | Table | Typed(ValueType::Text));
            Some(if forms.iter().all(can_repeat) {
                ValueForm::List(forms[..1].to_vec())
            } else if listed.len() < parts.len() {
                ValueForm::List(forms)
            } else {
                ValueForm::Tuple(forms)
            })
        }
        _ if listed.len() == 1 => Some(ValueForm::Table),
        _ => None,
    }
}

/// Splits at commas and "or" outside of brackets and quotes.
fn split_forms(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let (mut start, mut depth, mut in_quotes) = (0, 0, false);
    let mut position = 0;
    while position < text.len() {
        let rest = &text[position..];
        let separator = [", or ", ", ", " or "].into_iter().find(|separator| rest.starts_with(separator));
        // Skip over type names, which may themselves contain a comma or "or".
        let type_name = TYPES.iter().map(|(name, ..)| *name).find(|name| name.contains([',', ' ']) && rest.starts_with(name));
        match (separator, type_name) {
            (_, Some(name)) if depth == 0 && !in_quotes => position += name.len(),
            (Some(separator), _) if depth == 0 && !in_quotes => {
                parts.push(&text[start..position]);
                position += separator.len();
                start = position;
            }
            _ => {
                let c = rest.chars().next().unwrap_or(' ');
                in_quotes ^= c == '"';
                depth += i32::from(matches!(c, '[' | '{')) - i32::from(matches!(c, ']' | '}'));
                position += c.len_utf8();
            }
        }
    }
    parts.push(&text[start..]);
    parts.retain(|part| !part.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_forms_accepts_words_and_examples() {
        let text = |text: &str| ValueForm::Text(text.to_string());
        let typed = ValueForm::Typed;
        for (takes, expected) in [
            ("duration", vec![typed(ValueType::Duration)]),
            ("true or false", vec![typed(ValueType::Flag)]),
            ("\"duration\" or \"converged\"", vec![text("duration"), text("converged")]),
            ("\"mesh\", \"star\" or table", vec![text("mesh"), text("star"), ValueForm::Table]),
            ("duration, negative allowed, or distribution", vec![typed(ValueType::SignedDuration), ValueForm::Table]),
            ("[\"1ms\", \"10ms\"]", vec![ValueForm::Tuple(vec![typed(ValueType::Duration); 2])]),
            ("[SET, SET, …]", vec![ValueForm::List(vec![typed(ValueType::Set); 2])]),
            ("SET or [SET, …]", vec![typed(ValueType::Set), ValueForm::List(vec![typed(ValueType::Set)])]),
            ("{ groups = [SET, SET] } or { from = SET, to = SET }", vec![ValueForm::Table, ValueForm::Table]),
            ("[\"eu\", \"us\"]", vec![ValueForm::List(vec![typed(ValueType::Text)])]),
            ("[[0, 1], [1, 2]]", vec![ValueForm::List(vec![ValueForm::Tuple(vec![typed(ValueType::Number); 2])])]),
            ("[protocol.NAME]", vec![ValueForm::Table]),
            ("[clocks] or [[clocks]]", vec![ValueForm::Table, ValueForm::Table]),
            ("rate or { rate = \"10MB/s\" }", vec![typed(ValueType::Rate), ValueForm::Table]),
            ("no options", vec![ValueForm::Table]),
            ("1", vec![ValueForm::Number("1".to_string())]),
        ] {
            assert_eq!(parse_forms(takes), Some(expected), "{takes}");
        }
        assert_eq!(parse_forms("whatever comes"), None);
    }

    #[test]
    fn explain_types_skips_literals() {
        let names = |takes| explain_types(takes).into_iter().map(|(name, _)| name).collect::<Vec<_>>();
        assert_eq!(names("{ groups = [SET, SET] } or { from = SET, to = SET }"), ["SET"]);
        assert_eq!(names("duration, negative allowed"), ["duration, negative allowed"]);
        assert_eq!(names("{ by = \"2ms\", latency = LATENCY }"), ["LATENCY"]);
        assert_eq!(names("\"duration\" or \"converged\""), Vec::<&str>::new());
    }
}
