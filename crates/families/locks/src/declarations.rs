//! Declares the four lock services as protocols. They share one actor, and differ in their options, checks and planted mistakes
//! (deliberate bugs). In each, *holders* acquire a lock in order to access a *resource*, which runs on the last node.

use super::checks::{FENCING_TOKENS, MUTUAL_EXCLUSION, SECTIONS_DISJOINT};
use super::options::{FailoverOptions, Guard, Mistake, Options, RaftOptions, RestartPolicy, Service, limit_server_count};
use super::renewal::{RENEW, RenewingNode};
use super::{promises, report};
use quorate::job::Job;
use quorate::options::{Field, OptionError, OptionRules, Options as _, Variants};
use quorate::prelude::*;
use quorate::settings::check_first_leader;

/// The mistake's entry in the protocol registry.
const fn variant_info(mistake: Mistake) -> Variant {
    <Mistake as Variants>::VARIANTS[mistake as usize]
}

/// Expands to the associated items that are identical in all four `Declaration` impls, given the service's promises.
macro_rules! common_declaration_items {
    ($declare_promises:path) => {
        type Actor = RenewingNode;
        type Object = objects::Counter;

        const FAMILY: &'static str = "locks";
        const UPDATES_WAIT_FOR_TIMER: bool = true;
        const METRICS: &'static [MetricInfo] = report::METRICS;
        const OPTIONS: &'static [Field] = Self::FIELDS;

        fn declare_rules(rules: &mut OptionRules) {
            rules.include::<Options>();
            $declare_promises(rules);
        }

        fn report(run: &RunView<'_, RenewingNode>, report: &mut Report) {
            report::report(run, report);
        }
    };
}

#[derive(Clone, Options)]
pub(super) struct LeaseLock {
    /// How the resource protects itself against a lock holder whose lease has expired.
    #[option(default = Guard::Fencing)]
    guard: Guard,
    #[option(group)]
    common: Options,
    #[option(field = RENEW)]
    renew_interval: Nanos,
}

const EXCLUSION_CASES: CasesOfChecks = (Cases::Facts(&["acquired"]), &["mutual-exclusion", "lemmas"]);
const TOKEN_CASES: CasesOfChecks = (Cases::Facts(&["acquired"]), &["fencing-tokens"]);
const SECTION_CASES: CasesOfChecks = (Cases::Facts(&["accepted"]), &["sections-apart"]);
const GRANT_CASES: CasesOfChecks = (Cases::Facts(&["granted"]), &["leader-actions"]);
/// For the services that elect a leader.
const CASES: &[CasesOfChecks] =
    &[EXCLUSION_CASES, TOKEN_CASES, SECTION_CASES, (Cases::Facts(&["granted", "elected"]), &["leader-actions"])];

impl Declaration for LeaseLock {
    common_declaration_items!(promises::declare_common);

    const NAME: &'static str = "lease-lock";
    const SUMMARY: &'static str = "one server grants leases with increasing fencing tokens, and logs each grant";
    const SOURCE: &'static str = "Gray and Cheriton 1989; Kleppmann, How to do distributed locking, 2016";
    const CHECKS: &'static [CheckInfo] = &[MUTUAL_EXCLUSION, SECTIONS_DISJOINT, FENCING_TOKENS];
    const TIMED_CHECKS: &'static [&'static str] = &["mutual-exclusion"];
    const CASES: &'static [CasesOfChecks] = &[EXCLUSION_CASES, TOKEN_CASES, SECTION_CASES, GRANT_CASES];
    const VARIANTS: &'static [Variant] = &[
        variant_info(Mistake::NoFencing),
        variant_info(Mistake::UnfencedReads),
        variant_info(Mistake::ResourceForgetsToken),
        variant_info(Mistake::CountsLeaseFromGrant),
        variant_info(Mistake::NoDriftAllowance),
        variant_info(Mistake::ReleaseIgnoresOwner),
        variant_info(Mistake::GrantBeforeSync),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] = &[
        "locks/fencing.toml",
        "locks/no-fencing.toml",
        "locks/long-work.toml",
        "locks/renewal.toml",
        "course/tab.toml",
        "course/asleep.toml",
        "locks/cost.toml",
        "locks/pauses.toml",
        "locks/lease-swarm.toml",
        "museum/lock-no-fencing.toml",
    ];

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        let LeaseLock { guard, common, renew_interval } = Self::from_job(job)?;
        Ok(Options { guard, renew_interval, ..common })
    }
}

#[derive(Clone, Options)]
pub(super) struct ReplicatedLock {
    /// Number of lock servers, which run on the first nodes. Capped at `nodes` - 1, because the last node runs the resource.
    #[option(name = "servers", default = 2, range = 1..=1_000)]
    server_count: u32,
    /// How the resource protects itself against a lock holder whose lease has expired.
    #[option(default = Guard::CheckAndSet)]
    guard: Guard,
    #[option(group)]
    common: Options,
    #[option(group)]
    failover: FailoverOptions,
    #[option(field = RENEW)]
    renew_interval: Nanos,
}

impl Declaration for ReplicatedLock {
    common_declaration_items!(promises::declare_replicated);

    const NAME: &'static str = "replicated-lock";
    const SUMMARY: &'static str = "a primary grants leases and replicates them asynchronously; a failover may lose grants";
    const SOURCE: &'static str = "Redis documentation, Distributed locks with Redis";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[MUTUAL_EXCLUSION, SECTIONS_DISJOINT, FENCING_TOKENS];
    const TIMED_CHECKS: &'static [&'static str] = &["mutual-exclusion"];
    const CASES: &'static [CasesOfChecks] = CASES;
    const VARIANTS: &'static [Variant] = &[variant_info(Mistake::BackupGrants), variant_info(Mistake::ReexecutesDuplicateRead)];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] = &["locks/failover.toml", "locks/replicated-swarm.toml"];

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        let ReplicatedLock { server_count, guard, common, failover, renew_interval } = Self::from_job(job)?;
        let server_count = limit_server_count(server_count, job);
        check_first_leader(job, server_count, "servers")?;
        Ok(Options { guard, server_count, service: Service::Replicated(failover), renew_interval, ..common })
    }
}

#[derive(Clone, Options)]
pub(super) struct RaftLock {
    /// Number of lock servers, which run on the first nodes. Capped at `nodes` - 1, because the last node runs the resource.
    #[option(name = "servers", default = 3, range = 1..=1_000)]
    server_count: u32,
    /// How the resource protects itself against a lock holder whose lease has expired.
    #[option(default = Guard::Fencing)]
    guard: Guard,
    #[option(group)]
    common: Options,
    #[option(group)]
    raft: RaftOptions,
    #[option(field = RENEW)]
    renew_interval: Nanos,
}

fn declare_raft_rules(rules: &mut OptionRules) {
    rules.include::<RaftOptions>();
    promises::declare_raft(rules);
}

impl Declaration for RaftLock {
    common_declaration_items!(declare_raft_rules);

    const NAME: &'static str = "raft-lock";
    const SUMMARY: &'static str = "a Raft cluster commits each lease, so fencing tokens keep increasing across leader changes";
    const SOURCE: &'static str = "Burrows, The Chubby lock service, 2006; Ongaro and Ousterhout 2014";
    const CHECKS: &'static [CheckInfo] = &[MUTUAL_EXCLUSION, SECTIONS_DISJOINT, FENCING_TOKENS];
    const TIMED_CHECKS: &'static [&'static str] = &["mutual-exclusion"];
    const CASES: &'static [CasesOfChecks] = CASES;
    const VARIANTS: &'static [Variant] =
        &[variant_info(Mistake::GrantBeforeCommit), variant_info(Mistake::NewLeaderIgnoresLeases)];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] =
        &["locks/raft-failover.toml", "locks/server-crashes.toml", "locks/raft-swarm.toml", "course/deputy.toml"];

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        let RaftLock { server_count, guard, common, raft, renew_interval } = Self::from_job(job)?;
        Ok(Options {
            guard,
            server_count: limit_server_count(server_count, job),
            service: Service::Raft(raft),
            renew_interval,
            ..common
        })
    }
}

#[derive(Clone, Options, Debug)]
pub(super) struct Redlock {
    /// Number of lock servers, which run on the first nodes. Capped at `nodes` - 1, because the last node runs the resource.
    #[option(name = "servers", default = 5, range = 1..=1_000)]
    server_count: u32,
    /// How the resource protects itself against a lock holder whose lease has expired.
    #[option(default = Guard::CheckAndSet)]
    guard: Guard,
    #[option(group)]
    common: Options,
    /// When a restarted server resumes granting locks. A crash erases the server's locks.
    #[option(default = RestartPolicy::Delayed)]
    restart: RestartPolicy,
    #[option(field = RENEW)]
    renew_interval: Nanos,
}

impl Declaration for Redlock {
    common_declaration_items!(promises::declare_redlock);

    const NAME: &'static str = "redlock";
    const SUMMARY: &'static str = "a holder needs leases from a majority of independent servers; its token is a random value";
    const SOURCE: &'static str = "Redis documentation, Distributed locks with Redis; Sanfilippo, Is Redlock safe?, 2016";
    const CHECKS: &'static [CheckInfo] = &[MUTUAL_EXCLUSION, SECTIONS_DISJOINT];
    const TIMED_CHECKS: &'static [&'static str] = &["mutual-exclusion"];
    const CASES: &'static [CasesOfChecks] = &[EXCLUSION_CASES, SECTION_CASES, GRANT_CASES];
    const VARIANTS: &'static [Variant] = &[
        variant_info(Mistake::CountsLeaseFromGrant),
        variant_info(Mistake::CountsDuplicateGrants),
        variant_info(Mistake::DelayFromZero),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const SCENARIOS: &'static [&'static str] = &[
        "locks/redlock-clock-jump.toml",
        "locks/redlock-restart.toml",
        "locks/redlock-late-grants.toml",
        "locks/redlock-random-tokens.toml",
        "locks/clock-faults.toml",
        "locks/redlock-swarm.toml",
    ];

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        let Redlock { server_count, guard, common, restart, renew_interval } = Self::from_job(job)?;
        Ok(Options {
            guard,
            server_count: limit_server_count(server_count, job),
            service: Service::Redlock(restart),
            renew_interval,
            ..common
        })
    }
}
