//! Tests `clock-sync` on networks with constant delays, where its results are known exactly.

use crate::{MS, SUITE, assert_ms, ms, with_offsets};
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{JobError, Report};
use quorate_harness::options::OptionValue::{Choice, Integer};
use quorate_testkit::sample;
use quorate_testkit::script::*;

fn run(options: &Overrides, setup: &Setup) -> Report {
    SUITE.run_protocol("clock-sync", options, setup, &[])
}

fn drifting(ppm: i64, duration_sec: u64) -> Setup {
    Setup { faults: vec![fault_at(0, Fault::Drift(single_node(1), ppm * 1_000))], ..with_offsets(&[0, 0], duration_sec) }
}

/// Each server's interval reaches 10 ms to both sides of its offset. The oracle tries every whole millisecond.
#[test]
fn selection_matches_a_count_of_the_intervals_at_each_point() {
    for code in sample(75, 0..4i64.pow(5)) {
        let servers: Vec<i64> = (0..5).map(|server| [0, 7, 22, -30][(code >> (2 * server) & 3) as usize]).collect();
        let votes = |point: &i64| servers.iter().filter(|offset| (*offset - point).abs() <= 10).count();
        let possible: Vec<i64> = (-50..=50).filter(|point| votes(point) >= 3).collect();
        let report =
            run(&[("servers", Integer(5)), ("drift-ppm", Integer(0))], &with_offsets(&[&servers[..], &[900]].concat(), 1));
        let Some((first, last)) = possible.first().zip(possible.last()) else {
            assert!(verdict(&report, "error-bounded").starts_with("unknown"), "{servers:?}");
            assert_ms(&report, "clock.error_final", 900.0);
            continue;
        };
        assert_ms(&report, "clock.bound", (last - first) as f64 / 2.0);
        assert_eq!(metric(&report, "clock.discarded") as usize, 5 - possible.iter().map(votes).max().unwrap(), "{servers:?}");
        assert_no_violation(&report);
    }
}

#[test]
fn offsets_are_slewed_at_the_rate_or_stepped() {
    for (adjust, offset_ms, rate_ppm, steps) in
        [("slew-or-step", 128, 500, 0), ("slew-or-step", -129, 500, 1), ("slew", -900, 5_000, 0), ("step", 1, 500, 1)]
    {
        let (options, setup) =
            ([("adjust", Choice(adjust)), ("maxslewrate", Integer(rate_ppm))], with_offsets(&[0, offset_ms], 100));
        // Slewing begins after the first round trip, and the read is the last reading.
        let report = SUITE.run_protocol("clock-sync", &options, &setup, &[read_at(99_999, ToNode(1), Key(0))]);
        let remaining_ms = if steps > 0 { 0.0 } else { offset_ms.abs() as f64 - 99_979.0 * rate_ppm as f64 / 1e6 };
        assert_ms(&report, "clock.error_final", remaining_ms);
        assert_eq!(metric(&report, "clock.steps"), f64::from(steps));
        assert_passed(&report, adjust);
    }
}

/// The error of 100 ms lasts for a round trip, and then falls to 0 within 200 s.
#[test]
fn the_mean_error_is_the_area_under_the_curve() {
    for (warm_up_ms, expected_ms) in [(0, (0.02 * 100.0 + 200.0 * 50.0) / 400.0), (100_020, 100.0 * 25.0 / 299.98)] {
        assert_ms(&run(&[("warm-up", ms(warm_up_ms))], &with_offsets(&[0, 100], 400)), "clock.error", expected_ms);
    }
}

#[test]
fn only_ntp_corrects_the_rate_and_polls_less_often() {
    let run = |algorithm| run(&[("algorithm", Choice(algorithm)), ("warm-up", ms(600_000))], &drifting(50, 36_000));
    let (cristian, ntp) = (run("cristian"), run("ntp"));
    assert_ms(&cristian, "clock.error_max", 64.0 * 0.05);
    assert_ms(&ntp, "clock.error_max", 0.0);
    assert_eq!(sent_count(&cristian, "ask-time"), 36_000u64.div_ceil(64));
    // Eight polls at each of the four shorter intervals take 7,680 s, and the rest of the run has one in 1,024 s.
    assert!((60..=64).contains(&sent_count(&ntp, "ask-time")), "{}", sent_count(&ntp, "ask-time"));
}

#[test]
fn the_filter_and_further_probes_pass_over_a_delayed_answer() {
    let faults = LinkFault { id: 0, from: 0, to: 1, during_ms: 64_000..64_015 }.delay_messages(80 * MILLISECOND).to_vec();
    let setup = Setup { faults, ..with_offsets(&[0, 0], 100) };
    for (algorithm, probes, error_ms) in [("cristian", 1, 40.0), ("cristian", 2, 0.0), ("ntp", 1, 0.0)] {
        let report = run(&[("algorithm", Choice(algorithm)), ("probes", Integer(probes)), ("adjust", Choice("step"))], &setup);
        assert_ms(&report, "clock.error_max", error_ms);
    }
}

#[test]
fn a_jump_of_a_client_is_corrected_at_the_next_poll() {
    let faults = vec![fault_at(100_000, Fault::ClockJump(single_node(1), -1_000 * MS))];
    let report = run(&[], &Setup { faults, ..with_offsets(&[0, 0], 130) });
    assert_passed(&report, "jump");
    assert_ms(&report, "clock.error_max", 1_000.0);
    assert_ms(&report, "clock.error_final", 0.0);
}

#[test]
fn a_false_bound_names_the_broken_assumption() {
    let faults = LinkFault { id: 0, from: 0, to: 1, during_ms: 0..900 }.delay_messages(20 * MILLISECOND).to_vec();
    for (report, reason) in [
        (run(&[], &with_offsets(&[50, 0], 1)), "exceeded their own bound (n0)"),
        (run(&[], &drifting(1_000, 60)), "drift-ppm = 200"),
        (run(&[("min-delay", ms(15))], &Setup { faults, ..with_offsets(&[0, 0], 1) }), "min-delay"),
    ] {
        let verdict = finding(&report, "error-bounded");
        assert!(verdict.starts_with("unpromised: ") && verdict.contains(reason), "{verdict}");
    }
}

#[test]
fn servers_without_a_client_are_refused() {
    let (setup, options) = (with_offsets(&[0, 0], 1), SUITE.options_with("clock-sync", &[("servers", Integer(2))]));
    let result = (SUITE.protocol_named("clock-sync").run)(&job(&setup, &options, &[]));
    assert!(matches!(result, Err(JobError::Options(error)) if error.field == "servers"));
}

#[test]
fn minpoll_raises_maxpoll() {
    assert_eq!(sent_count(&run(&[("minpoll", Integer(11))], &with_offsets(&[0, 0], 20 * 2_048 - 1)), "ask-time"), 20);
}

/// The client's clock jumps long after the servers have crashed, so only the remaining ones can correct it.
#[test]
fn a_client_follows_the_reachable_servers_if_they_are_minsources() {
    let cases = (1..=5).flat_map(|servers| (1..=servers).map(move |reachable| (servers, reachable)));
    for ((servers, reachable), (crash_ms, minsources)) in
        cases.flat_map(|case| [(0, 1), (0, 2), (100_000, 1), (100_000, 2)].map(|more| (case, more)))
    {
        let mut faults: Vec<_> = (reachable..servers).map(|server| crash_at(crash_ms, server)).collect();
        faults.push(fault_at(900_000, Fault::ClockJump(single_node(servers), 500 * MS)));
        let options = [("servers", Integer(servers.into())), ("minsources", Integer(minsources.into())), ("maxpoll", Integer(6))];
        let report = run(&options, &Setup { faults, ..with_offsets(&vec![0; servers as usize + 1], 1_000) });
        assert_no_violation(&report);
        assert_ms(&report, "clock.error_final", if reachable >= minsources { 0.0 } else { 500.0 });
    }
}

#[test]
fn a_client_that_reaches_only_a_wrong_server_follows_it_without_a_bound() {
    let setup = Setup { faults: vec![crash_at(0, 1), crash_at(0, 2)], ..with_offsets(&[300, 0, 0, 0], 10) };
    let report = run(&[("servers", Integer(3))], &setup);
    assert_ms(&report, "clock.error_final", 300.0);
    let verdict = verdict(&report, "error-bounded");
    assert!(verdict.starts_with("not-judged") && verdict.contains("states no bound"), "{verdict}");
}

/// The poll at 128 s makes the third adjustment, and finds the jump.
#[test]
fn only_the_first_adjustments_may_step() {
    for (limit, steps) in [(0, 1.0), (2, 0.0), (3, 1.0)] {
        let faults = vec![fault_at(100_000, Fault::ClockJump(single_node(1), -1_000 * MS))];
        let report = run(&[("step-limit", Integer(limit))], &Setup { faults, ..with_offsets(&[0, 0], 130) });
        assert_passed(&report, limit);
        assert_eq!(metric(&report, "clock.steps"), steps, "{limit}");
    }
}

#[test]
fn more_minsources_than_servers_get_a_warning() {
    let (setup, rules) = (with_offsets(&[0; 4], 1), SUITE.protocol_named("clock-sync").build_rules());
    for (algorithm, minsources, expected) in [("ntp", 3, None), ("ntp", 4, Some("minsources")), ("cristian", 4, None)] {
        let options = [("algorithm", Choice(algorithm)), ("servers", Integer(3)), ("minsources", Integer(minsources))];
        let options = SUITE.options_with("clock-sync", &options);
        let warning = rules.cautions().iter().find_map(|caution| caution(&job(&setup, &options, &[])));
        assert_eq!(warning.map(|warning| warning.field), expected, "{algorithm} {minsources}");
    }
}

#[test]
fn running_clients_without_an_adjustment_are_counted() {
    let lost_answers = LinkFault { id: 0, from: 0, to: 2, during_ms: 0..9_000 }.delay_messages(2_000 * MILLISECOND).to_vec();
    for (faults, expected) in [
        (vec![], 0.0),
        (vec![crash_at(0, 0)], 2.0),
        (vec![crash_at(0, 2)], 0.0),
        (lost_answers, 1.0),
        (vec![crash_at(1_000, 0), crash_at(1_000, 2), fault_at(2_000, Fault::Restart(single_node(2)))], 1.0),
    ] {
        let report = run(&[], &Setup { faults, ..with_offsets(&[0, 0, 5_000], 10) });
        assert_eq!(metric(&report, "clock.unsynchronised"), expected);
    }
}
