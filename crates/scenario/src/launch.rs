//! Calls a plan's protocol, and traces its errors to the keys of the scenario.

use crate::plan::Plan;
use quorate_engine::latency::RandomDuration;
use quorate_engine::outcome::RunError;
use quorate_engine::panics::message_of;
use quorate_engine::setup::Setup;
use quorate_engine::workload::{LoadModel, Population};
use quorate_harness::job::{ClientOperation, JobError};
use quorate_harness::options::Values;
use quorate_harness::settings;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The reason why a run could not be completed. Unless the protocol panicked, the scenario is at fault and the message says what
/// to change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunFailure {
    /// The scenario key or the flag at fault, such as `protocol.gossip.fanout` or `--seed`. Empty if there is none.
    pub path: String,
    /// What is wrong.
    pub message: String,
    /// Whether the protocol panicked, or the machine could not run a program.
    pub is_panic: bool,
}

impl RunFailure {
    pub fn new(path: impl Into<String>, message: impl Into<String>) -> RunFailure {
        RunFailure { path: path.into(), message: message.into(), is_panic: false }
    }
}

impl fmt::Display for RunFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for RunFailure {}

const STARTED_COMBINATIONS_MAX: u64 = 64;
const STARTED_NODES_MAX: u32 = 1_000;

/// Lets the protocol validate the plan's options and operations. A run of 1 ns also shows whether the nodes start. Among more than
/// 64 combinations of options, only a sample gets such a run, and with more than 1,000 nodes none does.
///
/// # Errors
/// The first rejected option or operation.
pub fn check_with_protocol(plan: &Plan) -> Result<(), RunFailure> {
    let setup = validation_setup(plan, plan.seed);
    let count = plan.option_combinations();
    // A step without a common factor with any option's number of values varies all options.
    let is_coprime = |step: &u64| (2..=*step).all(|factor| !step.is_multiple_of(factor) || !count.is_multiple_of(factor));
    let step = (count.div_ceil(STARTED_COMBINATIONS_MAX)..count).find(is_coprime).unwrap_or(1);
    (0..count).try_for_each(|combination| {
        let options = plan.options_of_combination(combination);
        if combination.is_multiple_of(step) && plan.nodes <= STARTED_NODES_MAX {
            start_nodes(plan, &setup, &options)
        } else {
            validate_options(plan, &setup, &options)
        }
    })
}

/// The setup of a 1 ns run with all groups of clients.
pub(crate) fn validation_setup(plan: &Plan, seed: u64) -> Setup {
    let populations = plan.populations.iter().map(|entry| entry.population.clone()).collect();
    Setup { duration: 1, populations, ..plan.setup_without_faults(seed) }
}

/// `setup` comes from [`validation_setup`].
pub(crate) fn validate_options(plan: &Plan, setup: &Setup, options: &Values) -> Result<(), RunFailure> {
    // Only a run finds clients that stop the time.
    match plan.protocol.validate.filter(|_| !setup.populations.iter().any(never_thinks)) {
        Some(validate) => keep_located(run_protocol(plan, || validate(&plan.job(setup, options)))),
        None => start_nodes(plan, setup, options),
    }
}

fn start_nodes(plan: &Plan, setup: &Setup, options: &Values) -> Result<(), RunFailure> {
    keep_located(run_protocol(plan, || (plan.protocol.run)(&plan.job(setup, options)).map(drop)))
}

fn keep_located(result: Result<(), RunFailure>) -> Result<(), RunFailure> {
    match result {
        // Ignore failures that point to no scenario key: they may be artefacts of the truncated run.
        Err(failure) if failure.is_panic || !failure.path.is_empty() => Err(failure),
        _ => Ok(()),
    }
}

/// Calls into the protocol. A panic that the run has not turned into a violation becomes an error, so that it can name the seed.
pub fn run_protocol<T>(plan: &Plan, run: impl FnOnce() -> Result<T, JobError>) -> Result<T, RunFailure> {
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(result) => result.map_err(|error| locate_failure(plan, error)),
        Err(panic) => {
            let message = format!("the protocol {} panicked: {}", plan.protocol.name, message_of(&*panic));
            Err(RunFailure { is_panic: true, ..RunFailure::new("", message) })
        }
    }
}

/// Finds the scenario key that caused an error.
fn locate_failure(plan: &Plan, error: JobError) -> RunFailure {
    match error {
        JobError::Options(error)
            if ["variant", "initial", settings::FIRST_LEADER, settings::VALUE_SIZE, "workload.updates"]
                .contains(&error.field) =>
        {
            RunFailure::new(error.field, error.message)
        }
        JobError::Machine(message) => RunFailure { is_panic: true, ..RunFailure::new("", message) },
        JobError::Options(error) if error.field == "roles" && plan.options.get("roles").is_none() => {
            RunFailure::new(if plan.settings.roles.is_empty() { "nodes" } else { "roles" }, error.message)
        }
        JobError::Options(error) => RunFailure::new(format!("protocol.{}.{}", plan.protocol.name, error.field), error.message),
        JobError::Workload(index, message) => {
            let operation = &plan.workload[index];
            // Each membership change is a separate entry in the file, so the error can point to the exact entry.
            let membership_changes = plan.asks.iter().filter(|entry| matches!(entry.ask, ClientOperation::Administer(_)));
            let index = membership_changes
                .clone()
                .position(|entry| entry.ask == operation.ask && entry.from.contains(operation.to) && entry.at <= operation.at);
            let path = match index {
                Some(_) if membership_changes.count() == 1 => "workload.changes".to_string(),
                Some(index) => format!("workload.changes[{index}]"),
                None => "workload".to_string(),
            };
            RunFailure::new(path, format!("operation for {} at {}: {message}", operation.to, operation.at))
        }
        JobError::Population(index, message) => {
            let trace = plan.populations.get(index).and_then(|entry| plan.request_trace(&entry.population));
            let message = match trace.filter(|trace| !trace.operations.is_empty()) {
                Some(_) => format!(
                    "operation in the trace: {message}; to change or omit its rows, add a list such as updates = [\"delete\"] or skip = [\"delete\"]"
                ),
                None => format!("operation sent by these clients: {message}"),
            };
            RunFailure::new(format!("workload.clients[{index}]"), message)
        }
        JobError::Unexplorable(reason) => RunFailure::new("protocol", format!("exhaustive search is not available: {reason}")),
        JobError::Run(error) => blame_closed_loop(plan, &error).unwrap_or_else(|| RunFailure::new("", error.to_string())),
    }
}

fn is_zero(delay: &RandomDuration) -> bool {
    delay.distribution().mean() == 0.0
}

fn never_thinks(population: &Population) -> bool {
    matches!(&population.load_model, LoadModel::Closed { think_time } if is_zero(think_time))
}

/// Clients that neither think nor travel stop the time if a replica answers them at once.
fn blame_closed_loop(plan: &Plan, error: &RunError) -> Option<RunFailure> {
    let RunError::Livelock { at, .. } = error else { return None };
    let index = plan
        .populations
        .iter()
        .map(|entry| &entry.population)
        .position(|population| never_thinks(population) && (population.from..population.until).contains(at))?;
    let message = format!(
        "time does not advance beyond {at}, because these clients get each answer at once and ask again at once; \
         write think = \"1ms\", or set network.client-latency"
    );
    plan.network
        .client_latency
        .as_ref()
        .is_none_or(is_zero)
        .then(|| RunFailure::new(format!("workload.clients[{index}].think"), message))
}
