//! Tells when a verdict of "held" rests on nothing. The verdict and the exit status stay, and reports say so in their first line.

use super::{MultiRunReport, RunReport};
use crate::expect::{Claim, Expectation, RunResults, VerdictStatus};
use crate::methods::*;
use crate::metrics::Trait;
use quorate_check::Verdict;

/// Why a scenario that held has shown little.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Caveat {
    /// The scenario expects nothing, and no check was judged.
    NothingJudged,
    /// Clients made operations, and none succeeded.
    NoAnswer,
    /// The scenario bounds the convergence, and there was no update.
    NoUpdate,
}

impl Caveat {
    /// The words that follow the verdict.
    pub fn label(self) -> &'static str {
        match self {
            Caveat::NothingJudged => "nothing judged",
            Caveat::NoAnswer => "no answer",
            Caveat::NoUpdate => "no update",
        }
    }

    /// The reason, as a clause.
    pub fn explanation(self) -> &'static str {
        match self {
            Caveat::NothingJudged => "no check had anything to judge, and nothing is expected",
            Caveat::NoAnswer => "no operation succeeded",
            Caveat::NoUpdate => "the replicas had no update to converge on",
        }
    }
}

#[easy_ext::ext(CaveatExt)]
pub impl Caveat {
    /// `metric` gives the largest value of any run.
    fn of<'e>(
        verdict: VerdictStatus,
        has_judged_check: bool,
        expectations: impl IntoIterator<Item = &'e Expectation>,
        metric: impl Fn(&str) -> Option<f64>,
    ) -> Option<Caveat> {
        let claims: Vec<&Claim> = expectations.into_iter().map(|expectation| &expectation.claim).collect();
        let has_any = |name| metric(name).is_some_and(|count| count > 0.0);
        let bounds_convergence =
            claims.iter().flat_map(|claim| claim.inputs()).any(|metric| Trait::Convergence.is_of(&metric.name));
        // A program has no coverage in any run, and no time without an update.
        let is_program = metric("per_op.all_messages").is_some();
        let caveats = [
            (Caveat::NothingJudged, !has_judged_check && claims.is_empty()),
            (Caveat::NoAnswer, !has_any("ops.ok") && (has_any("ops.unknown") || has_any("ops.refused"))),
            (
                Caveat::NoUpdate,
                bounds_convergence
                    && metric("convergence.time") == Some(0.0)
                    && metric("convergence.coverage").is_none()
                    && !is_program,
            ),
        ];
        caveats.into_iter().find_map(|(caveat, applies)| (applies && verdict == VerdictStatus::Held).then_some(caveat))
    }
}

impl RunReport<'_> {
    /// The number of checks that were judged, whatever their verdicts.
    pub fn judged_check_count(&self) -> usize {
        self.checks.iter().filter(|check| !matches!(check.verdict, Verdict::NotJudged(_))).count()
    }

    /// Why the verdict says little, if it is "held" and does.
    pub fn caveat(&self) -> Option<Caveat> {
        Caveat::of(self.verdict, self.judged_check_count() > 0, &self.plan.expectations, |name| self.metric(name))
    }
}

impl MultiRunReport<'_> {
    /// The number of checks that at least one run judged.
    pub fn judged_check_count(&self) -> usize {
        self.checks.iter().filter(|check| check.not_judged < self.seeds).count()
    }

    /// Why the verdict says little, if it is "held" and does in all runs.
    pub fn caveat(&self) -> Option<Caveat> {
        Caveat::of(self.verdict, self.judged_check_count() > 0, &self.plan.expectations, |name| Some(self.summary_of(name)?.max))
    }
}
