//! A request of the page. Its fields correspond to the flags of `quorate run` and `quorate trace`, and hold text as the user
//! typed it or as a link gave it.

use crate::scenario::Problems;
use quorate_engine::{NodeSet, Time};
use quorate_scenario::text::{Override, Source};
use quorate_scenario::units::{parse_duration, parse_node_set};
use serde_json::Value;

/// The page keeps every run in memory and draws a square for each.
const SEEDS_MAX: u64 = 10_000;

pub struct Request(Value);

impl Request {
    pub fn parse(bytes: &[u8]) -> Option<Request> {
        serde_json::from_slice(bytes).ok().filter(|request: &Value| request["text"].is_string()).map(Request)
    }

    pub fn source(&self) -> Source<'_> {
        let name = self.scenario().unwrap_or("scenario");
        Source { name: format!("{name}{}", if name.contains('.') { "" } else { ".toml" }), bytes: self.text().as_bytes() }
    }

    /// What the page wants instead of the result: `svg`, `file`, `states`, or the number of an operation for its bill.
    pub(crate) fn part(&self) -> Option<&str> {
        self.field("part")
    }

    /// From when the trace spends its budget for states.
    pub(crate) fn states_from(&self) -> Result<Option<Time>, Problems> {
        self.parse_field("statesFrom", |text| parse_duration(text).map(Time))
    }

    pub(crate) fn is_steered(&self) -> bool {
        !self.0["steer"][0].is_null()
    }

    pub(crate) fn interventions(&self) -> Result<Vec<Value>, Problems> {
        let parse = |text: &str| {
            serde_json::from_slice(text.as_bytes()).map_err(|error| Problems::unlocated(format!("steer={text}: {error}")))
        };
        self.0["steer"].as_array().into_iter().flatten().filter_map(Value::as_str).map(parse).collect()
    }

    /// An empty field counts as absent.
    fn field(&self, name: &str) -> Option<&str> {
        self.0[name].as_str().filter(|text| !text.is_empty())
    }

    fn parse_field<T>(&self, name: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Option<T>, Problems> {
        self.field(name).map(parse).transpose().map_err(|message| Problems::unlocated(format!("{name}: {message}")))
    }

    /// The file or built-in scenario that the text is or derives from, such as `raft/leader-crash`.
    pub fn scenario(&self) -> Option<&str> {
        self.field("scenario")
    }

    /// The only protocol whose code the module has. `None` for a whole module.
    pub(crate) fn loaded_protocol(&self) -> Option<&str> {
        self.0["loaded"].as_str()
    }

    pub(crate) fn text(&self) -> &str {
        self.field("text").unwrap_or_default()
    }

    /// The same request for another text.
    pub(crate) fn with_text(&self, text: &str) -> Request {
        let mut fields = self.0.clone();
        fields["text"] = text.into();
        Request(fields)
    }

    /// The scenario's name, if the command knows the same text by this name.
    pub fn unedited_name(&self) -> Option<&str> {
        self.scenario().filter(|_| self.0["edited"] != true)
    }

    /// The content of a built-in data file, by its path below `scenarios/`.
    pub fn file(&self, path: &str) -> Option<&str> {
        self.0["files"][path].as_str()
    }

    pub(crate) fn overrides(&self) -> Result<Vec<Override>, Problems> {
        let parse = |set: &str| {
            Override::parse(set)
                .ok_or_else(|| Problems::unlocated(format!("set={set}: write KEY=VALUE, as in network.loss=0.05")))
        };
        self.0["set"].as_array().into_iter().flatten().filter_map(Value::as_str).map(parse).collect()
    }

    pub(crate) fn seed(&self) -> Result<Option<u64>, Problems> {
        self.parse_field("seed", |text| text.parse().map_err(|_| format!("write a whole number from 0 to {}", u64::MAX)))
    }

    pub(crate) fn seed_count(&self) -> Result<Option<u64>, Problems> {
        self.parse_field("seeds", |text| {
            let count = text.parse().ok().filter(|count| (1..=SEEDS_MAX).contains(count));
            count.ok_or_else(|| format!("write a whole number from 1 to {SEEDS_MAX}; the command can run more"))
        })
    }

    /// The diagram's time range. `None` leaves the choice to the diagram.
    pub(crate) fn time_range(&self) -> Result<Option<(Time, Time)>, Problems> {
        let (from, until) = (self.parse_field("from", parse_duration)?, self.parse_field("until", parse_duration)?);
        let range = (from.map_or(Time::ZERO, Time), until.map_or(Time::NEVER, Time));
        if range.0 >= range.1 {
            return Err(Problems::unlocated("from must be before until".to_string()));
        }
        Ok(from.or(until).map(|_| range))
    }

    /// The nodes that the diagram shows, out of `node_count`.
    pub(crate) fn nodes(&self, node_count: u32) -> Result<Option<NodeSet>, Problems> {
        self.parse_field("nodes", |text| {
            let nodes = parse_node_set(text)?;
            match nodes.last() {
                Some(last) if last.0 >= node_count => Err(format!("there is no node {}; the last is {}", last.0, node_count - 1)),
                _ => Ok(nodes),
            }
        })
    }

    /// Whether the diagram shows only the events that led to the first violation.
    pub(crate) fn shows_past_only(&self) -> bool {
        self.field("past").is_some()
    }

    /// The flags of `quorate trace` that select the same part of the run. Valid only after the fields have been parsed.
    pub(crate) fn diagram_flags(&self) -> impl Iterator<Item = (&'static str, &str)> {
        ["from", "until", "nodes"].into_iter().filter_map(|name| Some((name, self.field(name)?)))
    }
}
