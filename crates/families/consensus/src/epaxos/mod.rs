//! Egalitarian Paxos (Moraru, Andersen and Kaminsky, SOSP 2013), in the corrected form EPaxos* (Ryabinin, Gotsman and Sutra, "Making
//! democracy work: fixing and simplifying Egalitarian Paxos", OPODIS 2025).
//!
//! There is no leader. The replica that receives a command is its *coordinator*, and gives it an *instance*. In that instance, the
//! replicas agree on the command and its *dependencies*. Of any two commands that conflict, at least one depends on the other, so
//! all replicas derive the same order for them.
//!
//! | module | job |
//! |---|---|
//! | `acceptor`, `instances` | answer requests, and keep what was promised |
//! | `rounds` | commit in one round trip if a fast quorum knows of no further dependency, and otherwise in two |
//! | `recovery` | finish the instance of a failed coordinator, with its command or with a no-op |
//! | `execution` | order the committed commands by strongly connected components |
//! | `catch_up` | fetch the commits that a replica has missed |
//! | `waits` | adapt the timeouts to the round trips |
//!
//! EPaxos* assumes reliable links, and crashes without restarts. Repeats, catch-up and the log on disk are additions.

mod acceptor;
mod catch_up;
mod conflicts;
mod costs;
mod durable;
mod execution;
mod instances;
mod lemmas;
mod message;
mod monitor;
mod options;
mod recovery;
mod replica;
mod report;
mod rounds;
mod state;
mod waits;

use crate::PROGRESS;
use crate::assumptions::{unlimited_queues, usual_time};
pub(crate) use options::Mistake;
use options::Settings;
use quorate::judge;
use quorate::machine::Request;
use quorate::options::conditions::custom;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use replica::Replica;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Replica>();

impl Declaration for Replica {
    type Actor = Replica;
    type Object = objects::KeyValue;

    const NAME: &'static str = "epaxos";
    const FAMILY: &'static str = "consensus";
    const SUMMARY: &'static str = "consensus without a leader: any replica commits in one round trip, unless commands conflict";
    const SOURCE: &'static str = "Moraru, Andersen and Kaminsky, SOSP 2013; Ryabinin, Gotsman and Sutra, OPODIS 2025";
    /// Empty, because the option `object` determines which checks `report` runs.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = judge::CONSISTENCY_CHECKS;
    const MARKS: &'static [&'static str] = recovery::MARKS;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[report::Measure::METRICS];
    const UNDECIDED_METRIC: Option<&'static str> = Some("epaxos.unexecuted");
    const SCENARIOS: &'static [&'static str] = &[
        "epaxos/conflict.toml",
        "epaxos/recovery.toml",
        "epaxos/regions.toml",
        "epaxos/two-commands.toml",
        "epaxos/swarm.toml",
        "epaxos/recovery-swarm.toml",
        "epaxos/stress-swarm.toml",
        "epaxos/lock-swarm.toml",
        "epaxos/far-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        // A coordinator asks for patience only when a round outlasts `resend`, so the two must grow together.
        rules.tunes("recovery-timeout", Tuning::ResendInterval);
        rules.never_draw(&[ADAPTIVE_RESEND.name]);
        let outlasts_commit = custom("recovery-timeout above two round trips and three forced writes", |scope| {
            scope.number("recovery-timeout") > usual_time(scope, 2, 3)
        });
        rules.promise(PROGRESS, outlasts_commit);
        rules.promise(PROGRESS, unlimited_queues());
    }

    fn request(options: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        options.object.request(number, operation)
    }

    fn history(options: &Settings) -> HistoryAdapter<Replica> {
        judge::history_adapter(options.object)
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(options: &Settings) -> bool {
        options.object.has_values()
    }
}
