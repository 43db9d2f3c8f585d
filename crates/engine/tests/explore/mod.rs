//! Tests of the exhaustive search on random small actors: against a plain search, with and without its reductions, and against
//! the simulator. `QUORATE_THOROUGH=1` tries 1,000 actors in each test.

mod oracle;
mod random_actor;
mod reductions;
mod timetables;

use quorate_effort::effort;
use quorate_engine::Violation;
use quorate_engine::exploration::{Coverage, Exploration, Judgement, SearchBounds, Supervisor, SupervisorRef};
use quorate_engine::explore::{SearchResult, explore};
use quorate_engine::setup::{Settings, Setup};
use quorate_engine::timetable::Timetable;
use random_actor::{RandomActor, Rules};
use std::sync::{Arc, Mutex};

fn seeds() -> std::ops::Range<u64> {
    0..effort(10, 1_000)
}

/// Seeds in turn have no fault, a loss, a duplicate or a crash.
fn bounds(seed: u64) -> SearchBounds {
    let [losses, duplications, crashes] = [1, 2, 3].map(|turn| u32::from(seed % 4 == turn));
    SearchBounds { depth: u32::MAX, states: 1_000_000, losses, duplications, crashes }
}

type JudgedPath = (Timetable, Option<Violation>);

/// Keeps the coverage, and every path that it is asked to judge.
#[derive(Default)]
struct Recorder(Mutex<(Coverage, Vec<JudgedPath>)>);

impl Supervisor for Recorder {
    fn proceed(&self, coverage: &Coverage) -> bool {
        self.0.lock().unwrap().0 = coverage.clone();
        true
    }

    fn judge(&self, timetable: &Timetable, violation: Option<&Violation>) -> Judgement {
        self.0.lock().unwrap().1.push((timetable.clone(), violation.cloned()));
        if violation.is_some() { Judgement::Fails } else { Judgement::Holds }
    }
}

struct Searched {
    result: SearchResult,
    coverage: Coverage,
    paths: Vec<JudgedPath>,
}

fn search(setup: &Setup, rules: &Rules, change: impl FnOnce(&mut Exploration)) -> Searched {
    let (recorder, mut exploration) = (Arc::new(Recorder::default()), Exploration::default());
    // A third node and a fault each multiply the states.
    exploration.timers = if rules.nodes() == 3 || bounds(rules.seed).crashes > 0 { 1 } else { 2 };
    exploration.supervisor = Some(SupervisorRef(recorder.clone()));
    change(&mut exploration);
    let settings = Settings { exploration: Some(exploration), ..setup.settings.clone() };
    let result = explore::<RandomActor>(&Setup { settings, ..setup.clone() }, rules, rules.operations(), &bounds(rules.seed));
    let (coverage, paths) = std::mem::take(&mut *recorder.0.lock().unwrap());
    Searched { result, coverage, paths }
}
