//! Reads a graph in GML, as networkx and Shadow write it: `graph [ node [ id 0 ] edge [ source 0 target 1 latency "5 ms" ] ]`.

use super::edge_list::{Edge, EdgeValues, Graph, parse_node};
use crate::text::cells::numbers::{parse_duration_in, time_unit};
use crate::text::cells::{Cell, Diagnostic, Repeated};
use crate::units::{quoted, to_probability};
use quorate_engine::collections::{ChunkSet, HashMap, HashSet};
use quorate_engine::random::Probability;
use quorate_engine::time::Nanos;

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
                builder.read_graph(&mut parser)?;
            }
            ("node" | "edge", _) => return Err(key.diagnostic("this is outside the graph; remove a ] before it")),
            (_, None) => parser.skip_list()?,
            (_, Some(_)) => {}
        }
    }
    builder.finish(warnings)
}

#[derive(Default)]
struct GraphBuilder<'a> {
    /// The edges so far. Their ends are the ids of nodes.
    graph: Graph,
    /// The label of each node by its id, if the label is a number.
    labels: HashMap<u32, Option<u32>>,
    /// The first use of each attribute that has no effect on the simulation.
    unused_keys: Vec<Cell<'a>>,
    loops: Repeated,
}

/// Maximum number of unused attributes that a warning lists.
const UNUSED_KEYS_MAX: usize = 8;

impl<'a> GraphBuilder<'a> {
    fn read_graph(&mut self, parser: &mut Parser<'a>) -> Result<(), Diagnostic> {
        while let Some((key, value)) = parser.next_entry()? {
            match (key.text, value) {
                ("node", None) => self.read_node(&key, parser)?,
                ("edge", None) => self.read_edge(&key, parser)?,
                ("directed", Some(value)) => self.graph.is_directed = value.text != "0",
                (_, None) => parser.skip_list()?,
                (_, Some(_)) => {}
            }
        }
        Ok(())
    }

    fn read_node(&mut self, start: &Cell<'a>, parser: &mut Parser<'a>) -> Result<(), Diagnostic> {
        let (mut id, mut label) = (None, None);
        while let Some((key, value)) = parser.next_entry()? {
            match (key.text, value) {
                ("id", Some(value)) => id = Some(parse_node(&value)?),
                ("label", Some(value)) => label = value.text.parse().ok(),
                ("edge", None) => return Err(key.diagnostic("this edge is inside a node; add ] before it")),
                (_, None) => parser.skip_list()?,
                (name, Some(_)) if name.contains("bandwidth") => self.add_unused(key),
                (_, Some(_)) => {}
            }
        }
        let id = id.ok_or_else(|| start.diagnostic("this node has no id; add one, such as id 0"))?;
        match self.labels.insert(id, label) {
            Some(_) => Err(start.diagnostic(format!("duplicate node with id {id}; remove one"))),
            None => Ok(()),
        }
    }

    fn read_edge(&mut self, start: &Cell<'a>, parser: &mut Parser<'a>) -> Result<(), Diagnostic> {
        let (mut source, mut target, mut values) = (None, None, EdgeValues::default());
        while let Some((key, value)) = parser.next_entry()? {
            let Some(value) = value else {
                if key.text == "edge" {
                    return Err(key.diagnostic("this edge is inside another; add ] before it"));
                }
                parser.skip_list()?;
                continue;
            };
            let name = key.text.to_ascii_lowercase();
            let (name, unit) =
                name.rsplit_once('_').and_then(|(name, unit)| Some((name, Some(time_unit(unit)?)))).unwrap_or((&name, None));
            let is_repeated = match name {
                "source" => source.replace(parse_node(&value)?).is_some(),
                "target" => target.replace(parse_node(&value)?).is_some(),
                "latency" | "delay" => values.latency.replace(parse_latency(&value, unit)?).is_some(),
                "packet_loss" | "packetloss" | "loss" => values.loss.replace(parse_loss(&value)?).is_some(),
                "id" | "key" | "label" => false,
                "jitter" if matches!(parse_duration_in(value.text, Some("ms")), Some(Ok(0))) => false,
                _ => {
                    self.add_unused(key.clone());
                    false
                }
            };
            if is_repeated {
                return Err(key.diagnostic(format!("{} repeats a value of this edge; remove one", quoted(key.text))));
            }
        }
        let ends = source.zip(target).ok_or_else(|| start.diagnostic("this edge needs a source and a target"))?;
        if ends.0 == ends.1 {
            // Shadow requires such an edge for the hosts that share a node.
            self.loops.add(|| start.diagnostic("this edge from a node to itself is skipped"));
        } else {
            self.graph.edges.push(Edge { ends, span: start.span.clone() });
            self.graph.values.push(values);
        }
        Ok(())
    }

    fn add_unused(&mut self, key: Cell<'a>) {
        if self.unused_keys.len() < UNUSED_KEYS_MAX && !self.unused_keys.iter().any(|other| other.text == key.text) {
            self.unused_keys.push(key);
        }
    }

    /// Numbers the nodes. networkx gives ids in the order of insertion, and writes its own node numbers as labels.
    fn finish(mut self, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
        let distinct_labels: HashSet<u32> = self.labels.values().flatten().copied().collect();
        let uses_labels = distinct_labels.len() == self.labels.len();
        for edge in self.graph.edges.iter_mut().filter(|_| !self.labels.is_empty()) {
            let number = |id: u32| match self.labels.get(&id) {
                Some(label) => Ok(label.filter(|_| uses_labels).unwrap_or(id)),
                None => Err(Diagnostic::new(edge.span.clone(), format!("no node has the id {id}; add node [ id {id} ]"))),
            };
            edge.ends = (number(edge.ends.0)?, number(edge.ends.1)?);
        }
        let numbers: ChunkSet<u32> = self.labels.iter().map(|(id, label)| label.filter(|_| uses_labels).unwrap_or(*id)).collect();
        self.graph.declared = numbers.into_iter().collect();
        if let Some(first) = self.unused_keys.first() {
            let names: Vec<String> = self.unused_keys.iter().map(|key| quoted(key.text)).collect();
            let message = format!("ignored {}; only the latency and packet_loss of edges are read", names.join(", "));
            warnings.push(first.diagnostic(message));
        }
        warnings.extend(self.loops.into_warning());
        Ok(self.graph)
    }
}

/// `unit` is the unit at the end of the key, as in `latency_ms`.
fn parse_latency(value: &Cell<'_>, unit: Option<&str>) -> Result<Nanos, Diagnostic> {
    let invalid =
        || Err(format!("invalid latency {}; give it a unit, as in latency \"5 ms\" or latency_ms 5", quoted(value.text)));
    parse_duration_in(value.text, unit).unwrap_or_else(invalid).map_err(|message| value.diagnostic(message))
}

fn parse_loss(value: &Cell<'_>) -> Result<Probability, Diagnostic> {
    let number = value.text.parse().map_err(|_| format!("invalid loss {}; write a number from 0 to 1", quoted(value.text)));
    number.and_then(to_probability).map_err(|message| value.diagnostic(message))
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
