//! Turns the fields of messages and facts into words, because nobody should have to read `Debug` text:
//! `Prepare(0, Ballot { round: 3, proposer: 1 })` becomes `ballot 3 of n1`.

pub(crate) mod json;
mod parse;

use parse::parse;
use quorate_check::visible::one_line;
use quorate_engine::state::past_operation;
use quorate_engine::trace::{Trace, TraceEvent};
use quorate_engine::wire::fields::{Field, Value};

/// A number with at least this many digits is taken for a hash.
pub(crate) const HASH_DIGITS_MIN: usize = 12;

/// A list that needs more characters is cut to its first element.
const LIST_LENGTH_MAX: usize = 32;

/// The message or fact of an event: the fields that it hands in, or else those that its text shows.
pub(crate) fn fields_of<'a>(trace: &'a Trace, event: &TraceEvent) -> Value<'a> {
    trace.fields(event).unwrap_or_else(|| parse(trace.text(event)))
}

/// Describes the fields of a message or fact in at most `length_max` characters, without its name. Leaves out hashes, maps, empty
/// values and the fields that do not fit.
pub(crate) fn describe_fields(value: &Value<'_>, length_max: usize) -> String {
    let mut description = String::new();
    for phrase in describe_each_field(value) {
        let separator = if description.is_empty() { "" } else { ", " };
        if description.chars().count() + separator.len() + phrase.chars().count() <= length_max {
            description = format!("{description}{separator}{phrase}");
        }
    }
    description
}

/// Whether [`describe_fields`] leaves out a map, or a field that does not fit.
pub(crate) fn omits_fields(value: &Value<'_>, length_max: usize) -> bool {
    describe_fields(value, length_max) != field_phrases(unwrapped(value).fields()).join(", ")
}

/// Describes each field of a message or fact, except hashes, maps and empty values.
pub(crate) fn describe_each_field(value: &Value<'_>) -> Vec<String> {
    let mut phrases = field_phrases(unwrapped(value).fields());
    phrases.retain(|phrase| !phrase.contains('{'));
    phrases
}

/// The fields with maps, which [`describe_each_field`] leaves out.
pub(crate) fn describe_maps(value: &Value<'_>) -> Vec<String> {
    field_phrases(unwrapped(value).fields()).into_iter().filter(|phrase| phrase.contains('{')).collect()
}

/// The fields in the `Debug` text of a struct, by name. Any other text is one part.
pub(crate) fn named_parts(text: &str) -> Vec<(String, String)> {
    fn write(value: &Value<'_>) -> String {
        let entry = |field: &Field<'_>| field.key.iter().chain([&field.value]).map(write).collect::<Vec<_>>().join(": ");
        identifier(value).unwrap_or_else(|| match value {
            Value::Word(word) => word.to_string(),
            Value::Sequence(terms) => Vec::from_iter(terms.iter().map(write)).join(" "),
            Value::Group { name, open, fields } => {
                let close = match open {
                    '(' => ')',
                    '[' => ']',
                    _ => '}',
                };
                format!("{name}{open}{}{close}", Vec::from_iter(fields.iter().map(entry)).join(", "))
            }
        })
    }
    let whole = parse(text);
    let mut value = &whole;
    while let [Field { key: None, value: inner }] = value.fields() {
        value = inner;
    }
    match value.fields() {
        fields @ [Field { key: Some(_), .. }, ..] => {
            fields.iter().map(|field| (field.name().to_string(), write(&field.value))).collect()
        }
        _ => Vec::from_iter((!text.is_empty()).then(|| ("fields".to_string(), write(&whole)))),
    }
}

/// What a message decides: a vote, a decision, or the value of a proposal.
pub(crate) fn decisive_field(message: &Value<'_>) -> Option<String> {
    message.fields().iter().find_map(|field| match (field.name(), field.value.word().unwrap_or(field.value.name())) {
        ("commit", "true") => Some("commit".to_string()),
        ("commit", "false") => Some("abort".to_string()),
        (_, answer @ ("Yes" | "No" | "ReadOnly" | "Commit" | "Abort")) => Some(lower_case_words(answer)),
        ("is_granted", "true") => Some("granted".to_string()),
        ("is_granted", "false") => Some("not granted".to_string()),
        // A promise reports an earlier proposal.
        (_, "Some") => decisive_field(&field.value).map(|phrase| phrase.replace("value", "had")),
        (_, "Vote" | "Proposal" | "Command") => decisive_field(&field.value),
        (_, "Cas") => Some(format!("value {}", field.value.find_field("value")?.word()?)),
        _ => None,
    })
}

/// The first outcome among the fields that is false, such as `not granted`.
pub(crate) fn negative_outcome(value: &Value<'_>) -> Option<String> {
    let named = unwrapped(value).fields().iter().filter(|field| !field.name().is_empty());
    named.filter(|field| matches!(&field.value, Value::Word(word) if word == "false")).flat_map(phrases_of_field).next()
}

/// Describes a value by its name and fields, without hashes: `write key 1, value 2`.
pub(crate) fn describe_value(text: &str) -> String {
    name_and_fields(unwrapped(&parse(text)))
}

/// The name of a value, such as `state changed`.
pub(crate) fn describe_name(value: &Value<'_>) -> String {
    lower_case_words(unwrapped(value).name())
}

/// Replaces each piece of `Debug` text in a sentence, such as `Write(0, 3)`, by words. The result is one line.
pub(crate) fn without_debug_text(sentence: &str) -> String {
    let mut result = String::new();
    let sentence = joined_lines(sentence);
    let mut rest = &*sentence;
    while let Some(start) = rest.find(char::is_alphabetic) {
        result += &rest[..start];
        rest = &rest[start..];
        let mut length = rest.find(|letter: char| !letter.is_alphanumeric()).unwrap_or(rest.len());
        // Python writes `Write(key=0)`, which stays as it is.
        let first_field = rest[length..].strip_prefix('(').unwrap_or_default();
        let is_python = first_field.trim_start_matches(|letter: char| letter.is_alphanumeric() || letter == '_').starts_with('=');
        if !is_python && parse::starts_named_group(&rest[..length], &rest[length..]) {
            let (value, after) = parse::first_term(rest);
            length = rest.len() - after.len();
            result += &name_and_fields(unwrapped(&value));
        } else {
            result += &rest[..length];
        }
        rest = &rest[length..];
    }
    one_line(&(result + rest)).into_owned()
}

/// Joins the lines of evidence. If the further lines list and draw operations, the first says enough.
fn joined_lines(evidence: &str) -> String {
    let has_drawing = evidence.lines().skip(1).any(is_drawing);
    let lines = evidence.lines().map(str::trim).filter(|line| !line.is_empty()).take(if has_drawing { 1 } else { usize::MAX });
    lines.collect::<Vec<_>>().join("\n").replace(":\n", ": ").replace(".\n", ". ").replace('\n', "; ")
}

/// Fills the placeholders of a [story](quorate_engine::Fact::story) with the fields of a fact. `…` stands for a missing field.
pub(crate) fn fill_story(story: &str, fact: &Value<'_>) -> String {
    let mut parts = story.split('{');
    let mut text = parts.next().unwrap_or("").to_string();
    for part in parts {
        let (placeholder, after) = part.split_once('}').unwrap_or((part, ""));
        let (name, choices) =
            placeholder.split_once('?').map_or((placeholder, None), |(name, rest)| (name, rest.split_once(':')));
        text += &match (fact.find_field(name), choices) {
            (None, _) => "…".to_string(),
            (Some(value), Some((_, no))) if matches!(value.word(), Some("false" | "None")) => no.to_string(),
            (Some(_), Some((yes, _))) => yes.to_string(),
            (Some(value), None) => placeholder_text(value),
        };
        text += after;
    }
    text
}

/// Strips wrappers: `Step(Promised { a: 1 })` and `Request { data: Promised { a: 1 }, extra: None }` yield `Promised { a: 1 }`.
/// Keeps the wrapper of an id, because the id is its content.
fn unwrapped<'v, 'a>(value: &'v Value<'a>) -> &'v Value<'a> {
    let mut present = value.fields().iter().map(|field| &field.value).filter(|value| value.word() != Some("None"));
    match (present.next(), present.next()) {
        (Some(inner @ Value::Group { name, .. }), None) if !name.is_empty() && identifier(inner).is_none() => unwrapped(inner),
        _ => value,
    }
}

/// Describes a value without the names of its wrappers: `Register(Some(5))` becomes `5`.
fn placeholder_text(value: &Value<'_>) -> String {
    if let Some(identifier) = identifier(value) {
        return identifier;
    }
    match value {
        Value::Word(word) if word == "None" => "nothing".to_string(),
        Value::Word(word) => lower_case_words(word),
        Value::Group { name, fields, .. } if !name.is_empty() && fields.len() == 1 => placeholder_text(&fields[0].value),
        _ => Some(phrases(value).join(", ")).filter(|text| !text.is_empty()).unwrap_or_else(|| "nothing".to_string()),
    }
}

fn name_and_fields(value: &Value<'_>) -> String {
    match value {
        Value::Group { name, open: '{', fields } if !name.is_empty() && identifier(value).is_none() => {
            format!("{} {}", lower_case_words(name), field_phrases(fields).join(", ")).trim_end().to_string()
        }
        Value::Group { name, fields, .. } if !name.is_empty() && !fields.iter().all(Field::is_word) => {
            identifier(value).unwrap_or_else(|| format!("{} {}", lower_case_words(name), phrases(value).join(", ")))
        }
        _ => phrases(value).join(", "),
    }
}

/// The usual way to write an id of the engine, or a round that belongs to a node, such as a ballot.
fn identifier(value: &Value<'_>) -> Option<String> {
    let Value::Group { name, fields, .. } = value else { return None };
    let word = |field: &Field<'_>| field.value.word().map(str::to_string);
    let node = |field: &Field<'_>| identifier(&field.value).or_else(|| Some(format!("n{}", word(field)?)));
    match (*name, &fields[..]) {
        ("NodeId", [number]) => Some(format!("n{}", word(number)?)),
        ("OpId", [number])
            if word(number)?
                .parse()
                .is_ok_and(|id: u32| (past_operation(0).0..=past_operation(1_000_000_000).0).contains(&id)) =>
        {
            Some("a past operation".to_string())
        }
        ("OpId", [number]) => Some(format!("operation {}", word(number)?)),
        ("Update", [origin, number]) if origin.name() == "origin" => Some(format!("{}#{}", node(origin)?, word(number)?)),
        // The field `holder` names the node that asks for the lease, whether it gets it or not.
        ("LeaseId", [holder, number]) => Some(format!("attempt {} of {}", word(number)?, node(holder)?)),
        ("Access", [key, action]) if action.name() == "action" => {
            Some(format!("{} at key {}", phrases(&action.value).join(", "), word(key)?))
        }
        (_, [round, owner]) if round.name() == "round" && matches!(owner.name(), "proposer" | "node") => {
            Some(format!("{} {} of {}", lower_case_words(name), word(round)?, node(owner)?))
        }
        _ => None,
    }
}

/// Describes a value as a list of phrases, such as `term 2` and `entry 5`. The list is empty if the value says nothing to a reader.
fn phrases(value: &Value<'_>) -> Vec<String> {
    if let Some(identifier) = identifier(value) {
        return vec![identifier];
    }
    match value {
        Value::Word(word) if *word == "None" || is_hash(word) => Vec::new(),
        Value::Word(word) => vec![lower_case_words(word)],
        // A value followed by a remark, as in `Vote { … } signed by n0`.
        Value::Sequence(terms) => {
            let mut phrases_of_terms = terms.iter().map(phrases);
            let mut result = phrases_of_terms.next().unwrap_or_default();
            result.extend(Some(phrases_of_terms.flatten().collect::<Vec<_>>().join(" ")).filter(|remark| !remark.is_empty()));
            result
        }
        Value::Group { name: "", open: '[' | '{', fields } => describe_collection(fields).into_iter().collect(),
        Value::Group { name: "", open: '(', fields } if fields.len() > 1 => {
            describe_items(fields.iter().map(|field| &field.value))
        }
        Value::Group { name, open: '(', fields } if !["", "Some"].contains(name) && fields.iter().all(Field::is_word) => {
            match &field_phrases(fields)[..] {
                [] => Vec::new(),
                [only] => vec![format!("{} {only}", lower_case_words(name))],
                several => vec![format!("{} ({})", lower_case_words(name), several.join(", "))],
            }
        }
        Value::Group { fields, .. } if fields.len() == 1 && !fields[0].is_word() => phrases(&fields[0].value),
        Value::Group { fields, .. } => field_phrases(fields),
    }
}

fn field_phrases(fields: &[Field<'_>]) -> Vec<String> {
    // Beside a value that has a name, a bare number would be a riddle.
    let keeps_bare_words = fields.iter().all(Field::is_word);
    let is_kept = |field: &&Field<'_>| keeps_bare_words || field.key.is_some() || !field.is_word();
    fields.iter().filter(is_kept).flat_map(phrases_of_field).collect()
}

fn phrases_of_field(field: &Field<'_>) -> Vec<String> {
    let name = field.name();
    if name.is_empty() {
        return phrases(&field.value);
    }
    let label = ["is_", "has_", "was_"].iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(name).replace('_', " ");
    // The name adds nothing to the type in `lease: Lease { … }`. The fields of a plural, such as `sessions`, need it.
    let repeats_type = !field.is_word() && field.value.name().to_lowercase().contains(name) && !name.ends_with('s');
    match (&field.value, phrases(&field.value)) {
        _ if name.contains("digest") || name.contains("hash") => Vec::new(),
        (Value::Word(word), _) if word == "true" => vec![label],
        // Only an outcome, such as `is_granted`, is worth mentioning when it is false.
        (Value::Word(word), _) if word == "false" => label.ends_with("ed").then(|| format!("not {label}")).into_iter().collect(),
        (Value::Group { open: '{', .. }, _) if name.ends_with("request") => vec![name_and_fields(&field.value)],
        (Value::Group { .. }, phrases) if name.ends_with("request") || name.ends_with("id") => phrases,
        (_, phrases) if phrases.is_empty() || repeats_type || phrases[0].starts_with(&label) => phrases,
        (_, phrases) if phrases.len() == 1 => vec![format!("{label} {}", phrases[0])],
        (_, phrases) => vec![format!("{label} ({})", phrases.join(", "))],
    }
}

/// Describes the items of a tuple or a list. Their positions matter, so none is left out, unless none says anything.
fn describe_items<'v, 'a: 'v>(items: impl Iterator<Item = &'v Value<'a>>) -> Vec<String> {
    let texts = Vec::from_iter(items.map(|item| (item, describe_item(item))));
    if texts.iter().all(|(_, text)| text.is_none()) {
        return Vec::new();
    }
    texts.into_iter().map(|(item, text)| text.unwrap_or_else(|| stand_in(item))).collect()
}

fn describe_item(value: &Value<'_>) -> Option<String> {
    match &phrases(value)[..] {
        [] => None,
        [only] => Some(only.clone()),
        several => Some(format!("({})", several.join(", "))),
    }
}

/// What stands for an item that has no phrases.
fn stand_in(value: &Value<'_>) -> String {
    fn has_hash(value: &Value<'_>) -> bool {
        value.word().is_some_and(is_hash) || value.fields().iter().any(|field| has_hash(&field.value))
    }
    if has_hash(value) { "…" } else { "none" }.to_string()
}

/// Describes a list, set or map. Returns `None` if no element says anything.
fn describe_collection(elements: &[Field<'_>]) -> Option<String> {
    let entries: Vec<_> = elements.iter().map(Field::as_entry).collect();
    let mut texts = describe_items(entries.iter().map(|(key, value)| key.unwrap_or(value)));
    for (text, (_, value)) in texts.iter_mut().zip(&entries).filter(|(_, (key, _))| key.is_some()) {
        *text += &format!(": {}", describe_item(value).unwrap_or_else(|| stand_in(value)));
    }
    let mut list = texts.join(", ");
    if list.chars().count() > LIST_LENGTH_MAX && texts.len() > 1 {
        list = format!("{} and more", texts[0]);
    }
    let is_map = entries.iter().any(|(key, _)| key.is_some());
    (!texts.is_empty()).then(|| if is_map { format!("{{{list}}}") } else { format!("[{list}]") })
}

fn is_hash(word: &str) -> bool {
    word.starts_with('#') || (word.len() >= HASH_DIGITS_MIN && word.bytes().all(|byte| byte.is_ascii_digit()))
}

/// `StateChanged` becomes `state changed`. Numbers and quoted texts stay as they are.
fn lower_case_words(name: &str) -> String {
    if !name.starts_with(char::is_uppercase) {
        return name.to_string();
    }
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !words.is_empty() {
            words.push(' ');
        }
        words.extend(letter.to_lowercase());
    }
    words
}

/// Whether a line of evidence is a row in a drawing of operations.
fn is_drawing(line: &str) -> bool {
    line.contains("|-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_become_words() {
        for (text, expected) in [
            ("Prepare(0, Ballot { round: 3, proposer: 1 })", "ballot 3 of n1"),
            ("Ack(Update { origin: NodeId(1), number: 2 })", "n1#2"),
            ("Raft(Vote(Vote { term: 1, is_granted: false, is_pre_vote: false, leader: None }))", "term 1, not granted"),
            ("RequestVote { term: 2, last: Position { term: 1, index: 4 } }", "term 2, last (term 1, index 4)"),
            ("Chosen(31, Command { operation: OpId(1), request: Write(0, 5) })", "operation 1, write (0, 5)"),
            ("Vote(Vote { phase: Prepare, view: 1, digest: #83ab50 } signed by n0)", "phase prepare, view 1, signed by n0"),
            ("Version { sum: 18074232595581438432, time: 0 }", "time 0"),
            ("Push(State { counts: SortedMap { entries: [(n0, 1)] } })", ""),
            ("Batch { size: 2, items: [Item { key: 4 }, Item { ke…", "size 2, items [key 4, ke…]"),
            ("Busy(LeaseId { holder: NodeId(2), number: 1 })", "attempt 1 of n2"),
            ("Prepare { part: [Access { key: 0, action: Add(-1) }] }", "part [add -1 at key 0]"),
            ("Heartbeat", ""),
            ("Promise { accepted: ((1, 2), 77) }", "accepted ((1, 2), 77)"),
            ("Promise { accepted: (None, [3], 18074232595581438432) }", "accepted (none, [3], …)"),
            ("Log { slots: [None, Some(4)] }", "slots [none, 4]"),
        ] {
            assert_eq!(describe_fields(&parse(text), 60), expected);
        }
    }

    #[test]
    fn sentences_lose_their_debug_text() {
        for (sentence, expected) in [
            ("n2#2 (operation 1 Broadcast(2)) is missing", "n2#2 (operation 1 broadcast 2) is missing"),
            ("Request { data_request: Write { key: 1, value: 2, replaced: [] }, seen: None }", "write key 1, value 2"),
            ("n0 had {1: [2]} in ballot (3, n4)", "n0 had {1: [2]} in ballot (3, n4)"),
        ] {
            assert_eq!(without_debug_text(sentence), expected);
        }
    }

    #[test]
    fn stories_are_filled_with_fields() {
        let fact = "Decided { tx: TxId { operation: OpId(27), origin: NodeId(3) }, commit: false, value: Register(Some(5)) }";
        let story = "{commit?commits:aborts} {operation} of {origin}: {2}, {unknown}";
        assert_eq!(fill_story(story, &parse(fact)), "aborts operation 27 of n3: 5, …");
    }

    /// Texts are cut at any character, and a `Debug` implementation may write anything.
    #[test]
    fn every_prefix_of_a_text_is_read() {
        let text = r#"A { b: [(1, "é\", ]")], c: {n0#1: D(E)} of {}, f: ) ] } : , G(H { "#;
        for (end, _) in text.char_indices().skip(1) {
            let value = parse(&text[..end]);
            assert!(describe_name(&value).len() <= 1 && describe_fields(&value, 20).chars().count() <= 20);
        }
        // Deep brackets must not overflow the stack.
        assert!(!without_debug_text(&"A(".repeat(100_000)).contains("A("));
    }

    #[test]
    fn a_negative_outcome_is_a_field_that_is_false() {
        let outcome = |text| negative_outcome(&parse(text));
        assert_eq!(outcome("Vote { term: 2, is_pre: false, is_granted: false }").as_deref(), Some("not granted"));
        assert_eq!(outcome("Vote { is_granted: true, not_before: 3 }"), None);
    }
}
