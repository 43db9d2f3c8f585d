//! No reduction loses a violation or a final state, and a wrong hint is caught.

use super::random_actor::Rules;
use super::timetables::simulate_path;
use super::{search, seeds};
use quorate_effort::sample;
use quorate_engine::exploration::{Exploration, Hints, SearchStop};
use std::collections::BTreeSet;

fn without_reductions(exploration: &mut Exploration) {
    (exploration.skips_idle_deliveries, exploration.hints) = (false, Hints::Ignore);
}

const REDUCTIONS: [(bool, Hints); 4] =
    [(true, Hints::Ignore), (false, Hints::Trust), (true, Hints::Trust), (true, Hints::Verify)];

#[test]
fn no_reduction_loses_a_violation() {
    let (mut violation_count, mut states) = (0, [0; 5]);
    for seed in seeds() {
        let rules = Rules { seed, has_io: seed % 8 < 4, may_fail: true, ..Rules::default() };
        let search_with = |skips, hints| {
            let change = |settings: &mut Exploration| {
                (settings.skips_idle_deliveries, settings.hints, settings.judges_final_states) = (skips, hints, false);
            };
            search(&rules.setup(), &rules, change).result
        };
        let full = search_with(false, Hints::Ignore);
        assert_ne!(full.complete, full.violation.is_some(), "seed {seed}");
        violation_count += u64::from(full.violation.is_some());
        states[4] += full.states;
        for (index, (skips, hints)) in REDUCTIONS.into_iter().enumerate() {
            let reduced = search_with(skips, hints);
            assert_eq!((reduced.complete, reduced.violation.is_some()), (full.complete, !full.complete), "seed {seed}, {index}");
            states[index] += reduced.states;
        }
    }
    println!("{violation_count} of {} actors have a violation; states: {states:?}", seeds().end);
    assert!((seeds().end / 10..seeds().end * 9 / 10).contains(&violation_count), "{violation_count}");
    assert!(states[..4].iter().all(|reduced| *reduced < states[4]), "{states:?}");
}

#[test]
fn no_reduction_loses_a_final_state() {
    for seed in sample(2, seeds()) {
        let rules = Rules { seed, has_io: seed % 8 < 4, ..Rules::default() };
        let final_states = |change: fn(&mut Exploration)| {
            let searched = search(&rules.setup(), &rules, |settings| {
                settings.timers = 1;
                change(settings);
            });
            assert!(searched.result.complete, "seed {seed}");
            // Without a client, every judged path ends in a final state.
            let paths = searched.paths.iter().filter(|_| !rules.has_io);
            let runs = paths.map(|(timetable, _)| simulate_path(&rules, timetable)).map(|run| (run.replicas, run.monitor));
            (searched.coverage.final_states, searched.coverage.histories, runs.collect::<BTreeSet<_>>())
        };
        let (full, reduced) = (final_states(without_reductions), final_states(|_| {}));
        assert_eq!((full.0, full.1), (reduced.0, reduced.1), "seed {seed}");
        assert_eq!(full.2, reduced.2, "seed {seed}");
    }
}

#[test]
fn verifying_finds_every_hint_that_hides_a_violation() {
    let (mut caught_count, mut hidden_count) = (0, 0);
    for seed in seeds() {
        let rules = Rules { seed, may_fail: true, has_wrong_hints: true, ..Rules::default() };
        let [full, trusting, verifying] = [Hints::Ignore, Hints::Trust, Hints::Verify].map(|hints| {
            search(&rules.setup(), &rules, |settings| (settings.hints, settings.judges_final_states) = (hints, false))
        });
        let is_caught = matches!(verifying.coverage.stop, Some(SearchStop::WrongHint(_)));
        let is_hidden = full.result.violation.is_some() && trusting.result.violation.is_none();
        assert!(is_caught || !is_hidden, "seed {seed}");
        caught_count += u64::from(is_caught);
        hidden_count += u64::from(is_hidden);
    }
    println!("{caught_count} wrong hints caught, of which {hidden_count} hide a violation");
    assert!(caught_count > seeds().end / 10, "{caught_count}");
}
