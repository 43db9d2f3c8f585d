//! Reads a graph in GML, as networkx and Shadow write it: `graph [ node [ id 0 ] edge [ source 0 target 1 latency "5 ms" ] ]`.

use super::declared::GraphBuilder;
use super::graph::{EdgeValues, Graph};
use crate::text::cells::{Cell, Diagnostic};
use crate::units::quoted;

/// Whether the text begins with `graph [`, possibly after a few keys such as `Creator`.
pub(super) fn is_gml(text: &str) -> bool {
    let mut parser = Parser { text, position: 0, depth: 0 };
    let first_list = (0..8).map_while(|_| parser.next_entry().ok().flatten()).find(|(_, value)| value.is_none());
    first_list.is_some_and(|(key, _)| key.text == "graph")
}

/// Returns the edges in file order, including parallel ones.
pub(super) fn parse_graph(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    let mut parser = Parser { text, position: 0, depth: 0 };
    let mut builder = GraphBuilder::default();
    let mut has_graph = false;
    while let Some((key, value)) = parser.next_entry()? {
        match (key.text, value) {
            ("graph", None) if has_graph => return Err(key.diagnostic("a file can have only one graph; remove this one")),
            ("graph", None) => {
                has_graph = true;
                read_graph(&mut parser, &mut builder)?;
            }
            ("node" | "edge", _) => return Err(key.diagnostic("this is outside the graph; remove a ] before it")),
            (_, None) => parser.skip_list()?,
            (_, Some(_)) => {}
        }
    }
    builder.finish(warnings)
}

fn read_graph<'a>(parser: &mut Parser<'a>, builder: &mut GraphBuilder<'a>) -> Result<(), Diagnostic> {
    while let Some((key, value)) = parser.next_entry()? {
        match (key.text, value) {
            ("node", None) => read_node(&key, parser, builder)?,
            ("edge", None) => read_edge(&key, parser, builder)?,
            ("directed", Some(value)) => builder.graph.is_directed = value.text != "0",
            (_, None) => parser.skip_list()?,
            (_, Some(_)) => {}
        }
    }
    Ok(())
}

fn read_node<'a>(start: &Cell<'a>, parser: &mut Parser<'a>, builder: &mut GraphBuilder<'a>) -> Result<(), Diagnostic> {
    let (mut id, mut label) = (None, None);
    while let Some((key, value)) = parser.next_entry()? {
        match (key.text, value) {
            ("id", Some(value)) => id = Some(value),
            ("label", Some(value)) => label = value.text.parse().ok(),
            ("edge", None) => return Err(key.diagnostic("this edge is inside a node; add ] before it")),
            (_, None) => parser.skip_list()?,
            (name, Some(_)) if name.contains("bandwidth") => builder.add_unused(&key),
            (_, Some(_)) => {}
        }
    }
    builder.add_node(start, id, label)
}

fn read_edge<'a>(start: &Cell<'a>, parser: &mut Parser<'a>, builder: &mut GraphBuilder<'a>) -> Result<(), Diagnostic> {
    let (mut source, mut target, mut values) = (None, None, EdgeValues::default());
    while let Some((key, value)) = parser.next_entry()? {
        let is_repeated = match value {
            None if key.text == "edge" => return Err(key.diagnostic("this edge is inside another; add ] before it")),
            None => parser.skip_list().map(|()| false)?,
            Some(value) if key.text.eq_ignore_ascii_case("source") => source.replace(value).is_some(),
            Some(value) if key.text.eq_ignore_ascii_case("target") => target.replace(value).is_some(),
            Some(value) => builder.read_attribute(&key, &value, &mut values)?,
        };
        if is_repeated {
            return Err(key.diagnostic(format!("{} repeats a value of this edge; remove one", quoted(key.text))));
        }
    }
    builder.add_edge(start, [source, target], values)
}

/// Reads the keys and values of nested lists, without recursion.
struct Parser<'a> {
    text: &'a str,
    position: usize,
    /// Number of lists that are open.
    depth: usize,
}

impl<'a> Parser<'a> {
    /// Returns the next key and its value, or `None` at the end of the current list. A value of `None` opens a list.
    fn next_entry(&mut self) -> Result<Option<(Cell<'a>, Option<Cell<'a>>)>, Diagnostic> {
        let key = self.next_token()?;
        match key.text {
            "" if self.depth == 0 => return Ok(None),
            "" => return Err(key.diagnostic("expected ], but the file ends")),
            "]" if self.depth > 0 => {
                self.depth -= 1;
                return Ok(None);
            }
            name if name.starts_with(|c: char| c.is_alphabetic() || c == '_') => {}
            other => return Err(key.diagnostic(format!("expected a key such as node or edge, found {}", quoted(other)))),
        }
        let value = self.next_token()?;
        match value.text {
            "" | "]" => Err(key.diagnostic(format!("{} has no value", quoted(key.text)))),
            "[" => {
                self.depth += 1;
                Ok(Some((key, None)))
            }
            text => Ok(Some((key, Some(Cell { text: text.trim_matches('"').trim(), ..value })))),
        }
    }

    /// Skips the rest of the list that was just opened.
    fn skip_list(&mut self) -> Result<(), Diagnostic> {
        let depth = self.depth;
        while self.depth >= depth {
            self.next_entry()?;
        }
        Ok(())
    }

    /// Returns a bracket, a word, or a string with its quotes. The token is empty at the end of the text.
    fn next_token(&mut self) -> Result<Cell<'a>, Diagnostic> {
        let mut rest = self.text[self.position..].trim_start();
        while rest.starts_with('#') {
            rest = rest.trim_start_matches(|c| c != '\n').trim_start();
        }
        let start = self.text.len() - rest.len();
        let length = match rest.as_bytes().first() {
            Some(b'[' | b']') => 1,
            Some(b'"') => {
                2 + rest[1..].find('"').ok_or_else(|| Diagnostic::new(start..start + 1, "this is never closed; add \""))?
            }
            _ => rest.find(|c: char| c.is_whitespace() || c == '[' || c == ']').unwrap_or(rest.len()),
        };
        self.position = start + length;
        Ok(Cell { text: &rest[..length], span: start..self.position })
    }
}
