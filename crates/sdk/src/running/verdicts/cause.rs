//! Explains a missed bound, so that the log of a CI job has the cause beside the seed.

use super::{CheckedCase, CheckedFile};
use quorate_lab_core::why::bill::{BillSubject, BilledRun};
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_trace::describe::describe_request;

/// Only the first missed bound on a time gets a cause, because that takes further runs.
pub(super) fn add_to(checked: &mut CheckedFile, plan: &Plan) {
    let mut failed = checked.cases.iter_mut().filter(|checked| checked.case.standing == VerdictStatus::Failed);
    let first = failed.find_map(|CheckedCase { case, failure, .. }| {
        let bound = plan.expectations.iter().find(|expectation| Some(&expectation.name) == case.expectation.as_ref())?;
        BillSubject::of_expectation(plan, bound)?;
        failure.as_mut().zip(case.expectation.as_ref())
    });
    if let Some((failure, name)) = first.filter(|_| !plan.protocol.is_slow) {
        failure.cause = explain(&plan.for_seed(failure.seed), failure.seed, name).unwrap_or_default();
    }
}

fn explain(plan: &Plan, seed: u64, name: &str) -> Option<Vec<String>> {
    let verdicts = run_seed(plan, seed, Verify::IfExpected).ok()?.expectations;
    let (expectation, verdict) = plan.expectations.iter().zip(verdicts).find(|(expectation, _)| expectation.name == name)?;
    // Without a value there is no path, but a single run says why.
    if !verdict.value.is_some_and(f64::is_finite) {
        return Some(vec![format!("Seed {seed}: {}", verdict.observed)]);
    }
    let (subject, run) = (BillSubject::of_expectation(plan, expectation)?, BilledRun::new(plan, seed, describe_request).ok()?);
    let bill = run.bill(&subject).ok()?;
    let lead = if subject.is_substitute() { "The slowest operation, which need not be the cause: " } else { "" };
    Some([format!("{lead}{}", bill.describe_path()), bill.sum_of_path()].into_iter().chain(bill.describe_losses()).collect())
}
