//! Finds the places at which a scenario names other files, and changes them without touching the rest of its text.

use crate::text::files::referring_values;
use crate::text::protocol::protocol_name;
use crate::text::spanned_value::SpannedValue;
use crate::text::tree::{Content, Position};
use crate::text::{Errors, Override, RequiredFile, Source, parse_tree, parse_tree_of_case, with_empty_context};
use quorate_engine::collections::CompactSort;
use quorate_harness::hosted::{COMMAND, FOLDER, INVARIANTS, PYTHON};
use serde_json::Value;
use std::ops::Range;

/// Where a scenario names other files, once its case and its overrides are applied.
pub struct References {
    pub data: Vec<(RequiredFile, Position)>,
    /// Those options of the chosen protocol that lead to a class or a program, as far as they are written.
    pub code: Vec<(&'static str, Position)>,
}

/// # Errors
/// Fails if the syntax or an override is invalid.
pub fn references(source: &Source<'_>, overrides: &[Override]) -> Result<References, Errors> {
    let tree = parse_tree_of_case(source, overrides)?;
    Ok(with_empty_context(&tree, |root| {
        let options = root.get("protocol").and_then(|section| section.get(protocol_name(&section)?));
        let position_of = |key| Some((key, options.as_ref()?.get(key)?.node.position.clone()));
        let code = [PYTHON, COMMAND, INVARIANTS, FOLDER].into_iter().filter_map(position_of).collect();
        References { data: referring_values(root), code }
    }))
}

/// The texts among the values of `[experiment] vary`, with their places. A text that is the whole value of a varied key is a
/// list with commas.
pub fn varied_texts(source: &Source<'_>) -> Vec<(Vec<String>, Range<usize>)> {
    fn collect(value: &SpannedValue<'_>, is_in_list: bool, texts: &mut Vec<(Vec<String>, Range<usize>)>) {
        match (&value.node.content, &value.node.position) {
            (Content::Text(text), Position::File(span)) if is_in_list => texts.push((vec![text.clone()], span.clone())),
            (Content::Text(text), Position::File(span)) => {
                texts.push((text.split(',').map(|item| item.trim().to_string()).collect(), span.clone()));
            }
            (Content::List(_), _) => value.items().iter().for_each(|item| collect(item, true, texts)),
            _ => value.entries().for_each(|(_, inner)| collect(&inner, is_in_list, texts)),
        }
    }
    let mut texts = Vec::new();
    if let Ok(tree) = parse_tree(source, &[]) {
        with_empty_context(&tree, |root| collect(&root.table_or_empty("experiment").table_or_empty("vary"), false, &mut texts));
    }
    texts
}

/// A change to the text of a scenario, at the place of a value.
pub enum PathEdit {
    /// Replaces the value by this text.
    Replace(String),
    /// Adds the option `folder` to the table in which `key` has the value.
    AddFolder { key: &'static str, folder: String },
}

/// Of several replacements for one value, the first counts.
pub fn with_edits(source: &Source<'_>, edits: Vec<(Range<usize>, PathEdit)>) -> String {
    let text = String::from_utf8_lossy(source.bytes);
    let to_splice = |(span, edit): (Range<usize>, PathEdit)| match edit {
        PathEdit::Replace(value) => Some((span, Value::from(value).to_string())),
        PathEdit::AddFolder { key, folder } => folder_entry(&text, &span, key, &folder),
    };
    let mut splices: Vec<(Range<usize>, String)> = edits.into_iter().filter_map(to_splice).collect();
    splices.compact_sort_by_key(|(span, _)| span.start);
    splices.dedup_by_key(|(span, _)| span.start);
    let (mut edited, mut end) = (String::new(), 0);
    for (span, replacement) in splices {
        edited += &text[end..span.start];
        edited += &replacement;
        end = span.end;
    }
    edited + &text[end..]
}

/// Spells the new entry like that of `key`, which may be dotted or quoted, and puts it before that one.
fn folder_entry(text: &str, value: &Range<usize>, key: &str, folder: &str) -> Option<(Range<usize>, String)> {
    let key_start = text[..value.start].rfind(key)?;
    let start = text[..key_start].trim_end_matches(|character| !matches!(character, '\n' | '{' | ',' | '\u{feff}')).len();
    // Only within braces can a comma or a brace follow a value.
    let mut following = text[value.end..].lines().map(str::trim_start);
    let next = following.find(|line| !line.is_empty() && !line.starts_with('#'));
    let separator = if next.is_some_and(|line| line.starts_with([',', '}'])) { "," } else { "\n" };
    let (before, after) = (&text[start..key_start], &text[key_start + key.len()..value.start]);
    Some((start..start, format!("{before}{FOLDER}{after}{}{separator}", Value::from(folder))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::scenario_as_written;

    #[test]
    fn a_folder_joins_the_table_of_its_class_in_any_spelling() {
        let case = [Override { key: "case".into(), value: "a".into() }];
        for (text, overrides) in [
            ("duration = '1s'\n[protocol.x]\npython = 'x.py' # a, b\n", &[][..]),
            ("protocol.x.python = 'x.py'\nduration = '1s'", &[]),
            ("duration = '1s'\nprotocol = { x = { rate = 1, python = 'x.py' } }", &[]),
            ("duration = '1s'\nprotocol.x = {\n  python = 'x.py' # last\n}", &[]),
            ("duration = '1s'\n[cases.a]\n'protocol.x.python' = 'x.py'", &case),
            ("{\"duration\": \"1s\", \"protocol\": {\"x\": {\n\"python\":\n\"x.py\"}}}", &[]),
        ] {
            let source = Source { name: String::new(), bytes: text.as_bytes() };
            let [(PYTHON, Position::File(span))] = &references(&source, overrides).unwrap().code[..] else { panic!("{text}") };
            let added = PathEdit::AddFolder { key: PYTHON, folder: "in".into() };
            let edited = with_edits(&source, vec![(span.clone(), PathEdit::Replace("y.py".into())), (span.clone(), added)]);
            let written = scenario_as_written(&Source { bytes: edited.as_bytes(), ..source }, overrides).expect(&edited);
            let options = &written["protocol"]["x"];
            assert_eq!([&options[PYTHON], &options[FOLDER]], ["y.py", "in"], "{edited}");
        }
    }
}
