//! Applies overrides, such as `--set faults[0].at=3s`, to the syntax tree. Later steps validate them like values from the file.

use super::Override;
use super::error::{ParseResult, Problem};
use super::protocol::CHOICE_KEY;
use super::short_keys::{chosen_protocol, full_key};
use super::tree::{self, Content, Entry, Position, SyntaxNode};
use crate::units::quoted;

/// Applies all valid overrides and returns a problem for each invalid override.
pub(crate) fn apply_overrides(root: &mut SyntaxNode, overrides: &[Override]) -> Vec<Problem> {
    let protocol = protocol_after(root, overrides);
    let (mut problems, mut earlier_keys) = (Vec::new(), Vec::new());
    for requested in overrides {
        let key = full_key(root, protocol.as_deref(), requested);
        let result = match earlier_keys.contains(&key) {
            true => Err(Assignment::of(requested, &key).problem("duplicate key; remove one")),
            false => apply_override(root, requested, &key),
        };
        problems.extend(result.err().map(|problem| *problem));
        earlier_keys.push(key);
    }
    problems
}

fn apply_override(root: &mut SyntaxNode, requested: &Override, key: &str) -> ParseResult<()> {
    let assignment = Assignment::of(requested, key);
    // A malformed key is reported as it was typed.
    Assignment::of(requested, requested.key.trim()).parse_path()?;
    assignment.set(root, assignment.parse_value(requested.value.trim(), &as_typed(requested)))
}

/// The protocol that runs in the end. An override of its option may precede the override that chooses it.
fn protocol_after(root: &SyntaxNode, overrides: &[Override]) -> Option<String> {
    let section = root.entries().iter().filter(|entry| entry.key == "protocol" && !overrides.is_empty()).cloned().collect();
    let mut root = SyntaxNode { content: Content::Table(section), position: root.position.clone() };
    for choice in overrides.iter().filter(|set| ["protocol", "protocol.use"].contains(&set.key.trim())) {
        // The caller reports the problem.
        drop(apply_override(&mut root, choice, choice.key.trim()));
    }
    chosen_protocol(&root)
}

fn as_typed(requested: &Override) -> String {
    format!("{}={}", requested.key, requested.value)
}

/// Applies an entry of a case whose key is a whole path.
pub(super) fn set_path(root: &mut SyntaxNode, entry: &Entry) -> ParseResult<()> {
    Assignment { position: entry.key_position.clone(), key: &entry.key }.set(root, Ok(entry.node.clone()))
}

struct Assignment<'a> {
    position: Position,
    key: &'a str,
}

/// One step of a key path: a key in a table, or an index in a list.
enum PathSegment<'a> {
    Key(&'a str),
    Index(usize),
}

impl<'a> Assignment<'a> {
    fn of(requested: &Override, key: &'a str) -> Assignment<'a> {
        Assignment { position: Position::Override(as_typed(requested)), key }
    }

    fn position(&self) -> Position {
        self.position.clone()
    }

    fn problem(&self, message: impl Into<String>) -> Box<Problem> {
        self.position().problem(self.key, message)
    }

    /// Sets the key to `value`, creating missing tables along the path. A problem of the key precedes one of the value.
    fn set(&self, root: &mut SyntaxNode, value: ParseResult<SyntaxNode>) -> ParseResult<()> {
        let mut segments = self.parse_path()?;
        let value = value?;
        if let [PathSegment::Key("protocol"), rest @ ..] = &segments[..]
            && let Some(section) = root.get("protocol")
        {
            match (rest, &section.content, &value.content) {
                // A name chooses among the tables of options, and keeps them.
                ([], Content::Table(_), Content::Text(_)) => {
                    self.descend(root, &segments[0])?.position = self.position();
                    segments.push(PathSegment::Key(CHOICE_KEY));
                }
                // A name alone has no place for options.
                ([PathSegment::Key(_), ..], Content::Text(_), _) => {
                    let choice =
                        Entry { key: CHOICE_KEY.to_string(), key_position: section.position.clone(), node: section.clone() };
                    self.descend(root, &segments[0])?.content = Content::Table(vec![choice]);
                }
                _ => {}
            }
        }
        let mut node = root;
        for (index, segment) in segments.iter().enumerate() {
            node = self.descend(node, segment)?;
            // The path of a trace alone has no place for further keys.
            if matches!((segment, &node.content), (PathSegment::Key("trace"), Content::Text(_))) && index + 1 < segments.len() {
                let file = Entry { key: "file".to_string(), key_position: node.position.clone(), node: node.clone() };
                node.content = Content::Table(vec![file]);
            }
        }
        *node = value;
        Ok(())
    }

    /// Parses the value as TOML and falls back to an unquoted string. A value that starts with a bracket, brace or quote must be
    /// valid TOML.
    fn parse_value(&self, text: &str, flag: &str) -> ParseResult<SyntaxNode> {
        match tree::parse_value(text, flag) {
            Ok(node) => node,
            Err(error) if text.starts_with(['[', '{', '"', '\'']) => {
                Err(self.problem(format!("{} is not valid TOML: {}", quoted(text), error.message())))
            }
            Err(_) => Ok(SyntaxNode { content: Content::Text(text.to_string()), position: self.position() }),
        }
    }

    /// Splits the key: `faults[0].at` becomes `faults`, `[0]`, `at`.
    fn parse_path(&self) -> ParseResult<Vec<PathSegment<'a>>> {
        let mut segments = Vec::new();
        for part in self.key.split('.') {
            let (name, mut indices) = part.split_at(part.find('[').unwrap_or(part.len()));
            if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_') {
                return Err(self.problem("invalid key; write a path such as network.loss or faults[0].at"));
            }
            segments.push(PathSegment::Key(name));
            while !indices.is_empty() {
                let index_and_rest = indices.strip_prefix('[').and_then(|rest| rest.split_once(']'));
                let number = index_and_rest.and_then(|(digits, rest)| Some((digits.parse().ok()?, rest)));
                let Some((number, rest)) = number else {
                    return Err(self.problem("invalid key; write an index such as faults[0]"));
                };
                segments.push(PathSegment::Index(number));
                indices = rest;
            }
        }
        Ok(segments)
    }

    /// Returns the child of `node` that `segment` selects. A missing key is created as an empty table.
    fn descend<'n>(&self, node: &'n mut SyntaxNode, segment: &PathSegment<'_>) -> ParseResult<&'n mut SyntaxNode> {
        // A word such as "tcp" is short for a table with that key and no options.
        if matches!((segment, &node.content), (PathSegment::Key(name), Content::Text(word)) if word == name) {
            node.content = Content::Table(Vec::new());
        }
        let kind = node.kind();
        match (segment, &mut node.content) {
            (PathSegment::Key(name), Content::Table(entries)) => {
                let index = entries.iter().position(|entry| entry.key == *name).unwrap_or_else(|| {
                    let node = SyntaxNode { content: Content::Table(Vec::new()), position: self.position() };
                    entries.push(Entry { key: name.to_string(), key_position: self.position(), node });
                    entries.len() - 1
                });
                Ok(&mut entries[index].node)
            }
            (PathSegment::Index(index), Content::List(items)) => {
                let count = items.len();
                items.get_mut(*index).ok_or_else(|| {
                    self.problem(format!("there is no index {index}; the list has length {count}, and indices start at 0"))
                })
            }
            (PathSegment::Key(name), Content::List(_)) => {
                Err(self.problem(format!("\"{name}\" follows a list without an index; add one, such as [0]")))
            }
            (PathSegment::Key(name), _) => {
                Err(self.problem(format!("\"{name}\" follows {kind}, which has no keys; remove \".{name}\"")))
            }
            (PathSegment::Index(index), _) => {
                Err(self.problem(format!("[{index}] follows {kind}, which is not a list; remove the index")))
            }
        }
    }
}
