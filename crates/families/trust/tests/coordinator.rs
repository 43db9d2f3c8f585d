use crate::SUITE;
use quorate_engine::setup::Setup;
use quorate_harness::job::{Job, JobError, Report};
use quorate_harness::options::OptionValue;
use quorate_testkit::script::{Key, ToNode, assert_no_violation, job, metric, setup_with_faults, verdict, write_at};
use quorate_testkit::{effort, sample};

fn choice(name: &'static str) -> OptionValue {
    OptionValue::Choice(name)
}

/// Runs one round, which the last node organises.
fn run(nodes: u32, overrides: &[(&'static str, OptionValue)], variant: &str) -> Result<Report, JobError> {
    let mut options = SUITE.options_with("global-coordinator", &[]);
    overrides.iter().for_each(|(name, value)| options.set_value(name, value.clone()));
    let (setup, workload) = (setup_with_faults(nodes, Vec::new()), [write_at(10, ToNode(nodes - 1), Key(0))]);
    (SUITE.protocol_named("global-coordinator").run)(&Job { variant, ..job(&setup, &options, &workload) })
}

#[test]
fn real_and_ideal_proofs_give_the_same_metrics_and_reject_every_cheat() {
    for nodes in effort(vec![2], vec![1, 2, 3, 5]) {
        for cheat in ["none", "exceed-supply", "negative-share"] {
            let options = |proofs| [("proofs", choice(proofs)), ("cheat", choice(cheat))];
            let [real, ideal] = ["real", "ideal"].map(|proofs| run(nodes, &options(proofs), "right").unwrap());
            assert_no_violation(&real);
            assert_eq!(real.metrics, ideal.metrics, "{cheat} among {nodes}");
            let counts = ["certificates.sealed", "certificates.rejected"].map(|name| metric(&real, name));
            assert_eq!(counts, [1.0, f64::from(cheat != "none" && nodes > 1)], "{cheat} among {nodes}");
        }
    }
}

/// Seven rounds in a seed, each with one of the eight forgeries.
#[test]
fn the_leader_rejects_each_forged_certificate() {
    let cases = [(1, 2, "ideal"), (2, 3, "ideal"), (3, 4, "ideal"), (4, 5, "ideal"), (5, 3, "real")];
    for (seed, nodes, proofs) in sample(4, cases) {
        let options = [("cheat", OptionValue::Choice("forge-evidence")), ("proofs", OptionValue::Choice(proofs))];
        let workload: Vec<_> = (1..=7).map(|round| write_at(round * 1_000, ToNode(round as u32 % nodes), Key(0))).collect();
        let setup = Setup { seed, ..setup_with_faults(nodes, Vec::new()) };
        let report = SUITE.run_protocol("global-coordinator", &options, &setup, &workload);
        assert_no_violation(&report);
        assert_eq!(["certificates.sealed", "certificates.rejected"].map(|name| metric(&report, name)), [7.0; 2], "seed {seed}");
    }
}

#[test]
fn each_part_of_the_real_cryptography_is_needed() {
    for (variant, cheat, check, is_violated) in [
        ("ignores-constraints", "exceed-supply", "within-supply", true),
        ("ignores-constraints", "negative-share", "within-supply", false),
        ("ignores-range-proof", "exceed-supply", "within-supply", false),
        ("ignores-range-proof", "negative-share", "within-supply", true),
        ("unblinded-commitments", "none", "shares-hidden", true),
    ] {
        let verdict = verdict(&run(3, &[("cheat", choice(cheat))], variant).unwrap(), check);
        assert_eq!(verdict.starts_with("violation"), is_violated, "{variant}, {cheat}: {verdict}");
    }
}

#[test]
fn impossible_options_are_refused() {
    let text = |text: &str| OptionValue::Text(text.to_string());
    for (field, value) in [
        ("values", text("")),
        ("values", text("3")),
        ("values", text("0:1")),
        ("values", text("1:1001")),
        ("values", text("1:1 1:1 1:1 1:1")),
        ("coordinators", OptionValue::Integer(4)),
        ("soundness-error", OptionValue::Float(0.1)),
    ] {
        let error = run(3, &[(field, value)], "right").err();
        assert!(matches!(&error, Some(JobError::Options(error)) if error.field == field), "{field}: {error:?}");
    }
}
