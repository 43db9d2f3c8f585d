//! A question about any moment: its value in one state, and all its values in a run.

use super::{NONE, SEPARATOR, Subject, describe_number, describe_values};
use quorate_engine::Time;
use quorate_engine::event_queries::Query;
use quorate_engine::setup::StopCondition;
use quorate_engine::state::log::{Snapshot, StateDetail, StateLog, TRACED_NODES_MAX};
use quorate_engine::trace::TraceSelection;
use quorate_run::estimate::Measure;
use quorate_run::run::{RunFailure, trace_adjusted_seed};
use quorate_run::value::RunRow;
use quorate_scenario::events::StateReading;
use quorate_scenario::expect::Formula;
use quorate_scenario::metrics::Horizon;
use quorate_scenario::plan::Plan;

pub(crate) const OUTCOMES_MAX: usize = 100;

#[derive(Clone)]
pub struct MomentQuestion {
    subjects: Vec<Subject>,
    /// Moments count from the first at which this condition holds.
    after: Option<Formula>,
    /// The leaves of all formulas, by name.
    inputs: Vec<(String, Input)>,
}

#[derive(Clone)]
enum Input {
    State(StateReading),
    /// One of the scenario's `[measures]`.
    Named(Box<Formula>),
}

/// A value holds from an event at `from` until one at `until`, or longer if the run was not read further.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Occurrence {
    pub from: Time,
    pub until: Time,
}

impl Occurrence {
    pub fn is_lasting(self) -> bool {
        self.from < self.until
    }

    pub fn describe(self) -> String {
        format!("{} {}", if self.is_lasting() { "from" } else { "between two events at" }, self.from)
    }
}

/// The distinct values of one run.
#[derive(Default)]
pub struct RunValues {
    /// Each with its first lasting occurrence, or else its first.
    pub values: Vec<(String, Occurrence)>,
    /// Set if the run has too many values or too much state to read beyond this time.
    pub stopped_at: Option<Time>,
}

impl RunValues {
    fn add(&mut self, value: String, occurrence: Occurrence) {
        match self.values.iter().position(|(known, _)| *known == value) {
            Some(index) if occurrence.is_lasting() && !self.values[index].1.is_lasting() => self.values[index].1 = occurrence,
            Some(_) => {}
            None if self.values.len() == OUTCOMES_MAX => self.stopped_at = Some(occurrence.from),
            None => self.values.push((value, occurrence)),
        }
    }
}

fn check_size(plan: &Plan) -> Result<(), String> {
    if plan.nodes as usize > TRACED_NODES_MAX {
        return Err(format!("{} nodes are too many to read after every event; use at most {TRACED_NODES_MAX}", plan.nodes));
    }
    Ok(())
}

impl MomentQuestion {
    /// # Errors
    /// Fails unless the states of the nodes at one moment answer the question.
    pub fn new(question: &super::OutcomeQuestion, plan: &Plan) -> Result<MomentQuestion, String> {
        if plan.protocol.state.is_empty() {
            return Err(format!("{} declares no state; docs/state.md lists the protocols that do", plan.protocol.name));
        }
        check_size(plan)?;
        let mut moments = MomentQuestion { subjects: question.0.clone(), after: None, inputs: Vec::new() };
        for subject in &question.0 {
            let measure =
                subject.measure().ok_or("leader is the first leader of a whole run; ask for a variable, such as role")?;
            moments.add_inputs(&measure.formula, plan)?;
        }
        Ok(moments)
    }

    /// # Errors
    /// Fails unless `condition` is a condition on the states at one moment.
    pub fn after(mut self, condition: &str, plan: &Plan) -> Result<MomentQuestion, String> {
        let formula = Measure::of_one_run(condition, plan).map_err(|error| error.message)?.formula;
        if !formula.is_condition {
            return Err(format!("{condition} is not a condition; compare it, as in {condition} > 0"));
        }
        self.add_inputs(&formula, plan)?;
        self.after = Some(formula);
        Ok(self)
    }

    fn add_inputs(&mut self, formula: &Formula, plan: &Plan) -> Result<(), String> {
        for metric in formula.inputs() {
            let name = metric.name.to_string();
            if let Some(named) = plan.measures.iter().find(|named| named.name == name) {
                self.add_inputs(&named.formula, plan)?;
                self.inputs.push((name, Input::Named(Box::new(named.formula.clone()))));
                continue;
            }
            let call = plan.event_measure(&metric).transpose().map_err(|error| error.message)?;
            let Some((reading, query)) = call.and_then(|call| Some((call.state?, call.query))) else {
                return Err(format!("{name} belongs to a whole run; a moment has only declared variables, as state(NAME)"));
            };
            if query != Query::States(Time::NEVER) {
                return Err(format!("{name} reads one fixed moment; remove its argument at"));
            }
            if reading.nodes.as_ref().is_some_and(|filter| filter.includes_leader) {
                return Err("a moment may have several leaders; write role = leader instead of node = leader".to_string());
            }
            self.inputs.push((name, Input::State(reading)));
        }
        Ok(())
    }

    pub(crate) fn reads(&self, variable: &str) -> bool {
        self.inputs.iter().any(|(_, input)| matches!(input, Input::State(reading) if reading.reads(variable)))
    }

    /// Whether the question reads only the variables of `[initial]`.
    pub fn survives_restart(&self, plan: &Plan) -> bool {
        plan.protocol.state.iter().all(|variable| variable.is_initial || !self.reads(variable.name))
    }

    pub(crate) fn begins_at(&self, snapshot: &Snapshot) -> bool {
        self.after.as_ref().is_none_or(|condition| self.number(condition, snapshot).is_some_and(|truth| truth != 0.0))
    }

    fn number(&self, formula: &Formula, snapshot: &Snapshot) -> Option<f64> {
        formula.number_from(&|name| match &self.inputs.iter().find(|(known, _)| known == name)?.1 {
            Input::State(reading) => reading.value(snapshot).ok(),
            Input::Named(formula) => self.number(formula, snapshot),
        })
    }

    pub(crate) fn value(&self, snapshot: &Snapshot) -> String {
        let values = self.subjects.iter().map(|subject| match subject {
            Subject::State { reading, .. } => describe_values(reading, snapshot, subject.fixation().is_some()),
            Subject::Measure(measure) => Some(describe_number(measure, self.number(&measure.formula, snapshot)?)),
            Subject::FirstLeader => unreachable!("the question was refused"),
        });
        Vec::from_iter(values.map(|value| value.unwrap_or_else(|| NONE.to_string()))).join(SEPARATOR)
    }

    /// The values of one run before `until`, and the result of the whole run.
    ///
    /// # Errors
    /// Like [`quorate_run::run::run_seed`], and if the run has more nodes than a trace follows.
    pub fn run(&self, plan: &Plan, seed: u64, until: Time) -> Result<(RunValues, RunRow), RunFailure> {
        let plan = plan.for_seed(seed);
        check_size(&plan).map_err(|message| RunFailure::new("nodes", message))?;
        let selection = TraceSelection { until, ..TraceSelection::default() };
        let (run, trace) = trace_adjusted_seed(&plan, seed, selection, Horizon::Duration, |settings| {
            settings.traced_states = Some(StateDetail::Moments)
        })?;
        let log = trace.state_log().expect("the states were requested");
        // A run may end with its last event. The state after that event lasts.
        let end = if plan.until == StopCondition::Duration { Time(plan.duration) } else { trace.ended + 1 };
        Ok((self.values_in(log, plan.nodes as usize, until.min(end)), run.row()))
    }

    fn values_in(&self, log: &StateLog, node_count: usize, end: Time) -> RunValues {
        let (mut found, mut snapshot) = (RunValues::default(), Snapshot::default());
        let mut has_begun = false;
        for (index, (at, node, state)) in log.moments.iter().enumerate() {
            match snapshot.states.get_mut(node.index()) {
                Some((_, known)) => known.clone_from(state),
                None => snapshot.states.push((*node, state.clone())),
            }
            has_begun = has_begun || (snapshot.states.len() == node_count && self.begins_at(&snapshot));
            if has_begun {
                let until = log.moments.get(index + 1).map_or(log.stopped_at.unwrap_or(end), |(next, ..)| *next);
                found.add(self.value(&snapshot), Occurrence { from: *at, until });
            }
            if found.stopped_at.is_some() {
                return found;
            }
        }
        RunValues { stopped_at: log.stopped_at, ..found }
    }
}
