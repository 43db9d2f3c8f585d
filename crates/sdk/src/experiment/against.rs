//! Compares the runs of one point with those of the base.

use super::base::{Base, DEFAULT_MARGIN};
use super::differences::{self, Change};
use super::shared_code::runs_same_code;
use crate::sweeps::comparisons::{NewViolation, PairedRuns};
use crate::terminal::CliError;
use quorate_lab::expect::VerdictStatus;
use quorate_lab::internal::{ComparisonVerdict, Looks, Lookup, RelativeBound, Terms, relative_bounds};
use quorate_lab::internal::{bounds_on_headlines, bounds_on_totals, coarse_probes, is_base_lifeless, unmeasured_convergence};
use quorate_lab::plan::Plan;
use quorate_lab::report::cases::Case;
use std::path::Path;

const GATE_KEY: &str = "ci.gate = \"headlines\"";

/// What the comparison of a point with the base has found.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) difference: String,
    pub(super) comparisons: Vec<ComparisonVerdict>,
    /// The test cases that are no comparisons of a measure.
    pub(super) cases: Vec<Case>,
    /// What was not compared, and why.
    pub(super) remarks: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// Whether no number of seeds could make the gate hold.
    pub(super) is_futile: bool,
}

pub(super) struct Comparison<'a> {
    pub(super) base: &'a Base,
    pub(super) file: &'a Path,
    pub(super) plan: &'a Plan,
    pub(super) paired: PairedRuns<'a>,
    /// `None` unless the scenario has the gate on headlines.
    pub(super) looks: Option<&'a Looks>,
    pub(super) does_not_repeat: bool,
}

impl Comparison<'_> {
    pub(super) fn judge(&self) -> Result<Findings, CliError> {
        let changes = differences::changes(&self.paired);
        let mut findings = Findings {
            difference: differences::describe_difference(changes.as_deref(), &self.paired, self.does_not_repeat),
            cases: vec![case_of_new_violations(&self.paired)],
            ..Findings::default()
        };
        let lookup: Lookup<'_> = &|metric| self.paired.presence(metric);
        match self.looks {
            Some(looks) => self.compare_headlines(looks, lookup, &mut findings)?,
            None => self.compare_totals(lookup, &mut findings)?,
        }
        self.doubt_base(&changes.unwrap_or_default(), lookup, &mut findings);
        Ok(findings)
    }

    fn margin(&self) -> f64 {
        self.base.margin.unwrap_or(DEFAULT_MARGIN)
    }

    /// The entries of `[expect]` that name the base.
    fn own_bounds(&self) -> Vec<RelativeBound> {
        relative_bounds(self.plan).iter().filter(|bound| bound.reference_case.is_none()).cloned().collect()
    }

    fn judge_plainly(&self, bound: &RelativeBound) -> Result<ComparisonVerdict, CliError> {
        self.paired.judge(bound, |runs| Terms::against_base(self.plan, runs.is_time()))
    }

    fn judge_as_gate(
        &self,
        looks: &Looks,
        bounds: Vec<RelativeBound>,
        lookup: Lookup<'_>,
    ) -> Result<Vec<ComparisonVerdict>, CliError> {
        let count = bounds.len();
        let judge = |bound| {
            let bound = looks.adjust(bound);
            self.paired.judge(&bound, |_| looks.terms(self.plan, &bound.measure, count, lookup))
        };
        bounds.into_iter().map(judge).collect()
    }

    /// A bound of the user's replaces only the comparison of its own measure.
    fn compare_headlines(&self, looks: &Looks, lookup: Lookup<'_>, findings: &mut Findings) -> Result<(), CliError> {
        let (mut defaults, remarks) = bounds_on_headlines(self.margin(), lookup);
        findings.remarks.extend(remarks);
        for own in self.own_bounds() {
            defaults.retain(|default| default.measure != own.measure.trim());
            findings.comparisons.push(self.judge_plainly(&looks.adjust(own))?);
        }
        findings.comparisons.extend(self.judge_as_gate(looks, defaults, lookup)?);
        findings.warnings.extend(coarse_probes(self.plan, lookup));
        Ok(())
    }

    fn compare_totals(&self, lookup: Lookup<'_>, findings: &mut Findings) -> Result<(), CliError> {
        let mut bounds = self.own_bounds();
        match bounds.first().filter(|_| self.base.margin.is_none()) {
            Some(own) => findings.warnings.push(format!(
                "the expectation {} replaces all default comparisons with the base; {GATE_KEY}, or --margin, keeps them beside it",
                own.name
            )),
            None => bounds.extend(bounds_on_totals(self.plan, self.margin(), lookup)),
        }
        findings.comparisons = bounds.iter().map(|bound| self.judge_plainly(bound)).collect::<Result<_, _>>()?;
        let (mut headlines, _) = bounds_on_headlines(self.margin(), lookup);
        headlines.retain(|headline| bounds.iter().all(|bound| bound.measure != headline.measure));
        let judged = self.judge_as_gate(&Looks::once(self.paired.pairs.len() as u64), headlines, lookup)?;
        let worse = judged.iter().filter(|comparison| comparison.verdict == VerdictStatus::Failed);
        let worse: Vec<String> = worse.map(ComparisonVerdict::describe_change).collect();
        if !worse.is_empty() {
            findings.warnings.push(format!("worse than the base, but compared only with {GATE_KEY}: {}", worse.join(", ")));
        }
        Ok(())
    }

    /// Leaves the check undecided if the base cannot show a change. Without the gate, a user may mean to compare two experiments.
    fn doubt_base(&self, changes: &[Change], lookup: Lookup<'_>, findings: &mut Findings) {
        let (is_gate, mut doubts) = (self.looks.is_some(), Vec::new());
        let is_found_result = self.base.is_looked_up && self.base.stored_seeds().is_some();
        let sections = differences::changed_experiment(changes, is_found_result);
        if !sections.is_empty() {
            let doubt = format!("the base differs in {}, so the two sides do not measure the same", sections.join(" and "));
            if is_gate || is_found_result {
                findings.comparisons.iter_mut().for_each(ComparisonVerdict::leave_open);
                doubts.push(doubt);
            } else {
                findings.warnings.push(doubt);
            }
        }
        if self.hides_change_of_code(changes) {
            doubts.push(
                "both sides run the same build of your code, so a change of it cannot show; store a result of the base's own build \
                 with run --seeds N --out DIR, and check against that"
                    .to_string(),
            );
        }
        if is_base_lifeless(lookup) {
            findings.comparisons.iter_mut().for_each(ComparisonVerdict::leave_open);
            doubts.push("nothing succeeded in the runs of the base; see whether it can run this scenario".to_string());
        }
        let unmeasured = unmeasured_convergence(self.plan, lookup).map(String::from);
        if is_gate { &mut doubts } else { &mut findings.warnings }.extend(unmeasured);
        if is_gate && findings.comparisons.is_empty() {
            doubts.push("its runs have no headline measure to compare; give the scenario a workload".to_string());
        }
        findings.is_futile = !doubts.is_empty();
        findings.cases.extend(doubts.into_iter().map(case_of_unfit_base));
    }

    /// Two scenarios of one folder that differ in their settings are meant to compare those.
    fn hides_change_of_code(&self, changes: &[Change]) -> bool {
        let folder_of = |file: &Path| Some(file.canonicalize().ok()?.parent()?.to_path_buf());
        let compares_settings = !changes.is_empty() && folder_of(&self.base.path) == folder_of(self.file);
        let base_plan = self.paired.plans()[0].as_ref().filter(|_| self.base.stored_seeds().is_none());
        !compares_settings && base_plan.is_some_and(|base_plan| runs_same_code(base_plan, self.plan))
    }
}

pub(super) fn case_of_unfit_base(reason: String) -> Case {
    let text = "the base can show a change".to_string();
    Case { text, expectation: None, standing: VerdictStatus::Undecided, observed: reason, seed: None }
}

/// Fails even if an expectation tolerates some violations.
fn case_of_new_violations(paired: &PairedRuns<'_>) -> Case {
    let (violations, count) = (paired.new_violations(), paired.pairs.len());
    let describe =
        |NewViolation { check, seeds }: &NewViolation| format!("{check} in {} of {count} runs, and in none before", seeds.len());
    let observed = violations.iter().map(describe).collect::<Vec<_>>().join("; ");
    Case {
        text: "no check newly fails".to_string(),
        expectation: None,
        standing: if violations.is_empty() { VerdictStatus::Held } else { VerdictStatus::Failed },
        observed: if violations.is_empty() { "none".to_string() } else { observed },
        seed: violations.first().map(|violation| violation.seeds[0]),
    }
}
