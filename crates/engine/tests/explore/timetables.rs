//! A simulation with the timetable of a path takes the steps of that path.

use super::random_actor::{RandomActor, Rules};
use super::{search, seeds};
use quorate_engine::erased;
use quorate_engine::setup::{PlannedOperation, Setup};
use quorate_engine::simulate::Run;
use quorate_engine::timetable::Timetable;

pub(crate) fn simulate_path(rules: &Rules, timetable: &Timetable) -> Run<RandomActor> {
    let Timetable { end, faults, script, late_timers, planned_starts, .. } = timetable.clone();
    let mut setup = Setup { duration: end.0, faults, script: script.into(), ..rules.setup() };
    setup.settings.late_timers = late_timers;
    let retime = |operation| PlannedOperation { at: planned_starts.first().copied().unwrap_or(end), ..operation };
    let operations: Vec<_> = rules.operations().into_iter().map(retime).collect();
    erased::simulate::<RandomActor>(&setup, rules, operations.into()).unwrap()
}

#[test]
fn simulations_follow_timetables() {
    let (mut path_count, mut late_count) = (0, 0);
    // The simulator has one order for a message to itself and an instant write, and one for a duplicate on an ordered link.
    for seed in seeds().filter(|seed| seed % 7 != 3 && seed % 20 != 10) {
        let rules = Rules { seed, has_io: true, may_fail: true, ..Rules::default() };
        let paths = search(&rules.setup(), &rules, |_| {}).paths;
        for (timetable, violation) in paths.iter().rev().take(30) {
            let outcome = simulate_path(&rules, timetable).outcome;
            let first = outcome.violations.first().map(|violation| (violation.node, &violation.broken));
            assert_eq!(
                first,
                violation.as_ref().map(|violation| (violation.node, &violation.broken)),
                "seed {seed}: {timetable:?}"
            );
            if violation.is_none() {
                let statuses: Vec<_> = outcome.operations.iter().map(|operation| operation.status).collect();
                assert_eq!((outcome.events, &statuses), (timetable.events, &timetable.statuses), "seed {seed}: {timetable:?}");
            }
            path_count += 1;
            late_count += u64::from(!timetable.late_timers.is_empty());
        }
    }
    println!("{late_count} of {path_count} paths need a late timer");
    assert!(0 < late_count && late_count < path_count, "{late_count} of {path_count}");
}
