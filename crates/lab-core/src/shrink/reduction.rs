//! The result of shrinking: the scenario file, the settings with which it holds, and the reasons to distrust it.

use super::cause::Cause;
use super::failure::{Symptom, run};
use super::simplify::{has_drawn_value, is_default};
use super::{Shrunk, concise, count_closed_clients};
use quorate_engine::time::format_duration;
use quorate_harness::hosted;
use quorate_run::schedule::{ScheduleScope, parse_json_scenario, write_out};
use quorate_scenario::draw::comparison;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use serde_json::Value;

/// A run with more faults, operations or nodes than these is too large to follow.
const SMALL_FAULTS_MAX: usize = 10;
const SMALL_OPERATIONS_MAX: usize = 20;
const SMALL_NODES_MAX: u32 = 25;

/// A shrunk run, with what is known about its cause.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Reduction {
    /// The small run.
    pub shrunk: Shrunk,
    /// The scenario as TOML. Its parameters still take effect wherever shrinking left their values unchanged.
    pub scenario: String,
    /// The number of faults in the run, including random ones and scripted messages.
    pub faults: usize,
    /// The number of operations in the run, including those that clients generate.
    pub operations: usize,
    /// Each entry has the values of `--set` flags with which the scenario holds, as the original run does.
    pub holds_with: Vec<Vec<String>>,
    /// The changes under which both runs hold, in words. They include those of `holds_with`, and the removal of single faults.
    pub controls: Vec<String>,
    /// The drawn values that shrinking could not replace by the default or by the scenario's value, in words.
    pub drawn: Vec<String>,
    /// Whether the controls are guesses, because neither the variant nor an override explains the failure.
    pub is_guessed: bool,
    /// Sentences that say why the result may not show the cause.
    pub notes: Vec<String>,
    /// Whether the failure disappears if the run lasts longer.
    pub is_cut_off: bool,
}

impl Reduction {
    pub(super) fn new(shrunk: Shrunk, cause: &Cause, program_folder: Option<&str>) -> Reduction {
        let plan = &shrunk.plan;
        let mut scenario = cause.scenario(plan);
        // Parameters matter only through the values that use them, so unused ones are removed.
        let meaning = |scenario: &Value| {
            let changed = cause.cures.iter().map(|cure| cure.control.apply(plan, scenario));
            let plans = [parse_json_scenario(plan, scenario).ok()].into_iter().chain(changed);
            plans.map(|plan| plan.map(|plan| Plan { parameters: Vec::new(), ..plan })).collect::<Vec<_>>()
        };
        let mut text = concise::to_toml(&mut scenario, meaning);
        if let Some(folder) = program_folder {
            let mut moved = scenario.clone();
            moved["protocol"][plan.protocol.name][hosted::FOLDER] = folder.into();
            text = concise::to_toml(&mut moved, meaning);
        }
        let holds = |changed: Plan| run(&changed, plan.seed).is_ok_and(|report| report.verdict == VerdictStatus::Held);
        let controls = cause.cures.iter().map(|cure| &cure.control);
        // An unconfirmed guess may cure this seed by luck, so it is not recommended.
        let holding = controls.clone().filter(|control| !cause.is_rare && control.apply(plan, &scenario).is_some_and(holds));
        let mut holds_with: Vec<Vec<String>> = holding.filter_map(|control| control.to_overrides(&scenario)).collect();
        let mut controls: Vec<String> = controls.map(|control| control.describe(plan, &scenario)).collect();
        controls.retain(|control| !control.is_empty());
        controls.dedup();
        holds_with.dedup();
        let explicit = write_out(plan, plan.seed, ScheduleScope::Plan).map(|plan| Shrunk { plan, ..shrunk.clone() });
        let explicit = explicit.as_ref().unwrap_or(&shrunk);
        let resolved = plan.to_json();
        let drawn = cause.drawn.iter().filter(|drawn| has_drawn_value(&resolved, drawn) && !is_default(plan, drawn));
        Reduction {
            scenario: text,
            faults: explicit.faults(),
            operations: explicit.operations(),
            holds_with,
            controls,
            drawn: drawn.map(comparison).collect(),
            is_guessed: cause.is_guessed,
            notes: notes(cause, plan),
            is_cut_off: cause.failure.depends_on_end && cause.failure.is_cut_off,
            shrunk,
        }
    }

    /// Whether the run is small enough to follow. A closed loop counts by its clients, however many operations they repeat.
    pub fn is_small(&self) -> bool {
        let plan = &self.shrunk.plan;
        let clients = count_closed_clients(plan);
        let workload = if clients > 0 { clients + self.shrunk.operations() } else { self.operations };
        self.faults <= SMALL_FAULTS_MAX && workload.min(self.operations) <= SMALL_OPERATIONS_MAX && plan.nodes <= SMALL_NODES_MAX
    }
}

fn notes(cause: &Cause, plan: &Plan) -> Vec<String> {
    let (failure, mut notes) = (&cause.failure, Vec::new());
    let property = &failure.property;
    if failure.depends_on_end && failure.is_cut_off {
        notes.push(format!(
            "{property} holds if the original run goes on for {} without new operations, so the small run keeps its duration. If \
             the end of the run only cut something off, raise duration or stop the clients earlier.",
            format_duration(failure.extra_time)
        ));
    }
    if run(plan, plan.seed).is_ok_and(|report| failure.symptom_in(&report) == Symptom::NoValue) {
        notes.push(format!("{property} fails because its metric has no value, in the original run and in the small one."));
    }
    let doubt = if cause.is_rare {
        Some(format!("{property} fails with too few other seeds to tell a setting that cures it from luck"))
    } else {
        (cause.is_guessed && cause.cures.is_empty())
            .then(|| format!("no setting was found with which {property} holds (those of the network are not tried)"))
    };
    notes.extend(doubt.map(|doubt| {
        format!("{doubt}, so the small run may fail for another reason. If you know a cure, name it with --holds-with KEY=VALUE.")
    }));
    if cause.cures.iter().any(|cure| !cure.is_judged) {
        notes.push(format!("under the control, {property} is not violated in the original run, but it is undecided there."));
    }
    notes
}
