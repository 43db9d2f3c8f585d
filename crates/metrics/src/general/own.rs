//! Makes a value of a number that a protocol has reported.

use super::convergence::{NO_UPDATE, lacks_update};
use crate::meaning::{Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::statistic::Statistic;
use crate::unit::Unit;
use crate::value::{Range, Value};
use quorate_engine::notes::{Note, NoteKind};
use quorate_engine::time::seconds;
use quorate_harness::metric_info::Nature;

pub(crate) fn measure(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    metric.measure_part(run, metric.name)
}

impl Metric {
    /// The value that the protocol has reported under this name, which may have a part, as `service.wait(db)` has.
    pub fn measure_part(&self, run: &MeasuredRun<'_>, name: &str) -> Measurement {
        let reported = run.facts.reported.iter().find(|(known, number)| *known == name && !number.is_nan());
        let mut value = reported.map(|(_, number)| Value::point(*number));
        let is_time = Unit::of_metric(self) == Unit::Seconds;
        for (_, note) in run.outcome.notes.iter().filter(|(known, _)| is_time && *known == name) {
            value = count_open_waits(run, &self.meaning, value, note);
        }
        if self.nature == Nature::Latency
            && let Some(times) = run.operation_times(&self.meaning)
        {
            value = value.map(|value| times.doubt(value, self.meaning.statistic));
        }
        let is_untested = self.meaning.kind == Kind::Convergence && lacks_update(run);
        Measurement { value, ..Measurement::default() }.untested_if(is_untested, NO_UPDATE)
    }
}

/// `value` covers the finished waits, and the note may count others.
fn count_open_waits(run: &MeasuredRun<'_>, meaning: &Meaning, value: Option<Value>, note: &Note) -> Option<Value> {
    let (value, oldest) = (value?, note.time.map_or(0.0, seconds));
    let statistic = match meaning.statistic {
        Statistic::Quantile(quantile) if quantile.rank(note.total) == note.total => Statistic::Max,
        statistic => statistic,
    };
    let low = match statistic {
        _ if note.kind != NoteKind::UnfinishedWaits => return Some(value),
        Statistic::Quantile(quantile) if quantile.rank(note.total) + note.count <= note.total => return Some(value),
        Statistic::Min => return Some(value),
        Statistic::Max => value.range.low.max(oldest),
        // The mean is at least the share of the oldest wait in it.
        Statistic::Mean => value.range.low.max(oldest / note.total as f64),
        Statistic::Quantile(_) | Statistic::StandardDeviation => value.range.low,
    };
    let range = if statistic == Statistic::Max { run.facts.open_wait(low) } else { Range::at_least(low) };
    Some(value.within(range))
}
