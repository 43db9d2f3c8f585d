//! The declaration of `secret-sharing`, the test of secrecy, and the metrics of a finished run.

use super::monitor::{RECOVERED_RIGHT, SHARES_DURABLE, SharingMonitor};
use super::options::Settings;
use super::shamir::interpolate;
use super::{Bytes, Node};
use crate::judging::NO_LEADER;
use crate::requests::Requests;
use quorate::measurements::mean_of;
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::prelude::*;

pub(super) const SECRECY: CheckInfo = CheckInfo::new(
    "secrecy",
    "interpolating k - 1 shares gives a byte of the key neither more nor less often than a blind guess, by a test that accuses one correct run in a billion",
);

const BLIND_GUESS: f64 = 1.0 / 256.0;
/// The highest probability that correct shares fail the test on either side.
const FALSE_ALARM_RATE: f64 = 1e-9;

impl Declaration for Node {
    type Actor = Node;
    type Object = Requests;

    const NAME: &'static str = "secret-sharing";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str = "an update splits a new key among n holders, and a read recovers it from k signed shares";
    const SOURCE: &'static str = "Shamir, \"How to share a secret\", 1979";
    const CHECKS: &'static [CheckInfo] = &[RECOVERED_RIGHT, SHARES_DURABLE, SECRECY];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["recovered"]), &["recovered-right"]),
        (Cases::Facts(&["confirmed"]), &["shares-durable"]),
        (Cases::Messages(&["deal"]), &["shares-confined"]),
        (Cases::Answers, &["keys-confirmed"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] =
        &["trust/shares.toml", "trust/shares-survival.toml", "trust/shares-swarm.toml", "trust/shares-liars-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&[RECOVERED_RIGHT.name], is_on("verify-shares"));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let (hits, trials) = count_guessed_bytes(run);
        let evidence = || {
            let (count, expected) = (run.options.threshold - 1, trials * BLIND_GUESS);
            format!("with {count} of the shares, {hits} of {trials} bytes of keys are guessed; chance gives about {expected:.1}")
        };
        report.judge(SECRECY, is_implausible(hits, trials).then(evidence).into_finding().with_cases(trials as usize));
        report.excuse(&[RECOVERED_RIGHT], (!run.options.verify_shares).then_some("verify-shares is off"));
        report.excuse(Self::CHECKS, (!run.byzantine_nodes.is_empty()).then_some("a node was byzantine"));

        report.metrics.extend(measure(run.monitor, trials));
    }
}

#[metrics(METRICS)]
fn measure(monitor: &SharingMonitor, tested_bytes: f64) -> Measurements {
    /// Recoveries that gave the right key
    count!("sharing.recovered", monitor.recovered_count);
    /// Recoveries that gave a wrong key
    #[harm]
    count!("sharing.wrong", monitor.wrong_count);
    /// Share of the keys that the attackers guessed from their shares
    #[harm]
    share!("sharing.stolen", mean_of(monitor.keys.keys().map(|dealing| monitor.stolen.contains(dealing))));
    /// Bytes of keys in the test of secrecy, which needs 5,300 to notice an excluded value
    bytes!("sharing.bytes_tested", tested_bytes);
}

/// The bytes of keys that k - 1 stored shares give away, and the bytes tried.
fn count_guessed_bytes(run: &RunView<'_, Node>) -> (f64, f64) {
    let (count, mut hits, mut trials) = (run.options.threshold as usize - 1, 0.0, 0.0);
    for (dealing, shares) in run.monitor.stored.iter().filter(|(_, shares)| shares.len() >= count) {
        // The monitor does not learn all keys of a byzantine owner.
        let Some(Bytes(key)) = run.monitor.keys.get(dealing) else { continue };
        let points: Vec<_> = shares.values().take(count).map(|share| share.to_point()).collect();
        hits += interpolate(&points, key.len()).iter().zip(key).filter(|(guess, byte)| guess == byte).count() as f64;
        trials += key.len() as f64;
    }
    (hits, trials)
}

/// Applies Chernoff's bound for the binomial distribution: a tail has at most the probability exp(-trials * divergence).
fn is_implausible(hits: f64, trials: f64) -> bool {
    let term = |count: f64, probability: f64| if count == 0.0 { 0.0 } else { count * libm::log(count / (trials * probability)) };
    term(hits, BLIND_GUESS) + term(trials - hits, 1.0 - BLIND_GUESS) > -libm::log(FALSE_ALARM_RATE)
}
