//! Compares the ways in which a simulation gets beyond its duration.

use quorate_engine::Time;
use quorate_engine::event_queries::EventQueries;
use quorate_engine::setup::{Extension, Pause, RestLimits, Setup};
use quorate_harness::job::Report;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};

/// Stops the first seed of a scenario early, in the midst of its work, and lets it go on in each way.
pub(crate) fn compare(name: &str, bytes: &[u8]) {
    let source = Source { name: name.to_string(), bytes };
    let plan = parse_with(&quorate_protocols::registry::builtin(), &source, &[], &Files::default()).expect(name);
    let plan = plan.for_seed(plan.seed);
    let (mut setup, options) = (plan.setup(plan.seed), plan.options_of(plan.seed));
    setup.duration /= 4;
    let planned_accesses = plan.workload.iter().map(|operation| operation.ask.access()).collect();
    setup.settings.event_queries = Some(EventQueries { planned_accesses, measures_headlines: true, ..Default::default() }.into());
    // A run that judges costs does not pause.
    setup.settings.expected_costs.clear();
    let run = |setup: &Setup| (plan.protocol.run)(&plan.job(setup, &options)).expect(name);
    let with = |pause, extensions: &[Extension]| {
        let mut setup = setup.clone();
        setup.settings.pause = pause;
        setup.settings.extensions = extensions.to_vec();
        setup
    };
    let assert_same = |way: &str, one: &Report, other: &Report| {
        assert_eq!(format!("{:?}", one.metrics), format!("{:?}", other.metrics), "{name}: {way}");
        assert!(one.outcome == other.outcome && one.evidence == other.evidence, "{name}: {way} has another outcome");
    };

    let mut first = run(&with(Pause::Always, &[]));
    assert_same("the copy", &first, &run(&setup));
    let paused = first.paused.take().expect(name);
    let (fork, end) = (paused.fork(), Time(2 * setup.duration));
    let rest_limits = Some(RestLimits { patience: setup.duration / 2, event_count_max: u64::MAX });
    let stages = [Extension { rest_limits, ..Extension::until(end) }, Extension::until(end)];

    let mut at_rest = paused.resume(&plan.job(&with(Pause::Always, &stages[..1]), &options)).expect(name);
    assert_same("the run at rest", &at_rest, &run(&with(Pause::Never, &stages[..1])));
    let planned = run(&with(Pause::Never, &[Extension::until(at_rest.outcome.end())]));
    assert_eq!(at_rest.outcome.digest, planned.outcome.digest, "{name}: a run that is planned to end at the rest");

    let whole = with(Pause::Never, &stages);
    let from_start = run(&whole);
    let resumed = at_rest.paused.take().expect(name).resume(&plan.job(&whole, &options)).expect(name);
    assert_same("the resumed run", &resumed, &from_start);
    assert_same("the fork", &fork.resume(&plan.job(&whole, &options)).expect(name), &from_start);

    // A plain run is no model for one whose faults and planned operations would go on.
    let has_later_entries = plan.workload.iter().any(|operation| operation.at.0 >= setup.duration)
        || setup.network.changes.iter().any(|change| change.at.0 >= setup.duration);
    let has_triggers = setup.settings.nemesis.is_some() || setup.faults.iter().any(|fault| fault.trigger.is_some());
    if !has_later_entries && !has_triggers {
        assert_eq!(resumed.outcome.digest, run(&whole.without_extensions(end)).outcome.digest, "{name}: a plain longer run");
    }
}
