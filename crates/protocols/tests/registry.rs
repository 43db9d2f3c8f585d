//! Runs every protocol of the registry under the same faults and workloads. Correct protocols must pass all checks in every
//! driver, and each planted variant must fail the check that it names. A new registry entry is tested without further code.

use crate::common::{WORLDS, World, all_settings, default_options, needs_other_options};
use quorate_check::Verdict;
use quorate_engine::explore::SearchBounds;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_protocols::options::{Value, Values};
use quorate_protocols::registry::{
    ClientOperation, Job, Protocol, Report, ReportDetail, ScheduledOperation, Variant, find, protocols,
};

/// The number of seeds for each protocol and world.
const SEEDS: u64 = 100;
/// With this seed, the clock of n0 is ahead of that of n1. A search uses the seed only for clocks.
const CLOCKS_SEED: u64 = 1;

/// Checks that apply only without crashes and message loss.
const CALM_WORLD_ONLY_CHECKS: &[&str] = &["commit-when-calm", "served", "one-leader"];

/// Asserts that a correct protocol passes its checks, and that the report contains what the registry entry promises.
fn assert_clean(protocol: &Protocol, world: World, seed: u64, values: &Values, report: &Report) {
    let name = format!("{} in {world:?}", protocol.name);
    for check in &report.checks {
        // With its default options, a protocol must pass all of its checks, except those that apply only to other objects or to
        // calm worlds.
        let needs_other_world = needs_other_options(protocol, check.name) || CALM_WORLD_ONLY_CHECKS.contains(&check.name);
        let must_pass = *values == default_options(protocol) && !needs_other_world;
        let must_be_ok = must_pass || !matches!(check.verdict, Verdict::NotJudged(_));
        let expected = if must_be_ok { "ok" } else { "not-judged" };
        assert_eq!(check.verdict.name(), expected, "{name} seed {seed}: {}: {}", check.name, check.verdict.evidence());
    }
    let judged: Vec<&str> = report.checks.iter().map(|check| check.name).collect();
    for check in protocol.checks {
        assert!(judged.contains(&check.name), "{name} says that it is judged by {}, but {judged:?} is all there is", check.name);
    }
    assert_eq!(judged.len(), protocol.checks.len(), "{name} is judged by more than it says: {judged:?}");
    for (metric, value) in &report.metrics {
        assert!(value.is_finite(), "{name}: {metric} is {value}");
        assert!(protocol.metrics.iter().any(|info| info.name == *metric), "{name}: {metric} is not among its metrics");
    }
    let is_verified = protocol.checks.iter().any(|check| check.name == "verified");
    assert!(report.outcome.verified > 0 || !is_verified, "{name} seed {seed}");
    assert!(report.outcome.mismatches.is_empty(), "{name} seed {seed}");
    if world == World::Partition {
        assert!(
            report.outcome.strikes.iter().all(|strike| strike.was_applied() && strike.changed_count > 0),
            "{name}: every fault has an effect"
        );
        let unknown = report.outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Unknown).count();
        assert!(report.outcome.convergence.unacknowledged as usize <= unknown, "{name} seed {seed}");
    }
}

#[test]
fn correct_protocols_pass_all_checks_and_are_deterministic() {
    for protocol in protocols() {
        for (world, seed) in worlds_and_seeds(0..SEEDS) {
            let values = default_options(protocol);
            let report = world.run(protocol, seed, &values, "right");
            assert_clean(protocol, world, seed, &values, &report);
            let repeated = world.run(protocol, seed, &values, "right");
            assert_eq!(report.outcome.digest, repeated.outcome.digest, "{} in {world:?} seed {seed}", protocol.name);
            assert_eq!(report.evidence, repeated.evidence, "{} in {world:?} seed {seed}", protocol.name);
        }
    }
}

/// All pairs of a world with faults and a seed.
fn worlds_and_seeds(seeds: std::ops::Range<u64>) -> impl Iterator<Item = (World, u64)> {
    WORLDS.into_iter().flat_map(move |world| seeds.clone().map(move |seed| (world, seed)))
}

#[test]
fn every_check_is_judged_in_some_setting() {
    for protocol in protocols() {
        let passed_checks = |report: Report| report.checks.into_iter().filter(|check| check.verdict == Verdict::Ok);
        let run_in_worlds = |values| [World::Partition, World::Calm].map(|world| world.run(protocol, 1, &values, "right"));
        let reports = all_settings(protocol).into_iter().flat_map(run_in_worlds);
        let names: Vec<&str> = reports.flat_map(passed_checks).map(|check| check.name).collect();
        for check in protocol.checks {
            assert!(names.contains(&check.name), "{} is never judged by {}", protocol.name, check.name);
        }
    }
}

#[test]
fn correct_protocols_pass_all_checks_in_every_setting() {
    for protocol in protocols() {
        for (index, values) in all_settings(protocol).iter().enumerate() {
            for (world, seed) in worlds_and_seeds(0..10) {
                let seed = 1_000 + 10 * index as u64 + seed;
                assert_clean(protocol, world, seed, values, &world.run(protocol, seed, values, "right"));
            }
        }
    }
}

#[test]
fn replays_match_their_runs() {
    for protocol in protocols() {
        let variants = protocol.variants.iter().map(|variant| variant.name).chain(["right"]);
        for variant in variants {
            for (world, seed) in worlds_and_seeds(0..20) {
                let (setup, workload, values) = (world.setup(seed), world.workload(seed), default_options(protocol));
                let job = Job {
                    setup: &setup,
                    options: &values,
                    variant,
                    workload: &workload,
                    text: None,
                    keep: ReportDetail::Evidence,
                };
                let replayed = (protocol.replay)(&job).expect("the job runs");
                assert_eq!(replayed.difference, None, "{} {variant} in {world:?} seed {seed}", protocol.name);
                assert!(replayed.steps > 10, "{} {variant} in {world:?} seed {seed}", protocol.name);
            }
        }
    }
}

/// Mistakes in replication have an effect only when data types send deltas or operations, or lose a disk. In these tests, data
/// types send states and keep their disks.
fn needs_other_replication(protocol: &Protocol, variant: &str) -> bool {
    protocol.family == "crdt" && ["delta-gap", "counter-dup-op", "actor-id-reuse"].contains(&variant)
}

/// Variants that these worlds do not reveal. The swarm scenarios of their protocols do.
///
/// - Data types: the mistakes need removals, resets or positions in a text, but here clients only add and read.
/// - Commit: locks that are released too early show only in transactions on lists.
/// - Paxos: accepting a lower ballot does harm only if several proposers compete and some messages are late.
/// - Raft: the mistakes need frequent changes of the leader, other options than the defaults, or operators.
/// - Mutual exclusion: waiting forever is judged only without crashes, but here nodes crash.
/// - Unique ids: by default they come from a counter, not from blocks or clocks.
/// - Broadcast: relays and majorities matter only if a node never returns, but here all nodes return with their disks and repeat
///   their messages.
/// - Sequencer: one half of the nodes must hear the old sequencer after the other half has switched to a new one.
/// - Elections: bully and ring promise one leader only without loss, and every crashed node returns here. The mistakes of leases
///   need clocks that drift much, late grants, or a restart in a partial partition.
/// - Locks: a holder must be delayed for longer than its lease, a message must be late by as much, or a holder must
///   outlive a restart of most servers.
/// - Byzantine agreement: the mistakes need a liar, or a replica that never returns.
const NOT_CAUGHT_HERE: &[(&str, &str)] = &[
    ("resettable-counter", "pncounter-reset"),
    ("mv-register", "vv-per-server"),
    ("or-set", "orset-no-tombstone"),
    ("or-set", "tombstone-doomstone"),
    ("shopping-cart", "remove-first"),
    ("shopping-cart", "clamp"),
    ("text", "sort-by-id"),
    ("two-phase-commit", "early-release"),
    ("paxos-commit", "vote-after-promise"),
    ("paxos", "accept-no-promise"),
    ("multi-paxos", "accept-no-promise"),
    ("raft", "commit-earlier-term"),
    ("raft", "vote-amnesia"),
    ("raft", "lease-without-bound"),
    ("raft", "relabel-queue"),
    ("raft", "change-before-own-term"),
    ("raft", "config-on-commit"),
    ("raft", "wiped-returns"),
    ("raft", "lease-from-answer"),
    ("suzuki-kasami", "forgetful"),
    ("maekawa", "no-inquiry"),
    ("maekawa", "overtaken-untold"),
    ("unique-ids", "block-reused"),
    ("unique-ids", "snowflake-steps-back"),
    ("unique-ids", "worker-reused"),
    ("reliable-broadcast", "no-relay"),
    ("uniform-broadcast", "delivers-before-majority"),
    ("fixed-sequencer", "no-seal"),
    ("bully", "no-halt"),
    ("bully", "waits-forever"),
    ("ring-election", "duplicate-ids"),
    ("ring-election", "no-skip"),
    ("lease-election", "no-drift-margin"),
    ("lease-election", "grants-after-restart"),
    ("lease-election", "counts-released"),
    ("lease-lock", "no-fencing"),
    ("lease-lock", "unfenced-reads"),
    ("lease-lock", "resource-forgets-token"),
    ("lease-lock", "validity-from-grant"),
    ("lease-lock", "no-drift-allowance"),
    ("replicated-lock", "duplicate-read-marks"),
    ("redlock", "validity-from-grant"),
    ("redlock", "delay-from-boot"),
    ("pbft", "first-answer"),
    ("pbft", "unchecked-request"),
    ("pbft", "unchecked-vote"),
    ("pbft", "unchecked-new-view"),
    ("hotstuff", "first-answer"),
    ("hotstuff", "unchecked-request"),
    ("hotstuff", "no-lock"),
    ("hotstuff", "unchecked-certificate"),
    ("chained-hotstuff", "no-lock"),
    ("chained-hotstuff", "unchecked-certificate"),
    ("chained-hotstuff", "rotate-every-view"),
];

/// Whether no check catches the mistake, because it only delays answers. The museum's scenarios expect answers in time.
fn only_delays(protocol: &Protocol, variant: &Variant) -> bool {
    let is_check = protocol.checks.iter().any(|check| check.name == variant.caught_by);
    assert!(is_check || variant.caught_by == "availability.longest_gap", "{} is caught by {}", variant.name, variant.caught_by);
    !is_check
}

#[test]
fn planted_variants_are_caught() {
    let mut missed = Vec::new();
    for protocol in protocols() {
        let is_caught_here =
            |variant: &&Variant| !needs_other_replication(protocol, variant.name) && !only_delays(protocol, variant);
        for variant in protocol.variants.iter().filter(is_caught_here) {
            // Alternates between the worlds, because most variants are caught with one of the first seeds.
            let caught = (0..SEEDS).flat_map(|seed| WORLDS.map(|world| (world, seed))).find(|&(world, seed)| {
                let report = world.run(protocol, seed, &default_options(protocol), variant.name);
                let check = report.checks.iter().find(|check| check.name == variant.caught_by);
                check.expect("the check is judged").verdict.name() == "violation"
            });
            println!("{} {}: {} in {caught:?}", protocol.name, variant.name, variant.caught_by);
            if caught.is_none() {
                missed.push((protocol.name, variant.name));
            }
        }
    }
    assert_eq!(sorted(&missed), sorted(NOT_CAUGHT_HERE));
}

fn sorted<'a>(variants: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    let mut sorted = variants.to_vec();
    sorted.sort_unstable();
    sorted
}

/// Explores the schedules of a few replicas that have different clocks and get two updates at two replicas. The search ignores
/// times.
fn search(protocol: &Protocol, nodes: u32, variant: &str, bounds: &SearchBounds) -> quorate_engine::explore::SearchResult {
    let mut setup = World::Partition.setup(1);
    setup.nodes = nodes;
    setup.clocks[0].nodes = NodeSet::range(0, nodes);
    setup.faults.clear();
    let mut values = default_options(protocol);
    if nodes < 3 && protocol.options.iter().any(|field| field.name == "failover") {
        values.set("failover", Value::Choice("none"));
    }
    if nodes < 3 && protocol.options.iter().any(|field| field.name == "faults") {
        values.set("faults", Value::Integer(0));
    }
    if protocol.options.iter().any(|field| field.name == "fanout") {
        values.set("fanout", Value::Integer(1));
    }
    let update = |to, amount| ScheduledOperation {
        at: Time::ZERO,
        client: 0,
        to: NodeId(to),
        ask: ClientOperation::Update { key: 1, amount },
        timeout: None,
    };
    let workload = [update(0, 2), update(1, 3)];
    setup.seed = CLOCKS_SEED;
    let job = Job { setup: &setup, options: &values, variant, workload: &workload, text: None, keep: ReportDetail::Evidence };
    (protocol.explore)(&job, bounds).expect("the job is explored")
}

/// Variants that no search of this size finds.
///
/// - Data types, gossip and flooding: replicas that never converge violate no property in any single state, only at the end.
/// - Primary-backup: the pair must be up, both nodes must crash, and one must lead again, which takes at least 19 steps.
/// - Two-phase commit: the coordinator must decide, crash and recover, or a participant must time out. Locks that are released
///   too early show only in transactions on lists.
/// - Three-phase commit: the phases take six steps, and only then can a timeout do harm.
/// - Paxos Commit: two nodes have one acceptor, with which the protocol decides like two-phase commit.
/// - Paxos: three proposals must follow each other, or time must pass.
/// - Mutual exclusion: the owner of a duplicate token must make another request. Waiting forever is not visible in a state.
/// - Unique ids: they come from a counter here.
/// - Coordination patterns: a node must speak for a third one, time out, or crash and never resume its work.
/// - Broadcast: messages of one sender cannot overtake each other, and two processes cannot make a third one wait. Agreement is
///   checked at the end. A second delivery after a crash needs a first one, and so acknowledgements or an election.
/// - Token ring: the token must go round before a duplicate does harm, a second token must be created, or a third message must be
///   stable above a gap.
/// - Sequencer: it must be silent for several heartbeats before another node takes over, or a third message must be stable above
///   a gap.
/// - Elections: overlapping leaders and agreement are judged at the end of a run. Two leaders of an epoch need two full ballots.
/// - Locks: the checks run after a run, because they compare leases with true time.
/// - Byzantine agreement: the mistakes need a liar, a view change or more nodes.
const NOT_FOUND_BY_SEARCH: &[(&str, &str)] = &[
    ("gossip", "strict-timestamp"),
    ("flooding-broadcast", "no-resend"),
    ("flooding-broadcast", "no-resume"),
    ("resettable-counter", "pncounter-reset"),
    ("lww-register", "lww-skew"),
    ("mv-register", "vv-per-server"),
    ("or-set", "orset-no-tombstone"),
    ("or-set", "tombstone-doomstone"),
    ("shopping-cart", "cart-id"),
    ("shopping-cart", "remove-first"),
    ("shopping-cart", "clamp"),
    ("text", "sort-by-id"),
    ("replicated-tree", "tree-move-cycle"),
    ("hybrid-counter", "reset-loses"),
    ("coordination-pattern", "ack-early"),
    ("coordination-pattern", "silence-is-consent"),
    ("coordination-pattern", "leave-off"),
    ("state-sync", "no-repair"),
    ("primary-backup", "answer-before-sync"),
    ("primary-backup", "recover-without-replay"),
    ("primary-backup", "two-primaries"),
    ("two-phase-commit", "coordinator-forgets"),
    ("two-phase-commit", "unilateral-abort"),
    ("two-phase-commit", "early-release"),
    ("two-phase-commit", "prepared-amnesia"),
    ("three-phase-commit", "3pc-partition"),
    ("three-phase-commit", "precommit-amnesia"),
    ("paxos-commit", "acceptor-forgets"),
    ("paxos-commit", "leader-aborts-alone"),
    ("paxos-commit", "phase-one-ignored"),
    ("paxos-commit", "vote-after-promise"),
    ("paxos", "accept-no-promise"),
    ("multi-paxos", "accept-no-promise"),
    ("paxos", "state-ttl"),
    ("multi-paxos", "ballot-reuse"),
    ("multi-paxos", "state-ttl"),
    ("raft", "commit-earlier-term"),
    ("raft", "vote-amnesia"),
    ("raft", "truncate-always"),
    ("raft", "commit-past-match"),
    ("raft", "vote-by-length"),
    ("raft", "match-from-next"),
    ("raft", "local-read"),
    ("raft", "lease-without-bound"),
    ("raft", "read-before-own-term"),
    ("raft", "relabel-queue"),
    ("raft", "change-before-own-term"),
    ("raft", "config-on-commit"),
    ("raft", "wiped-returns"),
    ("raft", "lease-from-answer"),
    ("token-ring", "token-doubled"),
    ("token-ring", "regenerates-from-own"),
    ("token-ring", "delivers-unstable"),
    ("token-ring", "drops-gap"),
    ("moving-sequencer", "token-doubled"),
    ("moving-sequencer", "regenerates-from-own"),
    ("moving-sequencer", "delivers-unstable"),
    ("moving-sequencer", "drops-gap"),
    ("suzuki-kasami", "token-doubled"),
    ("suzuki-kasami", "forgetful"),
    ("maekawa", "no-inquiry"),
    ("maekawa", "overtaken-untold"),
    ("unique-ids", "block-reused"),
    ("unique-ids", "snowflake-steps-back"),
    ("unique-ids", "worker-reused"),
    ("reliable-broadcast", "no-relay"),
    ("uniform-broadcast", "delivers-before-majority"),
    ("uniform-broadcast", "forgets-delivered"),
    ("fifo-broadcast", "fifo-no-hold"),
    ("causal-broadcast", "causal-no-wait"),
    ("lamport-broadcast", "forgets-delivered"),
    ("consensus-broadcast", "delivers-before-commit"),
    ("fixed-sequencer", "sequencer-failover"),
    ("fixed-sequencer", "no-seal"),
    ("fixed-sequencer", "numbers-again"),
    ("fixed-sequencer", "delivers-unstable"),
    ("fixed-sequencer", "drops-gap"),
    ("sequencer-per-channel", "sequencer-failover"),
    ("sequencer-per-channel", "no-seal"),
    ("sequencer-per-channel", "numbers-again"),
    ("sequencer-per-channel", "delivers-unstable"),
    ("sequencer-per-channel", "drops-gap"),
    ("bully", "no-halt"),
    ("bully", "waits-forever"),
    ("bully", "ignores-rival"),
    ("ring-election", "duplicate-ids"),
    ("ring-election", "no-skip"),
    ("ring-election", "ignores-rival"),
    ("lease-election", "no-drift-margin"),
    ("lease-election", "counts-from-grant"),
    ("lease-election", "grants-after-restart"),
    ("lease-election", "counts-released"),
    ("consensus-election", "proposes-itself"),
    ("consensus-election", "acceptor-amnesia"),
    ("consensus-election", "ignores-rival"),
    ("lease-lock", "no-fencing"),
    ("lease-lock", "unfenced-reads"),
    ("lease-lock", "resource-forgets-token"),
    ("lease-lock", "validity-from-grant"),
    ("lease-lock", "no-drift-allowance"),
    ("lease-lock", "release-any"),
    ("lease-lock", "grant-before-sync"),
    ("replicated-lock", "backup-grants"),
    ("replicated-lock", "duplicate-read-marks"),
    ("raft-lock", "grant-before-commit"),
    ("raft-lock", "new-leader-expires"),
    ("redlock", "validity-from-grant"),
    ("redlock", "counts-duplicates"),
    ("redlock", "delay-from-boot"),
    ("pbft", "three-f"),
    ("pbft", "first-answer"),
    ("pbft", "unchecked-request"),
    ("pbft", "unchecked-vote"),
    ("pbft", "no-commit-phase"),
    ("pbft", "unchecked-new-view"),
    ("pbft", "no-null-requests"),
    ("hotstuff", "three-f"),
    ("hotstuff", "first-answer"),
    ("hotstuff", "unchecked-request"),
    ("hotstuff", "no-lock"),
    ("hotstuff", "unchecked-certificate"),
    ("chained-hotstuff", "three-f"),
    ("chained-hotstuff", "no-lock"),
    ("chained-hotstuff", "unchecked-certificate"),
    ("chained-hotstuff", "one-chain"),
    ("chained-hotstuff", "rotate-every-view"),
];

#[test]
fn searches_find_planted_variants_and_nothing_in_correct_protocols() {
    let bounds = |states| SearchBounds { depth: 8, states, losses: 1, duplications: 1, crashes: 1 };
    for protocol in protocols() {
        for (nodes, states) in [(2, 60_000), (3, 20_000)] {
            let explored = search(protocol, nodes, "right", &bounds(states));
            let name = format!("{} on {nodes} nodes", protocol.name);
            println!("{name}: {} states, {} transitions, complete {}", explored.states, explored.transitions, explored.complete);
            assert_eq!(explored.violation, None, "{name}");
            assert!(explored.states > 10, "{name}");
        }
        let is_searched = |variant: &&Variant| {
            !needs_other_replication(protocol, variant.name)
                && !only_delays(protocol, variant)
                && !NOT_FOUND_BY_SEARCH.contains(&(protocol.name, variant.name))
        };
        for variant in protocol.variants.iter().filter(is_searched) {
            let explored = search(protocol, 2, variant.name, &bounds(60_000));
            let step_count = explored.violation.as_ref().map(|(_, path)| path.len());
            println!("{} {}: {} states, violation after {step_count:?} steps", protocol.name, variant.name, explored.states);
            assert!(step_count.is_some(), "no search finds {} of {}", variant.name, protocol.name);
        }
    }
    let is_planted = |(name, variant): &(&str, &str)| {
        find(name).is_some_and(|protocol| protocol.variants.iter().any(|planted| planted.name == *variant))
    };
    assert!(NOT_FOUND_BY_SEARCH.iter().all(is_planted), "the list contains only planted variants");
}
