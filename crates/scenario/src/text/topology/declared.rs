//! Builds a graph from a format that declares its nodes, and gives attributes to its edges: GML or GraphML.

use super::graph::{Edge, EdgeValues, Graph};
use super::names::Names;
use crate::text::cells::numbers::{parse_duration_in, time_unit, words};
use crate::text::cells::{Cell, Diagnostic};
use crate::units::{quoted, to_probability};
use quorate_engine::collections::{HashMap, HashSet};
use quorate_engine::random::Probability;
use quorate_engine::time::Nanos;

/// Maximum number of unused attributes that a warning lists.
const UNUSED_KEYS_MAX: usize = 8;

#[derive(Default)]
pub(super) struct GraphBuilder<'a> {
    /// The edges so far. Their ends are indices into `ids`.
    pub(super) graph: Graph,
    ids: Names<'a>,
    /// By the index of each declared node: its label, if that is a number.
    labels: HashMap<u32, Option<u32>>,
    /// The first use of each attribute that has no effect on the simulation.
    unused_keys: Vec<Cell<'a>>,
}

impl<'a> GraphBuilder<'a> {
    /// `start` is the place of the node in the text.
    pub(super) fn add_node(&mut self, start: &Cell<'_>, id: Option<Cell<'a>>, label: Option<u32>) -> Result<(), Diagnostic> {
        let id = id.ok_or_else(|| start.diagnostic("this node has no id; add one"))?;
        match self.labels.insert(self.ids.add(&id), label) {
            Some(_) => Err(start.diagnostic(format!("duplicate node with id {}; remove one", id.text))),
            None => Ok(()),
        }
    }

    pub(super) fn add_edge(
        &mut self,
        start: &Cell<'_>,
        ends: [Option<Cell<'a>>; 2],
        values: EdgeValues,
    ) -> Result<(), Diagnostic> {
        let [Some(source), Some(target)] = ends else { return Err(start.diagnostic("this edge needs a source and a target")) };
        self.graph.edges.push(Edge { ends: (self.ids.add(&source), self.ids.add(&target)), span: start.span.clone() });
        self.graph.values.push(values);
        Ok(())
    }

    /// Sets a latency or a loss of an edge, or notes that the attribute is unused. Returns whether the edge had that value before.
    pub(super) fn read_attribute(
        &mut self,
        key: &Cell<'a>,
        value: &Cell<'_>,
        values: &mut EdgeValues,
    ) -> Result<bool, Diagnostic> {
        let name = Vec::from_iter(words(key.text)).join("_").to_lowercase();
        let with_unit = name.rsplit_once('_').and_then(|(name, unit)| Some((name, Some(time_unit(unit)?))));
        let (name, unit) = with_unit.unwrap_or((&name, None));
        Ok(match name {
            "latency" | "delay" => values.latency.replace(parse_latency(value, unit)?).is_some(),
            "packet_loss" | "packetloss" | "loss" => values.loss.replace(parse_loss(value)?).is_some(),
            "id" | "key" | "label" => false,
            "jitter" if matches!(parse_duration_in(value.text, Some("ms")), Some(Ok(0))) => false,
            _ => {
                self.add_unused(key);
                false
            }
        })
    }

    pub(super) fn add_unused(&mut self, key: &Cell<'a>) {
        if self.unused_keys.len() < UNUSED_KEYS_MAX && !self.unused_keys.iter().any(|other| other.text == key.text) {
            self.unused_keys.push(key.clone());
        }
    }

    /// Numbers the nodes. In GML, networkx gives ids in the order of insertion, and writes its own node numbers as labels.
    pub(super) fn finish(mut self, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
        self.graph.declares_nodes = !self.labels.is_empty();
        let ends = self.graph.edges.iter().flat_map(|edge| [(edge.ends.0, edge), (edge.ends.1, edge)]);
        let undeclared = ends.into_iter().find(|(index, _)| !self.labels.contains_key(index));
        if !self.graph.declares_nodes {
            self.ids.refuse_strays()?;
        } else if let Some((index, edge)) = undeclared {
            return Err(Diagnostic::new(edge.span.clone(), format!("no node has the id {}; add it", self.ids.get(index).text)));
        }
        let labels: Option<Vec<u32>> = (0..self.ids.len() as u32).map(|index| *self.labels.get(&index)?).collect();
        match labels.filter(|labels| HashSet::from_iter(labels).len() == labels.len()) {
            Some(labels) => self.graph.renumber(labels),
            None => self.ids.number(&mut self.graph),
        }
        if let Some(first) = self.unused_keys.first() {
            let names: Vec<String> = self.unused_keys.iter().map(|key| quoted(key.text)).collect();
            let message =
                format!("ignored {}; only the latency and packet_loss of edges are read, as in latency_ms", names.join(", "));
            warnings.push(first.diagnostic(message));
        }
        Ok(self.graph)
    }
}

/// `unit` is the unit at the end of the key, as in `latency_ms`.
fn parse_latency(value: &Cell<'_>, unit: Option<&str>) -> Result<Nanos, Diagnostic> {
    let invalid = || {
        Err(format!("invalid latency {}; give it a unit, as in \"5 ms\", or call the attribute latency_ms", quoted(value.text)))
    };
    parse_duration_in(value.text, unit).unwrap_or_else(invalid).map_err(|message| value.diagnostic(message))
}

fn parse_loss(value: &Cell<'_>) -> Result<Probability, Diagnostic> {
    let number = value.text.parse().map_err(|_| format!("invalid loss {}; write a number from 0 to 1", quoted(value.text)));
    number.and_then(to_probability).map_err(|message| value.diagnostic(message))
}
