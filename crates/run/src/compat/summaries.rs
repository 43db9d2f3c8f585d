//! [`MultiRunReport`] and [`CheckSummary`] have only public fields, and no member with room for a private one.
//! Their released methods must print them from those fields alone. No verdict depends on this file.

use crate::run::{CheckSummary, MultiRunReport, OperationLatencies};
use quorate_check::Verdict;
use quorate_harness::compat::verdict_text::finding_behind;
use quorate_harness::judge::{Finding, Status};
use quorate_scenario::statistics::{Summary, Support};

impl MultiRunReport<'_> {
    /// Like [`MultiRunReport::operations`], for the operations that were requested in the measurement window.
    pub fn window_latencies(&self) -> Option<OperationLatencies> {
        if self.plan.window_margins().is_none() {
            return self.operations.clone();
        }
        let summaries = self.slices.get(self.plan.slices.len()..)?;
        let first = summaries.first()?.as_ref()?;
        let quantiles = OperationLatencies::QUANTILES.into_iter().zip(summaries.iter().flatten());
        let quantiles = quantiles.map(|(quantile, summary)| (quantile, summary.mean, summary.ci95)).collect();
        Some(OperationLatencies { answered: first.count, quantiles, longest: first.max })
    }

    /// Appends one summary for each quantile to `slices`, with the quantile as its mean.
    pub(crate) fn add_window_latencies(&mut self, window: &OperationLatencies) {
        self.slices.extend(window.quantiles.iter().map(|&(_, value, ci95)| {
            Some(Summary { count: window.answered, max: window.longest, ci95, ..Summary::of(&[value], Support::NonNegative)? })
        }));
    }
}

impl CheckSummary {
    /// The finding that `evidence` quotes if no run failed or is undecided.
    pub(crate) fn unjudged_finding(&self) -> Finding {
        finding_behind(self.name, &Verdict::NotJudged(self.evidence.clone()), &[]).into_owned()
    }

    /// The first violation, if the check counts as held although a run violated it, because the protocol did not promise it there.
    pub fn unpromised_violation(&self) -> Option<Finding> {
        Some(self.unjudged_finding()).filter(|finding| finding.status == Status::Unpromised)
    }
}
