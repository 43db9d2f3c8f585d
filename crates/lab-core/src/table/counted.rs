//! Tells a diagram which part of a run a cell has measured.

use crate::why::bill::BillSubject;
use quorate_engine::{OpId, Time};
use quorate_run::run::{RunFailure, simulate};
use quorate_scenario::expect::{MessageFilter, MetricRef, MetricSource};
use quorate_scenario::metrics::Unit;
use quorate_scenario::metrics::analysis::operations::answered_operations;
use quorate_scenario::numbers::{count_with_noun, format_count, format_value};
use quorate_scenario::plan::Plan;

pub enum MeasuredPart {
    Messages(CountedMessages),
    Path(BillSubject),
}

/// The messages that a cell counts in one run.
pub struct CountedMessages {
    /// They were sent in this period, which includes its end.
    pub period: (Time, Time),
    /// The name, the number and the bytes of each kind. Further messages of the period are idle traffic.
    pub kinds: Vec<(&'static str, u64, u64)>,
    /// The operation whose cost they are.
    pub operation: Option<OpId>,
    pub(super) shows_bytes: bool,
    /// The number of operations by which the cell divides.
    pub(super) divisor: Option<u64>,
}

impl CountedMessages {
    /// `None` unless the metric counts messages or their bytes from the start of the run.
    pub(super) fn of_metric(plan: &Plan, seed: u64, metric: &MetricRef) -> Result<Option<CountedMessages>, RunFailure> {
        let all = |per_op| MessageFilter { kind: None, role: None, bytes: metric.unit == Unit::Bytes, per_op };
        let filter = match &metric.of {
            MetricSource::Messages(filter) => filter.clone(),
            MetricSource::Metric("messages.total" | "bytes.total") => all(false),
            MetricSource::Metric("messages.per_op" | "bytes.per_op") => all(true),
            _ => return Ok(None),
        };
        let outcome = simulate(plan, seed)?;
        let (mut kinds, by_number) = (Vec::new(), MessageFilter { bytes: false, ..filter });
        for (index, (kind, all)) in outcome.ledger.by_kind().enumerate() {
            match by_number.amount(&kind, all.sent, all.bytes, outcome.retries.of_kind(index)) {
                0 => {}
                count if count == all.sent => kinds.push((kind.name, all.sent, all.bytes)),
                // A trace does not tell which messages of a kind are retries.
                _ => return Ok(None),
            }
        }
        Ok(Some(CountedMessages {
            period: (Time::ZERO, outcome.ended),
            kinds,
            operation: None,
            shows_bytes: filter.bytes,
            divisor: filter.per_op.then(|| answered_operations(&outcome).count() as u64),
        }))
    }

    /// Such as `8 messages = 4 append + 4 ack`.
    pub fn sum(&self) -> String {
        let format_bytes = |bytes: u64| format_value(bytes as f64, Unit::Bytes);
        let mut text = match self.shows_bytes {
            true => format_bytes(self.kinds.iter().map(|(_, _, bytes)| bytes).sum()),
            false => count_with_noun(self.kinds.iter().map(|(_, count, _)| count).sum(), "message"),
        };
        let terms = self.kinds.iter().filter(|(_, count, bytes)| *count > 0 || self.shows_bytes && *bytes > 0);
        for (index, (name, count, bytes)) in terms.enumerate() {
            let size = if self.shows_bytes { format_bytes(*bytes) } else { format_count(*count) };
            text += &format!(" {} {size} {name}", if index == 0 { '=' } else { '+' });
        }
        text.extend(self.divisor.map(|count| format!(", for {}", count_with_noun(count, "operation"))));
        text
    }
}
