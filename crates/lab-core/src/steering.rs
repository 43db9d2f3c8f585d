//! Adds a user's interventions to one run, so that everything before them stays as it was. The result is an ordinary scenario.

use quorate_engine::Time;
use quorate_run::run::simulate;
use quorate_run::schedule::{faults, parse_json_scenario};
use quorate_scenario::plan::Plan;
use quorate_scenario::resolved::layout::format_inline;
use quorate_scenario::units::parse_duration;
use serde_json::{Value, json};

const STEPS: [&str; 3] = ["lose", "delay", "fire"];
const FAULTS: [&str; 4] = ["crash", "restart", "partition", "heal"];
/// A request is no table, because that would be passed on to a program as it is.
const REQUESTS: [&str; 6] = ["update", "read", "remove", "cas", "lock", "transaction"];

pub struct Steered {
    pub plan: Plan,
    /// What had to change besides.
    pub notes: Vec<String>,
    /// The time of the last intervention.
    pub at: Time,
}

/// Each intervention is an entry of `steps`, of `faults`, or of the `sends` of a client.
///
/// # Errors
/// Says why an intervention is impossible.
pub fn steer(plan: &Plan, seed: u64, interventions: &[Value]) -> Result<Steered, String> {
    let drawn = &*plan.for_seed(seed);
    let mut plan = Plan { seed, options: drawn.options_of(seed), drawn: Vec::new(), nemesis: None, ..drawn.clone() };
    // A nemesis avoids the scenario's faults, so a new one would also change its earlier draws.
    if drawn.nemesis.is_some() {
        let outcome = simulate(drawn, seed).map_err(|failure| failure.to_string())?;
        plan.faults.extend(faults::to_entries(drawn, seed, &outcome));
    }
    plan.schedule.digest = None;
    plan.ci.seeds = 1;
    let mut steered = Steered { plan, notes: Vec::new(), at: Time::ZERO };
    interventions.iter().try_for_each(|entry| steered.add(entry))?;
    Ok(steered)
}

impl Steered {
    fn add(&mut self, entry: &Value) -> Result<(), String> {
        self.at = time_of(entry)?;
        let section = match () {
            () if STEPS.iter().any(|key| entry.get(key).is_some()) => "steps",
            () if FAULTS.iter().any(|key| entry.get(key).is_some()) => "faults",
            () if REQUESTS.iter().any(|key| entry[key].is_u64() || entry[key].is_array()) => "workload",
            () => return Err(format!("write one of {}", [&STEPS[..], &FAULTS, &REQUESTS].concat().join(", "))),
        };
        let clauses = self.plan.provisos.iter_mut().filter_map(|(_, proviso)| proviso.unchanged.as_mut());
        clauses.for_each(|unchanged| unchanged.add_changes(&[section.to_string()]));
        let mut scenario = self.plan.to_json();
        let mut planned_faults = 0;
        match section {
            "workload" => add_request(&mut scenario, entry),
            "steps" => list(&mut scenario[section]).push(entry.clone()),
            _ => {
                planned_faults = self.plan.faults.len();
                list(&mut scenario[section]).push(entry.clone());
            }
        }
        // The planned faults give way: a node that was restarted by hand cannot restart again at the end of its crash.
        self.plan = loop {
            let mut errors = match parse_json_scenario(&self.plan, &scenario) {
                Ok(plan) => break plan,
                Err(errors) => errors,
            };
            let has_problem =
                |index: &usize| errors.problems.iter().any(|problem| problem.path.starts_with(&format!("faults[{index}]")));
            let faults = list(&mut scenario["faults"]);
            let Some(index) = (0..planned_faults).filter(has_problem).min_by_key(|index| time_of(&faults[*index]).ok()) else {
                return Err(errors.problems.remove(0).message);
            };
            if time_of(&faults[index])? > self.at {
                self.notes
                    .push(format!("This fault is no longer possible, and is left out: {}", format_inline(&faults.remove(index))));
                planned_faults -= 1;
            } else if faults[index].as_object_mut().and_then(|fault| fault.shift_remove("for")).is_none() {
                return Err(errors.problems.remove(0).message);
            } else {
                self.notes.push(format!("This fault no longer ends by itself: {}", format_inline(&faults[index])));
            }
        };
        Ok(())
    }
}

fn time_of(entry: &Value) -> Result<Time, String> {
    parse_duration(entry["at"].as_str().ok_or("an intervention needs a time, such as at = \"1s\"")?).map(Time)
}

/// Creates the list if it is missing.
fn list(value: &mut Value) -> &mut Vec<Value> {
    if value.is_null() {
        *value = json!([]);
    }
    value.as_array_mut().expect("a resolved scenario has a list here")
}

/// Each node gets a client of its own, after all others. A planned operation would renumber the earlier operations and clients.
fn add_request(scenario: &mut Value, request: &Value) {
    let (clients, name) = (list(&mut scenario["workload"]["clients"]), format!("by-hand-{}", request["to"]));
    match clients.iter_mut().find(|clients| clients["name"] == name) {
        Some(client) => list(&mut client["sends"]).push(request.clone()),
        None => clients.push(json!({ "name": name, "count": 1, "homes": request["to"], "sends": [request] })),
    }
}
