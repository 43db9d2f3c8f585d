//! Tendermint (Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus", 2018): a chain of blocks, each final at once,
//! while less than a third of the stake lies.
//!
//! A height has rounds, and a round has a proposal, prevotes and precommits. A quorum is more than two thirds of the stake. A
//! validator that sees a quorum of prevotes for a block locks on it and precommits it, and a quorum of precommits decides. The
//! locks keep later rounds from deciding another block, so a new proposer needs no view change.

mod chain;
mod checks;
mod consensus;
mod forgery;
mod gossip;
mod invariants;
mod message;
mod metrics;
mod monitor;
mod options;
mod validator;
mod votes;

pub(crate) use options::Mistake;
use options::Settings;
use quorate::machine::Request;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom};
use quorate::prelude::*;
use quorate::registry::Footprint;
use validator::Validator;

/// The protocol `tendermint`.
pub const TENDERMINT: Protocol = Protocol::on_shared_engine::<Validator>();

/// A validator keeps the votes of all others for two heights, and logs them.
pub(crate) const FOOTPRINT: Footprint = Footprint::per_node(2_000).and_per_peer(400);

fn has_time_for_rounds(scope: &Scope<'_>) -> bool {
    let sum = |options: &[&str]| options.iter().map(|option| scope.number(option)).sum::<f64>();
    let timeouts = sum(&["timeout-propose", "timeout-prevote", "timeout-precommit", "timeout-commit", "pull-interval"]);
    let growth = sum(&["timeout-propose-delta", "timeout-prevote-delta", "timeout-precommit-delta"]);
    let setup = scope.job.setup;
    let latency = setup.network.links.iter().map(|link| link.latency.mean()).fold(0.0, f64::max);
    let signatures = scope.number("sign-time") + f64::from(setup.nodes) * scope.number("verify-time");
    setup.duration as f64 > 5.0 * (timeouts + 2.0 * growth + 10.0 * (latency + signatures))
}

impl Declaration for Validator {
    type Actor = Validator;
    type Object = objects::KeyValue;

    const NAME: &'static str = "tendermint";
    const FAMILY: &'static str = "ledgers";
    const SUMMARY: &'static str =
        "blocks that are final at once if under a third of the stake lies: two all-to-all votes, and locks";
    const SOURCE: &'static str = "Buchman, Kwon and Milosevic 2018";
    /// Empty because the history checks depend on the option `object`.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["decided"]), &["validity", "signers-signed"]),
        (Cases::Messages(&["prevote", "precommit"]), &["agreement", "accountability", "votes-justified", "messages-verified"]),
    ];
    const METRICS: &'static [MetricInfo] = metrics::METRICS;
    const PARTS: &'static [PartTable] = &[PartTable::new(&[PartColumn::low_is_worse(metrics::BLOCK_SHARE)])];
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("the stakes decide the order of proposers");
    const SCENARIOS: &'static [&'static str] = &[
        "ledgers/tendermint.toml",
        "ledgers/tendermint-rounds.toml",
        "ledgers/tendermint-stakes.toml",
        "ledgers/tendermint-evidence.toml",
        "ledgers/tendermint-swarm.toml",
        "museum/tendermint-amnesia.toml",
        "museum/commit-false-witness.toml",
        "course/account-book.toml",
        "course/two-faced.toml",
        "course/shares.toml",
    ];

    fn request(settings: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        settings.object.request(number, operation)
    }

    fn history(settings: &Settings) -> HistoryAdapter<Validator> {
        quorate::judge::history_adapter(settings.object)
    }

    fn fault_model(settings: &Settings, _: u32) -> FaultModel {
        FaultModel::CRASH_RECOVERY.with_byzantine(settings.stakes.liars_max())
    }

    fn counts_values(settings: &Settings) -> bool {
        settings.object.has_values()
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.assume(crate::stakes::few_liars());
        let has_time = custom("a run longer than 5 rounds, each with all timeouts and 10 delays", has_time_for_rounds);
        rules.promise(&[checks::TERMINATION, quorate::run::CONVERGES.name], has_time);
    }

    fn report(run: &RunView<'_, Validator>, report: &mut Report) {
        checks::add_checks(run, report);
        metrics::add_metrics(run, report);
    }
}
