//! Writes a bill as text, as JSON, and as the segments that a diagram marks.

use super::path::{Followed, Item};
use super::subject::{ConvergenceStart, Part, Source};
use super::words::{kind_name, kind_words};
use super::{Bill, Total};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{SECOND, format_duration, seconds};
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::Awaited;
use quorate_engine::{NodeId, OpId, Time};
use quorate_run::report::text::layout::paragraph;
use quorate_scenario::escape::one_line;
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos, format_number, format_seconds, time_unit};
use quorate_scenario::statistics::LatencyScope;
use serde_json::{Value, json};
use std::cmp::Reverse;

/// The sum of a longer path has one term for all items of a kind, and begins with the largest.
const TERMS_MAX: usize = 8;
/// The text omits the middle of a longer path.
const ROWS_MAX: usize = 40;

/// An item as a line between two points of a space-time diagram.
pub struct PathSegment<'r> {
    pub start: (NodeId, Time),
    pub end: (NodeId, Time),
    /// The kind of a message in flight, and when it was sent.
    pub message: Option<(&'r str, Time)>,
    pub label: String,
}

impl Bill<'_> {
    pub fn to_text(&self) -> String {
        let mut text = paragraph("", &one_line(&self.introduction())) + "\n";
        if self.count > 1 {
            text += &format!("  {:>9}  {:>7}  {:>9}  item\n", "mean", "share", "count");
            text.extend(self.totals.iter().map(|total| self.total_row(total)));
            text += &format!("\n{}\n", paragraph("", &one_line(&format!("The slowest: {}", self.describe_path()))));
            return text + &paragraph("  ", &one_line(&self.sum_of_path()));
        }
        text += &paragraph("  ", &one_line(&self.sum_of_path()));
        if !self.path.is_empty() {
            text += &format!("\n  {:>9}  {:>9}  item\n", "after", "takes");
        }
        let omitted = ROWS_MAX / 2..self.path.len().saturating_sub(ROWS_MAX / 2);
        let row = |from: Time, until: Time, words: &str| {
            let (after, takes) = (format_nanos(from.since(self.longest.from)), format_nanos(until.since(from)));
            paragraph(&format!("  {after:>9}  {takes:>9}  "), &one_line(words))
        };
        for (index, item) in self.path.iter().enumerate() {
            if !omitted.contains(&index) {
                text += &row(item.from, item.until, &self.words.describe(item));
            } else if index == omitted.start {
                let words = format!("({}, which --format json lists)", count_with_noun(omitted.len() as u64, "item"));
                text += &row(item.from, self.path[omitted.end].from, &words);
            }
        }
        text + &self.sums_by_kind()
    }

    /// Empty if the line would only repeat the path.
    fn sums_by_kind(&self) -> String {
        let mut sums: ChunkMap<Delay, u64> = ChunkMap::new();
        self.path.iter().for_each(|item| *sums.entry(item.delay).or_default() += item.duration());
        let mut sums = Vec::from_iter(sums);
        if sums.len() == self.path.len() {
            return String::new();
        }
        sums.compact_sort_by_key(|(_, sum)| Reverse(*sum));
        let parts: Vec<String> =
            sums.iter().map(|(delay, sum)| format!("{} {}", kind_words(*delay), format_nanos(*sum))).collect();
        format!("\n{}", paragraph("  In all: ", &parts.join(", ")))
    }

    fn total_row(&self, total: &Total) -> String {
        let share = 100.0 * total.duration as f64 / self.duration() as f64;
        let prefix = format!("  {:>9}  {share:>5.1} %  {:>9}  ", self.format_mean(total.duration), format_count(total.count));
        let preposition = if total.example.delay == Delay::Flight { "to" } else { "at" };
        let place = total.node.map_or_else(String::new, |node| format!(" {preposition} {}", self.words.place(node)));
        paragraph(&prefix, &one_line(&(self.words.label(&total.example) + &place)))
    }

    fn duration(&self) -> u128 {
        self.totals.iter().map(|total| total.duration).sum()
    }

    fn format_mean(&self, duration: u128) -> String {
        format_seconds(duration as f64 / self.count as f64 / SECOND as f64)
    }

    fn introduction(&self) -> String {
        let (noun, scope, unfinished) = match &self.subject.source {
            Source::Operation(_) | Source::Convergence(_) => return self.describe_path(),
            Source::Operations(LatencyScope::Run) => ("answered operation", String::new(), "unanswered operation"),
            Source::Operations(LatencyScope::Window) => {
                ("answered operation", " of the window".to_string(), "unanswered operation")
            }
            Source::Headline(name) => ("wait", format!(" of {name}"), "unfinished wait"),
            Source::Events(name, _) => ("wait", format!(" of {name}"), "unfinished wait"),
        };
        let all = count_with_noun(self.finished_count, noun) + &scope;
        let chosen = match self.subject.part {
            _ if self.finished_count == 1 => format!("only {noun}{scope}"),
            Part::All => all,
            Part::Fastest => format!("fastest of {all}"),
            Part::SlowestHundredth if self.count > 1 => format!("slowest {} of {all}", format_count(self.count)),
            Part::Slowest | Part::SlowestHundredth => format!("slowest of {all}"),
            Part::At(quantile) => format!("{quantile} of {all}"),
        };
        let mut text = match self.count {
            1 => format!("The {chosen}: {}", self.describe_path()),
            _ => format!("The {chosen} took {} on average.", self.format_mean(self.duration())),
        };
        if self.unfinished_count > 0 {
            text += &format!(" This leaves out {}.", count_with_noun(self.unfinished_count, unfinished));
        }
        if let Some(metric) = &self.subject.replaced_metric {
            text += &format!(" The protocol measures {metric} itself, perhaps over other waits than these.");
        }
        text
    }

    /// A sentence on the wait whose path is shown.
    pub fn describe_path(&self) -> String {
        let (from, until) = self.period();
        let (start, length) = (format_duration(from.0 / 1_000 * 1_000), format_nanos(until.since(from)));
        let request = self.words.describe_request;
        let last = self.words.place(self.last_node());
        let operations = &self.words.run.trace.operations;
        let operation = self.operation().and_then(|id| operations.iter().find(|operation| operation.id == id));
        if let (Followed::Operation(_), Some(operation)) = (self.longest.followed, operation) {
            let result = match operation.status {
                OperationStatus::Ok => "was answered",
                OperationStatus::Refused => "was refused",
                OperationStatus::Unknown | OperationStatus::Unsent => "had no result",
            };
            let origin = if operation.invoked == from { "its invocation" } else { "the start of the wait" };
            return format!("Operation {} ({}) {result} {length} after {origin} at {start}.", operation.id.0, request(operation));
        }
        let origin = match self.subject.source {
            Source::Convergence(_) if from == Time::ZERO => "the start of the run",
            Source::Convergence(ConvergenceStart::Update) => "the last update",
            Source::Convergence(ConvergenceStart::Repair) => "the last repair",
            Source::Convergence(ConvergenceStart::Invocation) => "the last invocation",
            _ => "the start of the wait",
        };
        let event = match (self.longest.followed, operation) {
            _ if self.path.is_empty() => return format!("No time passed after {origin}."),
            (Followed::Update(_), Some(operation)) => {
                format!("The last replica, {last}, got the update of operation {} ({})", operation.id.0, request(operation))
            }
            (Followed::Update(_), None) => format!("The last replica, {last}, changed its state"),
            _ => format!("The event occurred at {last},"),
        };
        format!("{event} {length} after {origin} at {start}.")
    }

    /// Such as `2.2ms = 0.1 request + 2 disk + 0.1 response`.
    pub fn sum_of_path(&self) -> String {
        let (from, until) = self.period();
        let is_long = self.path.len() > TERMS_MAX;
        let mut terms: Vec<(String, u64, u64)> = Vec::new();
        for item in &self.path {
            let words = if is_long { self.words.label(item) } else { self.words.term(item) };
            match terms.iter_mut().find(|(other, ..)| is_long && *other == words) {
                Some((_, duration, count)) => (*duration, *count) = (*duration + item.duration(), *count + 1),
                None => terms.push((words, item.duration(), 1)),
            }
        }
        if is_long {
            terms.compact_sort_by_key(|(_, duration, _)| Reverse(*duration));
        }
        if terms.len() > TERMS_MAX {
            let rest = terms.split_off(TERMS_MAX - 2);
            let count: u64 = rest.iter().map(|(.., count)| count).sum();
            terms.push((format!("in {count} smaller items"), rest.iter().map(|(_, duration, _)| duration).sum(), 1));
        }
        let (units_per_second, _) = time_unit(seconds(until.since(from)));
        let mut text = format_nanos(until.since(from));
        for (index, (words, duration, count)) in terms.into_iter().enumerate() {
            let sign = if index == 0 { '=' } else { '+' };
            text += &format!(" {sign} {} {words}", format_number(seconds(duration) * units_per_second));
            text.extend((count > 1).then(|| format!(" (sum of {count})")));
        }
        if self.path.is_empty() { text + ": nothing on the path takes time" } else { text }
    }

    /// The start and the end of the path.
    pub fn period(&self) -> (Time, Time) {
        (self.longest.from, self.longest.until)
    }

    pub fn segments(&self) -> Vec<PathSegment<'_>> {
        let segment = |item: &Item| {
            let (start, message) = match item.awaited {
                Awaited::Message { from, .. } if item.delay == Delay::Flight => {
                    (from, self.words.name(item).zip(self.sent_at(item)))
                }
                _ => (item.node, None),
            };
            let label = format!("{} {}", self.words.label(item), format_nanos(item.duration()));
            PathSegment { start: (start, item.from), end: (item.node, item.until), message, label }
        };
        self.path.iter().map(segment).collect()
    }

    fn sent_at(&self, flight: &Item) -> Option<Time> {
        let graph = self.words.graph;
        let mut steps = std::iter::successors(Some(graph.step(flight.step)), |step| Some(graph.step(step.previous)));
        steps.find(|step| step.delay == Delay::None).map(|send| send.at)
    }

    fn last_node(&self) -> NodeId {
        self.words.graph.step(self.longest.end).node
    }

    /// The operation that the path follows, or whose update it follows.
    pub fn operation(&self) -> Option<OpId> {
        let mut updates = self.words.run.outcome.convergence.updates.iter();
        match self.longest.followed {
            Followed::Operation(operation) => Some(operation),
            Followed::Update(update) => updates.find(|other| Some(other.update) == update).map(|update| update.operation),
            Followed::Causes => None,
        }
    }

    pub fn to_json(&self) -> Value {
        let nanos = |sum: u128| u64::try_from(sum).map_or_else(|_| json!(sum as f64), Value::from);
        let total = |total: &Total| {
            json!({
                "kind": kind_name(total.example.delay),
                "name": self.words.name(&total.example),
                "node": total.node.map(|node| self.words.node(node)),
                "count": total.count,
                "duration_ns": nanos(total.duration),
            })
        };
        json!({
            "summary": self.introduction(),
            "count": self.count,
            "finished": self.finished_count,
            "unfinished": self.unfinished_count,
            "duration_ns": nanos(self.duration()),
            "totals": self.totals.iter().map(total).collect::<Value>(),
            "path": {
                "operation": self.operation().map(|operation| operation.0),
                "last_node": self.words.node(self.last_node()),
                "start_ns": self.longest.from.0,
                "duration_ns": self.longest.until.since(self.longest.from),
                "items": self.path.iter().map(|item| self.item_to_json(item)).collect::<Value>(),
            },
        })
    }

    fn item_to_json(&self, item: &Item) -> Value {
        let (from, to, loss) = match item.awaited {
            Awaited::Message { from, to, .. } => (Some(from), Some(to), None),
            Awaited::Answer { from, loss } => (Some(from), Some(item.node), loss),
            _ => (None, None, None),
        };
        json!({
            "kind": kind_name(item.delay),
            "name": self.words.name(item),
            "node": self.words.node(item.node),
            "region": self.words.region(item.node),
            "from": from.map(|node| self.words.node(node)),
            "to": to.map(|node| self.words.node(node)),
            "start_ns": item.from.0,
            "duration_ns": item.duration(),
            "other_operation": item.other_operation.map(|operation| operation.0),
            "lost_messages": self.words.lost_messages(item).len() + usize::from(loss.is_some()),
        })
    }
}
