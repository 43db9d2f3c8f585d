//! The question of `--outcomes`: the first leader, a declared variable, or any measure of one run, or a list of these.

pub mod moments;
pub mod start;

use quorate_engine::Time;
use quorate_engine::event_queries::Query;
use quorate_engine::exploration::Fixation;
use quorate_engine::groups::group_in_order;
use quorate_engine::state::log::Snapshot;
use quorate_engine::state::{Datum, StateVariable};
use quorate_run::estimate::Measure;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, RunReport, Verify, run_seed_with_detail};
use quorate_run::value::RunRow;
use quorate_scenario::arithmetic::list::split_list;
use quorate_scenario::events::StateReading;
use quorate_scenario::expect::MetricRef;
use quorate_scenario::numbers::format_value;
use quorate_scenario::plan::Plan;

const NONE: &str = "none";
/// Stands between the values of a list of subjects.
const SEPARATOR: &str = " | ";

#[derive(Clone)]
pub struct OutcomeQuestion(Vec<Subject>);

#[derive(Clone)]
enum Subject {
    FirstLeader,
    State { measure: Measure, variable: StateVariable, reading: Box<StateReading>, at: Time },
    Measure(Measure),
}

impl OutcomeQuestion {
    /// # Errors
    /// Fails unless each run of the plan has its own value of `text`.
    pub fn parse(text: &str, plan: &Plan) -> Result<OutcomeQuestion, String> {
        split_list(text).map(|item| Subject::parse(item, plan)).collect::<Result<_, _>>().map(OutcomeQuestion)
    }

    /// The value of one run, whether the protocol retried an operation after a backoff, and the result.
    ///
    /// # Errors
    /// Like [`quorate_run::run::run_seed`].
    pub fn run(&self, plan: &Plan, seed: u64) -> Result<(String, bool, RunRow), RunFailure> {
        let mut plan = plan.for_seed(seed).into_owned();
        self.add_to(&mut plan);
        let run = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All)?;
        Ok((self.value(&run), has_retried(&run), run.row()))
    }

    /// Says why a run has no value, if `values` has nothing else: the question is then probably mistaken.
    pub fn explain_lack(&self, values: &[&String], plan: &Plan, seed: u64) -> Option<String> {
        match (&self.0[..], values) {
            ([subject], [only]) if *only == NONE => subject.explain_lack(plan, seed),
            (_, [_]) => self.describe_absent_entry(plan, seed),
            _ => None,
        }
    }

    /// A mistyped path makes every comparison false, which would read as "this never happens".
    fn describe_absent_entry(&self, plan: &Plan, seed: u64) -> Option<String> {
        let inputs = self.0.iter().filter_map(Subject::measure).flat_map(|measure| &measure.inputs).flat_map(MetricRef::inputs);
        let calls = inputs.filter_map(|input| plan.event_measure(&input)?.ok());
        let mut paths = Vec::from_iter(calls.filter_map(|call| Some((call.state?.path, call.query))));
        paths.retain(|(path, _)| !path.keys.is_empty());
        if paths.is_empty() {
            return None;
        }
        let mut plan = plan.for_seed(seed).into_owned();
        self.add_to(&mut plan);
        let run = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All).ok()?;
        paths.iter().find_map(|(path, query)| {
            let snapshot = &run.answer_to(query)?.states;
            let states = || snapshot.states.iter().filter_map(|(node, state)| Some((node, state.as_ref()?)));
            let (name, keys) = (path.variable, path.keys.join("."));
            let (node, whole) = states().map(|(node, state)| (node, state.get(name))).find(|(_, whole)| !whole.is_empty())?;
            let is_absent = states().all(|(_, state)| *path.read(state) == Datum::Null);
            is_absent.then(|| {
                format!("Check the path {name}.{keys}: with seed {seed}, no node has it, and {node} has {name} {whole:.6}.")
            })
        })
    }

    pub(crate) fn add_to(&self, plan: &mut Plan) {
        self.0.iter().for_each(|subject| subject.add_to(plan));
    }

    pub(crate) fn names_first_leader(&self) -> bool {
        self.0.iter().any(|subject| matches!(subject, Subject::FirstLeader))
    }

    /// What lets a search end a path early.
    pub(crate) fn fixation(&self) -> Option<Fixation> {
        if let [only] = &self.0[..] { only.fixation() } else { None }
    }

    /// Whether two paths to one state may differ in the value. A search runs only one of them.
    pub(crate) fn depends_on_path(&self, plan: &Plan) -> bool {
        let is_of_end = |measure: &Measure| measure.inputs.iter().all(|input| is_final_state(input, plan));
        self.fixation().is_none() && !self.0.iter().all(|subject| subject.measure().is_some_and(is_of_end))
    }

    /// Whether the question reads a state at the end of a run.
    pub fn reads_end(&self, plan: &Plan) -> bool {
        self.0.iter().any(|subject| subject.reads_end(plan))
    }

    /// Adds to `asked`, the text of this question, when each subject is read.
    pub fn describe(&self, asked: &str, plan: &Plan) -> String {
        if self.0.iter().all(|subject| subject.reads_end(plan)) {
            return format!("at the end of a run, {asked}");
        }
        let items = self.0.iter().zip(split_list(asked)).map(|(subject, text)| match subject {
            Subject::FirstLeader => "the first leader".to_string(),
            _ if subject.reads_end(plan) => format!("{} (at the end of a run)", text.trim()),
            _ => text.trim().to_string(),
        });
        Vec::from_iter(items).join(", ")
    }

    /// Whether the value follows from the variables of `[initial]` alone.
    pub fn survives_restart(&self) -> bool {
        self.0.iter().all(|subject| match subject {
            Subject::FirstLeader => true,
            Subject::State { variable, reading, .. } => variable.is_initial && reading.filters.is_empty(),
            Subject::Measure(_) => false,
        })
    }

    pub(crate) fn value(&self, run: &RunReport<'_>) -> String {
        Vec::from_iter(self.0.iter().map(|subject| subject.value(run))).join(SEPARATOR)
    }
}

/// Whether the protocol retried an operation after a backoff.
pub(crate) fn has_retried(run: &RunReport<'_>) -> bool {
    run.outcome.observations.stalls.has_retried
}

/// The sentence that follows a statement that an attempt was retried.
pub fn warn_of_retry(plan: &Plan) -> String {
    let has_option = plan.protocol.options.iter().any(|option| option.name == "retries");
    let advice = if has_option { "; the option retries = 0 turns retries off" } else { "" };
    format!("The value may be that of the retry{advice}.")
}

fn is_final_state(input: &MetricRef, plan: &Plan) -> bool {
    matches!(plan.event_measure(input), Some(Ok(call)) if call.query == Query::States(Time::NEVER))
}

impl Subject {
    fn parse(text: &str, plan: &Plan) -> Result<Subject, String> {
        let (text, variables) = (text.trim(), plan.protocol.state);
        let variable_of = |path: &str| variables.iter().copied().find(|variable| path.split('.').next() == Some(variable.name));
        let has_leaders = plan.protocol.facts.iter().any(|fact| fact.leads);
        if text == "leader" && has_leaders {
            return Ok(Subject::FirstLeader);
        }
        let first_word = text.split([' ', '=', '<', '>']).next().unwrap_or(text);
        let is_own_measure = plan.measures.iter().any(|measure| measure.name == text);
        let call =
            if variable_of(text).is_some() && first_word == text && !is_own_measure { &format!("state({text})") } else { text };
        let measure = Measure::of_one_run(call, plan).map_err(|error| {
            if variable_of(first_word).is_some() && first_word != text {
                return format!("in an expression, write state({first_word})");
            }
            let names = has_leaders.then_some("leader").into_iter().chain(variables.iter().map(|variable| variable.name));
            format!(
                "{}\n  {} has: {}",
                error.message,
                plan.protocol.name,
                Vec::from_iter(names.chain(["measures such as messages.total"])).join(", ")
            )
        })?;
        let of_events = measure.formula.metric().and_then(|metric| plan.event_measure(metric)?.ok());
        let of_state = of_events
            .and_then(|call| call.state.zip(call.query.time_of_state()))
            .filter(|(reading, _)| reading.statistic.is_none());
        Ok(match of_state {
            Some((_, at)) if at != Time::NEVER && at.0 > plan.duration => {
                return Err(format!("{at} is after the end of the run"));
            }
            Some((reading, at)) => Subject::State {
                measure,
                variable: variable_of(reading.path.variable).expect("the call was parsed"),
                reading: Box::new(reading),
                at,
            },
            None => Subject::Measure(measure),
        })
    }

    fn explain_lack(&self, plan: &Plan, seed: u64) -> Option<String> {
        let mut plan = plan.for_seed(seed).into_owned();
        self.add_to(&mut plan);
        let run = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All).ok()?;
        let reason = match self {
            Subject::FirstLeader => "no node became the leader".to_string(),
            Subject::State { reading, at, .. } => {
                let mut whole = reading.clone();
                whole.path.keys.clear();
                let snapshot = &run.answer_to(&Query::States(*at))?.states;
                let values = whole.values(snapshot);
                let describe = |(node, value): &(_, &Datum)| {
                    format!("{node} has {} {value:.6}, and lists count from 1", whole.path.variable)
                };
                values.first().map(describe).or_else(|| Some(whole.value(snapshot).err()?.to_string()))?
            }
            Subject::Measure(measure) => measure.inputs.iter().find_map(|input| {
                let call = plan.event_measure(input)?.ok()?;
                Some(call.value(run.answer_to(&call.query)?, Time(plan.duration), run.whole()).err()?.to_string())
            })?,
        };
        Some(format!("No run has a value: {reason}."))
    }

    fn reads_end(&self, plan: &Plan) -> bool {
        let inputs = self.measure().into_iter().flat_map(|measure| &measure.inputs);
        inputs.flat_map(MetricRef::inputs).any(|input| is_final_state(&input, plan))
    }

    fn measure(&self) -> Option<&Measure> {
        if let Subject::State { measure, .. } | Subject::Measure(measure) = self { Some(measure) } else { None }
    }

    fn add_to(&self, plan: &mut Plan) {
        self.measure().into_iter().for_each(|measure| measure.add_to(plan));
    }

    fn fixation(&self) -> Option<Fixation> {
        match self {
            Subject::FirstLeader => Some(Fixation::FirstLeader),
            Subject::State { variable, reading, at: Time::NEVER, .. }
                if variable.is_decision
                    && reading.nodes.is_none()
                    && reading.filters.is_empty()
                    && !reading.path.keys.is_empty() =>
            {
                Some(Fixation::Decision(reading.path.clone()))
            }
            _ => None,
        }
    }

    fn value(&self, run: &RunReport<'_>) -> String {
        let value = match self {
            Subject::FirstLeader => run.outcome.first_leader.map(|(node, _)| node.to_string()),
            Subject::State { reading, at, .. } => run
                .answer_to(&Query::States(*at))
                .and_then(|answer| describe_values(reading, &answer.states, self.fixation().is_some())),
            Subject::Measure(measure) => measure.number_in(run).map(|value| describe_number(measure, value)),
        };
        value.unwrap_or_else(|| NONE.to_string())
    }
}

fn describe_number(measure: &Measure, value: f64) -> String {
    match measure.formula.is_condition {
        true => (value != 0.0).to_string(),
        false if value.fract() == 0.0 && measure.unit == quorate_scenario::metrics::Unit::Count => value.to_string(),
        false => format_value(value, measure.unit),
    }
}

/// Names the nodes only if they differ, or if their state selects them. A node that has not learned a decision does not differ.
fn describe_values(reading: &StateReading, snapshot: &Snapshot, is_decision: bool) -> Option<String> {
    let values = reading.values(snapshot).into_iter().filter(|(_, value)| !is_decision || **value != Datum::Null);
    let groups = group_in_order(values.map(|(node, value)| (value, node.to_string())));
    match &groups[..] {
        [] => None,
        [(value, _)] if reading.filters.is_empty() => Some(value.to_string()),
        _ => Some(Vec::from_iter(groups.iter().map(|(value, nodes)| format!("{value} at {}", nodes.join(", ")))).join("; ")),
    }
}
