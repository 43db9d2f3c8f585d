//! Balances that must not fall below zero, with as little coordination as that allows (Li et al., "Making geo-replicated systems
//! fast as possible, consistent when necessary", OSDI 2012).
//!
//! Deposits commute, so they and reads take the *local path* ([`crate::update_log`]). Withdrawals do not, so they take the
//! *coordinated path*, on which Raft orders them ([`accounts`]). Each node also has a mode, which follows from the peers that it
//! hears ([`modes`]).

mod accounts;
mod actions;
mod actor;
mod invariants;
mod message;
mod modes;
mod options;
mod report;

use crate::conditions::links_carry_long_messages;
use crate::log_claims::VERSIONS_TRUE;
use crate::resending::{enough_patience, slow_round_trip_ns};
use crate::steps::excuse_lies_and_lost_disks;
use crate::sums;
use actor::Node;
pub(crate) use options::Mistake;
use options::Settings;
use quorate::machine::Request;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, custom};
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Counter;

    const NAME: &'static str = "adaptive-store";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str =
        "balances with local deposits and withdrawals through Raft; a node that is cut off buffers deposits and catches up later";
    const SOURCE: &'static str = "Li et al. 2012 (RedBlue consistency); Ongaro and Ousterhout 2014 (Raft)";
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Answers, &["never-overdrawn", "deposits-visible", "paths-kept"]),
        (Cases::Records, &["versions-true"]),
        (Cases::Writes, &["counted-once"]),
        (Cases::Facts(&["elected"]), &["leader-actions"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "stores/adaptive-store-modes.toml",
        "stores/adaptive-store-outage.toml",
        "stores/adaptive-store-paths.toml",
        "stores/adaptive-store-share.toml",
        "stores/adaptive-store-swarm.toml",
        "course/fund.toml",
    ];

    fn request(_: &Settings, _: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Read { key } => Ok(Request::Read(key)),
            ClientOperation::Update { key, amount } => Ok(Request::Add(key, sums::validate_amount(amount)?)),
            ClientOperation::Remove { key, amount } => Ok(Request::Add(key, -sums::validate_amount(amount)?)),
            _ => Err(format!("the protocol does not support {}; use reads, updates and removes", operation.name())),
        }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&["strong-keys-linearizable"], above("strong-keys", 0));
        rules.promise(&["converges", "counted-once"], links_carry_long_messages());
        rules.promise(&["answered"], enough_patience());
        rules.promise(
            &["answered", "adaptive.behind"],
            custom(
                "an unreachable-after of at least 3 intervals, so that one late or lost version does not cut a node off",
                |scope| scope.number("unreachable-after") >= 3.0 * scope.number("interval"),
            ),
        );
        rules.promise(
            &["answered", "converges", "counted-once"],
            custom("an election-min of at least 2 heartbeats and a slow round trip", |scope| {
                scope.number("election-min") >= 2.0 * scope.number("heartbeat") + slow_round_trip_ns(scope)
            }),
        );
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
        excuse_lies_and_lost_disks(report, &[VERSIONS_TRUE, invariants::PATHS_KEPT]);
    }
}
