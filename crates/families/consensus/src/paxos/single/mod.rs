//! Single-decree Paxos (Lamport, "Paxos made simple", §2). Each key is an independent instance; every node is proposer, acceptor
//! and learner. Clients see write-once registers: an update proposes its value and returns the chosen value, and a read returns
//! the chosen value, if any.
//!
//! | paper | implementation |
//! |---|---|
//! | prepare request, promise (§2.2, phase 1) | [`message::Message::Prepare`], [`message::Message::Promise`] |
//! | accept request (§2.2, phase 2) | [`message::Message::Accept`], [`message::Message::Accepted`] |
//! | "inform the proposer, who should then abandon its proposal" (§2.2) | [`message::Message::Refuse`], then a random backoff |
//! | distinguished learner (§2.3) | the proposer counts acceptances and announces the result: [`message::Message::Chosen`] |
//! | a learner that missed the outcome "can have a proposer issue a proposal" (§2.3) | `catch_up` in module `learner` |
//!
//! Learners that missed chosen values fetch them from other learners in batches.

mod actions;
mod costs;
mod learner;
mod lemmas;
pub mod message;
pub mod node;
mod options;
mod proposer;
mod report;
mod state;

use super::options::Mistake;
use super::quorums::{self};
use crate::PROGRESS;
use crate::assumptions::{unlimited_queues, usual_time};
use node::Paxos;
use options::Options;
use quorate::candidate_backoff::declare_candidate_backoff;
use quorate::machine::Request;
use quorate::objects::unsupported_message;
use quorate::options::conditions::custom;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_harness::objects::KeyValue;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Paxos>();

impl Declaration for Paxos {
    type Actor = Paxos;
    type Object = KeyValue;

    const NAME: &'static str = "paxos";
    const FAMILY: &'static str = "consensus";
    const SUMMARY: &'static str = "for each key a majority of acceptors chooses one value, whichever node proposes it";
    const SOURCE: &'static str = "Lamport, \"Paxos Made Simple\", 2001";
    /// Empty, because `report` runs the two history checks itself, so that the client history is built only once.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const VARIANTS: &'static [Variant] = &[
        Mistake::AcceptNoPromise.variant(),
        Mistake::AcceptorAmnesia.variant(),
        Mistake::BallotReuse.variant(),
        Mistake::StateTtl.variant(),
        Mistake::ForceDecisions.variant(),
        Mistake::WaitForExtraAcceptor.variant(),
        Mistake::ForgottenTimer.variant(),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "paxos/dueling.toml",
        "paxos/swarm.toml",
        "paxos/flexible.toml",
        "paxos/flexible-swarm.toml",
        "museum/paxos-accept-no-promise.toml",
        "museum/paxos-acceptor-amnesia.toml",
        "museum/paxos-ballot-reuse.toml",
        "museum/paxos-state-ttl.toml",
        "course/number.toml",
        "course/duel.toml",
        "paxos/cost-swarm.toml",
        "paxos/recovery-cost-swarm.toml",
        "paxos/distance-cost-swarm.toml",
        "paxos/stress-swarm.toml",
        "paxos/initial-swarm.toml",
        "paxos/loss-swarm.toml",
        "paxos/far-swarm.toml",
        "paxos/by-hand.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        quorate_harness::options::reach::declare_narrower_updates(rules, report::narrower_updates);
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        declare_candidate_backoff(rules);
        rules.tunes("retry-min", Tuning::ResendInterval);
        rules.tunes("retry-max", Tuning::ResendInterval);
        rules.tunes("group-commit", Tuning::GroupCommit);
        quorums::declare_rules(rules);
        let outlasts_ballot = custom("retry-max above two round trips and three forced writes", |scope| {
            scope.number("retry-max") > usual_time(scope, 2, 3)
        });
        rules.promise(PROGRESS, outlasts_ballot);
        rules.promise(PROGRESS, unlimited_queues());
        // Otherwise two proposers can preempt each other forever ("Paxos made simple", §2.4).
        rules.promise(
            PROGRESS,
            custom("backoff-max above a round trip", |scope| scope.number("backoff-max") > usual_time(scope, 1, 0)),
        );
    }

    /// An update becomes a compare-and-set that succeeds only if the key is unset. Every update proposes a distinct value.
    fn request(_: &Options, operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Read { key } => Ok(Request::Read(key)),
            ClientOperation::Update { key, .. } => Ok(Request::Cas { key, expected: None, value: operation_number + 1 }),
            _ => Err(unsupported_message(operation)),
        }
    }

    fn report(run: &RunView<'_, Paxos>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &Options) -> bool {
        true
    }

    fn needs_past(check: &str) -> bool {
        !super::initial::CHECKS_WITHOUT_PAST.contains(&check)
    }
}
