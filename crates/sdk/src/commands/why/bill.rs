//! The part of `quorate why` that explains a latency by its critical path.

use crate::files::write_file;
use crate::flags::WhyFlags;
use crate::loading::ScenarioInput;
use crate::resources::parallel::run_jobs;
use crate::running::emphasis::path_svg;
use crate::terminal::{CliError, Status, append_wrapped, print_as, print_to_stderr};
use quorate_lab_core::why::bill::{BillSubject, BilledRun};
use quorate_run::run::RunSummary;
use quorate_run::run::run_seed_row;
use quorate_scenario::expect::{Expectation, StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;

use quorate_trace::describe::describe_request;
use serde_json::{Value, json};

/// A bill as text and as JSON, or the reason why the run has none.
type PrintedBill = Result<(String, Value), String>;

/// Also writes the diagram that the flags ask for.
fn make_bill(
    scenario: ScenarioInput<'_>,
    flags: &WhyFlags,
    plan: &Plan,
    seed: u64,
    subject: &BillSubject,
) -> Result<PrintedBill, CliError> {
    let run_error = |failure| scenario.run_error(seed, &failure);
    let run = BilledRun::new(plan, seed, describe_request).map_err(run_error)?;
    let bill = run.bill(subject);
    if let Some(file) = &flags.plot {
        let bill = bill.as_ref().map_err(|reason| CliError::Input(format!("--plot: there is no path to draw: {reason}")))?;
        write_file(file, &path_svg(plan, seed, bill, "").map_err(run_error)?)?;
    }
    Ok(bill.map(|bill| {
        let (mut text, mut document, losses) = (bill.to_text(), bill.to_json(), bill.describe_losses());
        losses.iter().for_each(|losses| append_wrapped(&mut text, "  ", losses));
        document["losses"] = losses.into();
        run.limits().iter().for_each(|limit| append_wrapped(&mut text, "  Note: ", limit));
        document["limits"] = run.limits().into();
        (text, document)
    }))
}

pub(super) fn explain_operations(
    scenario: ScenarioInput<'_>,
    flags: &WhyFlags,
    plan: &Plan,
    seed: u64,
    subject: &BillSubject,
) -> Result<Status, CliError> {
    let bill = make_bill(scenario, flags, &plan.for_seed(seed), seed, subject)?;
    let (text, bill) = bill.map_err(|reason| CliError::Input(format!("--operation: {reason}")))?;
    print_as(flags.format, || text, || json!({ "seed": seed, "bill": bill }))
}

/// The text, and the field that the JSON document gains. `None` unless `property` is a bound on a time.
pub(super) fn explain_bound(
    scenario: ScenarioInput<'_>,
    flags: &WhyFlags,
    plan: &Plan,
    seed: u64,
    property: &str,
) -> Result<Option<(String, &'static str, Value)>, CliError> {
    let plan = &*plan.for_seed(seed);
    let expectation = plan.expectations.iter().find(|expectation| expectation.name == property);
    let Some((expectation, subject)) = expectation.zip(expectation.and_then(|bound| BillSubject::of_expectation(plan, bound)))
    else {
        return refuse_plot(flags).map(|()| None);
    };
    let mut text = String::new();
    append_wrapped(&mut text, "", &format!("{property} fails with seed {seed}: {}", expectation.text));
    text.push('\n');
    Ok(Some(match make_bill(scenario, flags, plan, seed, &subject)? {
        Ok((bill, document)) => (text + &bill, "bill", document),
        Err(reason) => {
            append_wrapped(&mut text, "", &format!("There is no critical path: {reason}."));
            (text, "no_bill", reason.into())
        }
    }))
}

/// Runs the seeds of `[ci]`, and returns the first bound on a time that they miss, with its worst seed.
pub(super) fn find_missed_bound(
    scenario: ScenarioInput<'_>,
    flags: &WhyFlags,
    plan: &Plan,
) -> Result<Option<(String, u64)>, CliError> {
    let is_wanted = |expectation: &&Expectation| {
        flags.property.as_ref().is_none_or(|name| *name == expectation.name)
            && BillSubject::of_expectation(plan, expectation).is_some()
    };
    let wanted: Vec<&String> = plan.expectations.iter().filter(is_wanted).map(|expectation| &expectation.name).collect();
    if flags.seed.is_some() || wanted.is_empty() {
        return Ok(None);
    }
    let runs = run_jobs(flags.threads, plan.ci.seeds.into(), "seeds", |index| {
        let seed = plan.seed.saturating_add(index);
        run_seed_row(plan, seed).map_err(|failure| scenario.run_error(seed, &failure))
    })?;
    let cases = RunSummary::of(plan, &runs, StoppingRule::FixedSample).cases();
    let mut failures = cases.into_iter().filter(|case| case.standing == VerdictStatus::Failed);
    let missed = failures.find_map(|case| case.expectation.filter(|name| wanted.contains(&name)).zip(case.seed));
    Ok(missed.inspect(|(_, seed)| print_to_stderr(&format!("note: chose seed {seed} from the {} seeds of [ci]\n", runs.len()))))
}

/// For a command that has no critical path to draw.
pub(super) fn refuse_plot(flags: &WhyFlags) -> Result<(), CliError> {
    let mistake = "--plot needs --when, --operation, or a missed bound on a latency or on convergence";
    if flags.plot.is_some() { Err(CliError::Input(mistake.to_string())) } else { Ok(()) }
}
