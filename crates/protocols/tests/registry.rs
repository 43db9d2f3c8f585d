//! Runs every protocol of the registry under the same faults and workloads (a `World`). The correct variant, named "right", must
//! pass all checks in simulation, replay and exhaustive search. Each planted variant contains one deliberate mistake, and must
//! fail the check named in the variant's `caught_by`. A new registry entry is tested without further code.

use crate::common::{FAULTY_WORLDS, World, default_options, has_option, needs_other_options, option_variations};
use crate::script::{job, operation_at};
use quorate_check::Verdict;
use quorate_engine::NodeSet;
use quorate_engine::explore::{SearchBounds, SearchResult};
use quorate_engine::outcome::OperationStatus;
use quorate_protocols::options::{Value, Values};
use quorate_protocols::registry::{ClientOperation, Job, Protocol, Report, Variant, find, protocols};

/// The number of seeds for each protocol and world.
const SEED_COUNT: u64 = 100;
/// With this seed, the clock of n0 is ahead of the clock of n1. An exhaustive search uses the seed only to set the clocks.
const CLOCKS_SEED: u64 = 1;

/// Checks that apply only without crashes and message loss.
const FAULT_FREE_ONLY_CHECKS: &[&str] = &["commit-when-calm", "served", "one-leader"];

/// Asserts that a correct protocol passes its checks, and that the report has the checks and metrics that the protocol declares.
fn assert_report_is_correct(protocol: &Protocol, world: World, seed: u64, options: &Values, report: &Report) {
    let case = format!("{} in {world:?}", protocol.name);
    for check in &report.checks {
        // With its default options, a protocol must pass every check, except checks that need other options or a fault-free
        // world. In the remaining cases a check may also be "not-judged".
        let may_not_apply = needs_other_options(protocol, check.name) || FAULT_FREE_ONLY_CHECKS.contains(&check.name);
        let must_pass = *options == default_options(protocol) && !may_not_apply;
        let must_be_ok = must_pass || !matches!(check.verdict, Verdict::NotJudged(_));
        let expected = if must_be_ok { "ok" } else { "not-judged" };
        assert_eq!(check.verdict.name(), expected, "{case} seed {seed}: {}: {}", check.name, check.verdict.evidence());
    }
    let reported: Vec<&str> = report.checks.iter().map(|check| check.name).collect();
    for check in protocol.checks {
        assert!(reported.contains(&check.name), "{case} declares the check {}, but reports only {reported:?}", check.name);
    }
    assert_eq!(reported.len(), protocol.checks.len(), "{case} reports undeclared checks: {reported:?}");
    for (metric, value) in &report.metrics {
        assert!(value.is_finite(), "{case}: {metric} is {value}");
        assert!(protocol.metrics.iter().any(|info| info.name == *metric), "{case}: the metric {metric} is not declared");
    }
    // A protocol with the check "verified" has its incremental state digests compared with recomputed ones.
    let is_verified = protocol.checks.iter().any(|check| check.name == "verified");
    assert!(report.outcome.verified > 0 || !is_verified, "{case} seed {seed}");
    assert!(report.outcome.mismatches.is_empty(), "{case} seed {seed}");
    if world == World::Partition {
        let all_had_effect = report.outcome.strikes.iter().all(|fault| fault.was_applied() && fault.touched > 0);
        assert!(all_had_effect, "{case}: every fault must have an effect");
        let unknown_count = report.outcome.operations.iter().filter(|op| op.status == OperationStatus::Unknown).count();
        assert!(report.outcome.convergence.unacknowledged as usize <= unknown_count, "{case} seed {seed}");
    }
}

#[test]
fn correct_protocols_pass_all_checks_and_are_deterministic() {
    for protocol in protocols() {
        for (world, seed) in worlds_and_seeds(0..SEED_COUNT) {
            let options = default_options(protocol);
            let report = world.run(protocol, seed, &options, "right");
            assert_report_is_correct(protocol, world, seed, &options, &report);
            let repeated = world.run(protocol, seed, &options, "right");
            assert_eq!(report.outcome.digest, repeated.outcome.digest, "{} in {world:?} seed {seed}", protocol.name);
            assert_eq!(report.evidence, repeated.evidence, "{} in {world:?} seed {seed}", protocol.name);
        }
    }
}

/// All pairs of a world with faults and a seed.
fn worlds_and_seeds(seeds: std::ops::Range<u64>) -> impl Iterator<Item = (World, u64)> {
    FAULTY_WORLDS.into_iter().flat_map(move |world| seeds.clone().map(move |seed| (world, seed)))
}

#[test]
fn every_check_is_judged_in_some_setting() {
    for protocol in protocols() {
        let passed_checks = |report: Report| report.checks.into_iter().filter(|check| check.verdict == Verdict::Ok);
        let run_in_worlds = |options| [World::Partition, World::FaultFree].map(|world| world.run(protocol, 1, &options, "right"));
        let reports = option_variations(protocol).into_iter().flat_map(run_in_worlds);
        let passed_check_names: Vec<&str> = reports.flat_map(passed_checks).map(|check| check.name).collect();
        for check in protocol.checks {
            assert!(passed_check_names.contains(&check.name), "{}: no setting passes the check {}", protocol.name, check.name);
        }
    }
}

#[test]
fn correct_protocols_pass_all_checks_in_every_setting() {
    for protocol in protocols() {
        for (index, options) in option_variations(protocol).iter().enumerate() {
            for (world, seed) in worlds_and_seeds(0..10) {
                let seed = 1_000 + 10 * index as u64 + seed;
                assert_report_is_correct(protocol, world, seed, options, &world.run(protocol, seed, options, "right"));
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
                let (setup, workload, options) = (world.setup(seed), world.workload(seed), default_options(protocol));
                let job = Job { variant, ..job(&setup, &options, &workload) };
                let replayed = (protocol.replay)(&job).expect("the job must be valid");
                assert_eq!(replayed.difference, None, "{} {variant} in {world:?} seed {seed}", protocol.name);
                assert!(replayed.steps > 10, "{} {variant} in {world:?} seed {seed}", protocol.name);
            }
        }
    }
}

/// Whether the mistake shows only when a CRDT replicates deltas or operations, or loses a disk. In these tests, CRDTs replicate
/// full states and keep their disks.
fn needs_other_crdt_setup(protocol: &Protocol, variant: &str) -> bool {
    protocol.family == "crdt" && ["delta-gap", "counter-dup-op", "actor-id-reuse"].contains(&variant)
}

/// A list of (protocol name, names of some of that protocol's planted variants).
type VariantTable = &'static [(&'static str, &'static [&'static str])];

/// Planted variants that the simulated worlds do not expose. The protocols' own randomised (swarm) scenarios catch them.
///
/// - CRDTs: the mistakes need removals, resets or positions in a text, but here clients only add and read.
/// - Commit: releasing locks too early shows only in transactions on lists.
/// - Paxos: accepting a lower ballot does harm only if several proposers compete and some messages are late.
/// - Raft: the mistakes need frequent leader changes, non-default options, or admin commands.
/// - Mutual exclusion: starvation is checked only in runs without crashes, but here nodes crash.
/// - Unique ids: by default the ids come from a counter, not from blocks or clocks.
/// - Broadcast: relays and majorities matter only if a node stays down, but here all nodes restart with their disks and resend
///   their messages.
/// - Sequencer: half of the nodes must still hear the old sequencer after the other half has switched to a new one.
/// - Elections: bully and ring guarantee one leader only without message loss, and every crashed node restarts here. The lease
///   mistakes need large clock drift, late grants, or a restart during a partial partition.
/// - Locks: a holder or a message must be delayed for longer than a lease, or a holder must outlive a restart of most servers.
/// - Byzantine agreement: the mistakes need a byzantine replica, or one that stays down.
const NOT_CAUGHT_BY_SIMULATION: VariantTable = &[
    ("resettable-counter", &["pncounter-reset"]),
    ("mv-register", &["vv-per-server"]),
    ("or-set", &["orset-no-tombstone", "tombstone-doomstone"]),
    ("shopping-cart", &["remove-first", "clamp"]),
    ("text", &["sort-by-id"]),
    ("two-phase-commit", &["early-release"]),
    ("paxos-commit", &["vote-after-promise"]),
    ("paxos", &["accept-no-promise"]),
    ("multi-paxos", &["accept-no-promise"]),
    (
        "raft",
        &[
            "commit-earlier-term",
            "vote-amnesia",
            "lease-without-bound",
            "relabel-queue",
            "change-before-own-term",
            "config-on-commit",
            "wiped-returns",
            "lease-from-answer",
        ],
    ),
    ("suzuki-kasami", &["forgetful"]),
    ("maekawa", &["no-inquiry", "overtaken-untold"]),
    ("unique-ids", &["block-reused", "snowflake-steps-back", "worker-reused"]),
    ("reliable-broadcast", &["no-relay"]),
    ("uniform-broadcast", &["delivers-before-majority"]),
    ("fixed-sequencer", &["no-seal"]),
    ("bully", &["no-halt", "waits-forever"]),
    ("ring-election", &["duplicate-ids", "no-skip"]),
    ("lease-election", &["no-drift-margin", "grants-after-restart", "counts-released"]),
    ("lease-lock", &["no-fencing", "unfenced-reads", "resource-forgets-token", "validity-from-grant", "no-drift-allowance"]),
    ("replicated-lock", &["duplicate-read-marks"]),
    ("redlock", &["validity-from-grant", "delay-from-boot"]),
    ("pbft", &["first-answer", "unchecked-request", "unchecked-vote", "unchecked-new-view"]),
    ("hotstuff", &["first-answer", "unchecked-request", "no-lock", "unchecked-certificate"]),
    ("chained-hotstuff", &["no-lock", "unchecked-certificate", "rotate-every-view"]),
];

/// Whether the mistake only delays replies, so that no check catches it. The scenarios in `museum/` catch such a mistake with a
/// bound on the metric `availability.longest_gap`.
fn only_delays_replies(protocol: &Protocol, variant: &Variant) -> bool {
    let is_check = protocol.checks.iter().any(|check| check.name == variant.caught_by);
    assert!(is_check || variant.caught_by == "availability.longest_gap", "{}: unknown check {}", variant.name, variant.caught_by);
    !is_check
}

#[test]
fn planted_variants_are_caught() {
    let mut missed = Vec::new();
    for protocol in protocols() {
        let is_tested_here =
            |variant: &&Variant| !needs_other_crdt_setup(protocol, variant.name) && !only_delays_replies(protocol, variant);
        for variant in protocol.variants.iter().filter(is_tested_here) {
            let mut options = default_options(protocol);
            // This mistake needs logs of different lengths. Followers fall behind if they get one entry at a time.
            if variant.name == "vote-by-length" {
                options.set("batch", Value::Integer(1));
                options.set("pipeline", Value::Integer(1));
            }
            // Alternates between the worlds, because most variants are caught with one of the first seeds.
            let first_catch = (0..SEED_COUNT).flat_map(|seed| FAULTY_WORLDS.map(|world| (world, seed))).find(|&(world, seed)| {
                let report = world.run(protocol, seed, &options, variant.name);
                let check = report.checks.iter().find(|check| check.name == variant.caught_by);
                check.expect("the report must contain the check").verdict.name() == "violation"
            });
            println!("{} {}: {} in {first_catch:?}", protocol.name, variant.name, variant.caught_by);
            if first_catch.is_none() {
                missed.push((protocol.name, variant.name));
            }
        }
    }
    let mut expected: Vec<_> = protocol_variant_pairs(NOT_CAUGHT_BY_SIMULATION).collect();
    expected.sort_unstable();
    missed.sort_unstable();
    assert_eq!(missed, expected);
}

fn protocol_variant_pairs(table: VariantTable) -> impl Iterator<Item = (&'static str, &'static str)> {
    table.iter().flat_map(|&(protocol, variants)| variants.iter().map(move |&variant| (protocol, variant)))
}

/// Exhaustively explores the schedules of `node_count` replicas with skewed clocks. Nodes 0 and 1 each get one update. The
/// search ignores timing.
fn search(protocol: &Protocol, node_count: u32, variant: &str, bounds: &SearchBounds) -> SearchResult {
    let mut setup = World::Partition.setup(CLOCKS_SEED);
    setup.nodes = node_count;
    setup.clocks[0].nodes = NodeSet::range(0, node_count);
    setup.faults.clear();
    let mut options = default_options(protocol);
    if node_count < 3 && has_option(protocol, "failover") {
        options.set("failover", Value::Choice("none"));
    }
    if node_count < 3 && has_option(protocol, "faults") {
        options.set("faults", Value::Integer(0));
    }
    if has_option(protocol, "fanout") {
        options.set("fanout", Value::Integer(1));
    }
    let workload = [(0, 2), (1, 3)].map(|(to, amount)| operation_at(0, to, ClientOperation::Update { key: 1, amount }));
    (protocol.explore)(&Job { variant, ..job(&setup, &options, &workload) }, bounds).expect("the job must be valid")
}

/// Planted variants that a search of this size cannot find, with the reasons:
///
/// - CRDTs, gossip and flooding: a failure to converge is not visible in any single state, only at the end of a run.
/// - Primary-backup: both replicas must come up and then crash, and one must become primary again: at least 19 steps.
/// - Two-phase commit: the coordinator must decide, crash and recover, or a participant must time out. Locks that are released
///   too early show only in transactions on lists.
/// - Three-phase commit: the phases take six steps, and only then can a timeout do harm.
/// - Paxos Commit: two nodes give only one acceptor, so the protocol behaves like two-phase commit.
/// - Paxos: three proposals must follow each other, or time must pass.
/// - Mutual exclusion: the owner of a duplicate token must make another request. Starvation is not visible in a single state.
/// - Unique ids: the ids come from a counter here.
/// - Coordination patterns: a node must answer on behalf of a third node, time out, or crash and never resume its work.
/// - Broadcast: one sender's messages cannot overtake each other here, and causal delays need a third process. Agreement is
///   checked only at the end. A duplicate delivery after a crash needs a first delivery, which takes acks or an election.
/// - Token ring: the token must complete a round before a duplicate does harm, a second token must be created, or a third message
///   must become stable above a gap in the sequence.
/// - Sequencer: the sequencer must miss several heartbeats before another node takes over, or a third message must become stable
///   above a gap in the sequence.
/// - Elections: overlapping leaders and agreement are judged at the end of a run. Two leaders of an epoch need two full ballots.
/// - Locks: the checks run only at the end of a run, because they compare leases with true time.
/// - Byzantine agreement: the mistakes need a byzantine replica, a view change or more nodes.
const NOT_FOUND_BY_SEARCH: VariantTable = &[
    ("gossip", &["strict-timestamp"]),
    ("flooding-broadcast", &["no-resend", "no-resume"]),
    ("resettable-counter", &["pncounter-reset"]),
    ("lww-register", &["lww-skew"]),
    ("mv-register", &["vv-per-server"]),
    ("or-set", &["orset-no-tombstone", "tombstone-doomstone"]),
    ("shopping-cart", &["cart-id", "remove-first", "clamp"]),
    ("text", &["sort-by-id"]),
    ("replicated-tree", &["tree-move-cycle"]),
    ("hybrid-counter", &["reset-loses"]),
    ("coordination-pattern", &["ack-early", "silence-is-consent", "leave-off"]),
    ("state-sync", &["no-repair"]),
    ("primary-backup", &["answer-before-sync", "recover-without-replay", "two-primaries"]),
    ("two-phase-commit", &["coordinator-forgets", "unilateral-abort", "early-release", "prepared-amnesia"]),
    ("three-phase-commit", &["3pc-partition", "precommit-amnesia"]),
    ("paxos-commit", &["acceptor-forgets", "leader-aborts-alone", "phase-one-ignored", "vote-after-promise"]),
    ("paxos", &["accept-no-promise", "state-ttl"]),
    ("multi-paxos", &["accept-no-promise", "ballot-reuse", "state-ttl"]),
    (
        "raft",
        &[
            "commit-earlier-term",
            "vote-amnesia",
            "truncate-always",
            "commit-past-match",
            "vote-by-length",
            "match-from-next",
            "local-read",
            "lease-without-bound",
            "read-before-own-term",
            "relabel-queue",
            "change-before-own-term",
            "config-on-commit",
            "wiped-returns",
            "lease-from-answer",
        ],
    ),
    ("token-ring", &["token-doubled", "regenerates-from-own", "delivers-unstable", "drops-gap"]),
    ("moving-sequencer", &["token-doubled", "regenerates-from-own", "delivers-unstable", "drops-gap"]),
    ("suzuki-kasami", &["token-doubled", "forgetful"]),
    ("maekawa", &["no-inquiry", "overtaken-untold"]),
    ("unique-ids", &["block-reused", "snowflake-steps-back", "worker-reused"]),
    ("reliable-broadcast", &["no-relay"]),
    ("uniform-broadcast", &["delivers-before-majority", "forgets-delivered"]),
    ("fifo-broadcast", &["fifo-no-hold"]),
    ("causal-broadcast", &["causal-no-wait"]),
    ("lamport-broadcast", &["forgets-delivered"]),
    ("consensus-broadcast", &["delivers-before-commit"]),
    ("fixed-sequencer", &["sequencer-failover", "no-seal", "numbers-again", "delivers-unstable", "drops-gap"]),
    ("sequencer-per-channel", &["sequencer-failover", "no-seal", "numbers-again", "delivers-unstable", "drops-gap"]),
    ("bully", &["no-halt", "waits-forever", "ignores-rival"]),
    ("ring-election", &["duplicate-ids", "no-skip", "ignores-rival"]),
    ("lease-election", &["no-drift-margin", "counts-from-grant", "grants-after-restart", "counts-released"]),
    ("consensus-election", &["proposes-itself", "acceptor-amnesia", "ignores-rival"]),
    (
        "lease-lock",
        &[
            "no-fencing",
            "unfenced-reads",
            "resource-forgets-token",
            "validity-from-grant",
            "no-drift-allowance",
            "release-any",
            "grant-before-sync",
        ],
    ),
    ("replicated-lock", &["backup-grants", "duplicate-read-marks"]),
    ("raft-lock", &["grant-before-commit", "new-leader-expires"]),
    ("redlock", &["validity-from-grant", "counts-duplicates", "delay-from-boot"]),
    (
        "pbft",
        &[
            "three-f",
            "first-answer",
            "unchecked-request",
            "unchecked-vote",
            "no-commit-phase",
            "unchecked-new-view",
            "no-null-requests",
        ],
    ),
    ("hotstuff", &["three-f", "first-answer", "unchecked-request", "no-lock", "unchecked-certificate"]),
    ("chained-hotstuff", &["three-f", "no-lock", "unchecked-certificate", "one-chain", "rotate-every-view"]),
];

#[test]
fn searches_find_planted_variants_and_nothing_in_correct_protocols() {
    let bounds = |state_count_max| SearchBounds { depth: 8, states: state_count_max, losses: 1, duplications: 1, crashes: 1 };
    for protocol in protocols() {
        for (node_count, state_count_max) in [(2, 60_000), (3, 20_000)] {
            let result = search(protocol, node_count, "right", &bounds(state_count_max));
            let name = format!("{} on {node_count} nodes", protocol.name);
            println!("{name}: {} states, {} transitions, complete {}", result.states, result.transitions, result.complete);
            assert_eq!(result.violation, None, "{name}");
            assert!(result.states > 10, "{name}");
        }
        let is_searched = |variant: &&Variant| {
            !needs_other_crdt_setup(protocol, variant.name)
                && !only_delays_replies(protocol, variant)
                && !protocol_variant_pairs(NOT_FOUND_BY_SEARCH).any(|pair| pair == (protocol.name, variant.name))
        };
        for variant in protocol.variants.iter().filter(is_searched) {
            let result = search(protocol, 2, variant.name, &bounds(60_000));
            let step_count = result.violation.as_ref().map(|(_, path)| path.len());
            println!("{} {}: {} states, violation after {step_count:?} steps", protocol.name, variant.name, result.states);
            assert!(step_count.is_some(), "no search finds {} of {}", variant.name, protocol.name);
        }
    }
    for (name, variant) in protocol_variant_pairs(NOT_FOUND_BY_SEARCH) {
        let exists = find(name).is_some_and(|protocol| protocol.variants.iter().any(|planted| planted.name == variant));
        assert!(exists, "NOT_FOUND_BY_SEARCH names {variant} of {name}, which does not exist");
    }
}
