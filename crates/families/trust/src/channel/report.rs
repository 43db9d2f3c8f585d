//! The declaration of `secure-channel`, and the metrics of a finished run.

use super::Node;
use super::monitor::{ACCEPTED_ONCE, AUTHENTIC, AUTHORIZED, CONFIDENTIAL, Counts};
use super::options::Settings;
use crate::judging::NO_LEADER;
use crate::requests::Requests;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, is_on};
use quorate::prelude::*;

impl Declaration for Node {
    type Actor = Node;
    type Object = Requests;

    const NAME: &'static str = "secure-channel";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str = "commands over authenticated, authorised and encrypted channels, against a node on the path that replays, forges and alters";
    const SOURCE: &'static str = "RFC 8446 (TLS 1.3) for the shape of the handshake; RFC 4303 (IPsec) for the replay window";
    const CHECKS: &'static [CheckInfo] = &[AUTHENTIC, ACCEPTED_ONCE, AUTHORIZED, CONFIDENTIAL];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["executed", "rejected"]), &["authentic", "accepted-once", "authorized"]),
        (Cases::Messages(&["finish", "command"]), &["confidential"]),
        (Cases::Messages(&["hello"]), &["handshakes-verified"]),
        (Cases::Messages(&["finish", "command"]), &["records-verified"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] =
        &["trust/channel.toml", "trust/channel-attack.toml", "trust/channel-swarm.toml", "trust/channel-liars-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&[AUTHENTIC.name, CONFIDENTIAL.name], is_on("authenticate"));
        rules.promise(&[AUTHENTIC.name], is_on("verify-tags"));
        rules.promise(&[CONFIDENTIAL.name], is_on("encrypt"));
        rules.promise(&[ACCEPTED_ONCE.name], above("replay-window", 0));
        rules.promise(&[AUTHORIZED.name], is_on("authorize"));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let settings = run.options;
        report.excuse(&[AUTHENTIC, CONFIDENTIAL], (!settings.authenticate).then_some("authenticate is off"));
        report.excuse(&[AUTHENTIC], (!settings.verify_tags).then_some("verify-tags is off"));
        report.excuse(&[CONFIDENTIAL], (!settings.encrypt).then_some("encrypt is off"));
        report.excuse(&[ACCEPTED_ONCE], (settings.replay_window == 0).then_some("replay-window is 0"));
        report.excuse(&[AUTHORIZED], (!settings.authorize).then_some("authorize is off"));

        report.metrics.extend(measure(&run.monitor.counts, report));
    }
}

#[metrics(METRICS)]
fn measure(counts: &Counts, report: &Report) -> Measurements {
    /// Executions of a command that had already been executed
    #[harm]
    count!("channel.replayed", counts.replayed);
    /// Executions of a forged or altered command
    #[harm]
    count!("channel.forged", counts.forged);
    /// Executions of a write of a read-only endpoint
    #[harm]
    count!("channel.unauthorized", counts.unauthorized);
    /// Commands that the attacker could read
    #[harm]
    count!("channel.overheard", counts.overheard);
    /// Commands and replies that the attacker replayed, forged or altered
    count!("channel.injected", counts.injected);
    /// Handshakes and commands that an endpoint dropped or denied
    count!("channel.rejected", counts.rejected);
    /// Handshakes that a responder completed
    count!("channel.handshakes", counts.handshakes);
    let handshake_kinds = report.outcome.ledger.by_kind().filter(|(kind, _)| ["hello", "accept", "finish"].contains(&kind.name));
    /// Bytes of all handshake messages on all hops, including the commands that travel with the third
    bytes!("channel.handshake_bytes", handshake_kinds.map(|(_, traffic)| traffic.bytes).sum::<u64>());
}
