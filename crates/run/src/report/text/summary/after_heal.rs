//! Says where `convergence.after_heal` differs from the time to catch up.

use crate::run::RunReport;
use quorate_engine::fault::Fault;
use quorate_scenario::numbers::format_nanos;

impl RunReport<'_> {
    /// `None` unless an expectation bounds `convergence.after_heal`, and this run makes that differ from the time to catch up.
    pub(super) fn describe_limits_of_after_heal(&self) -> Option<String> {
        const METRIC: &str = "convergence.after_heal";
        self.plan
            .measured_expectations()
            .into_iter()
            .flat_map(|expectation| expectation.claim.inputs())
            .find(|input| &*input.name == METRIC)?;
        let (last_heal, last_update) = (self.whole().convergence.last_heal?, self.whole().convergence.last_update?);
        let has_earlier_repair = self.outcome.strikes.iter().any(|record| {
            matches!(
                record.planned.fault,
                Fault::Heal(_) | Fault::Mend(_) | Fault::Restart(_) | Fault::Resume(_) | Fault::Join(_)
            ) && record.touched > 0
                && record.first.is_some_and(|first| first < last_heal)
        });
        let mut text = format!("{METRIC} counts only from the last repair, at {}", format_nanos(last_heal.0));
        if last_update > last_heal {
            text += &format!(", and updates went on until {}", format_nanos(last_update.0));
        } else if !has_earlier_repair {
            return None;
        }
        if !self.plan.protocol.is_opaque {
            text += "; catchup.time measures each repair, and ignores later updates";
        }
        Some(text)
    }
}
