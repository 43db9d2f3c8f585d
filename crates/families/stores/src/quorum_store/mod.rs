//! A store without a leader, after Dynamo and Cassandra. Each key has N *replicas* on a hash ring. The node that a client contacts
//! *coordinates* the operation: it asks the replicas, and answers once R have answered a read, or W have a write on disk.
//!
//! | idea | module |
//! |---|---|
//! | preference lists, consistency levels | `placement`, `level` |
//! | timestamps, version vectors, dots and siblings | `row` |
//! | the steps of reads and writes | `coordinator` |
//! | strict and sloppy quorums, timeouts, read repair | `round` |
//! | compare-and-set ("lightweight transactions") | `paxos` |
//! | the log, tombstones; hinted handoff, anti-entropy | `replica`; `repair` |
//! | what the options guarantee, and the checks | `rules`, `promises`; `checks`, `serial_reads`, `invariants` |

mod actions;
mod actor;
mod checks;
mod coordinator;
mod invariants;
mod key_history;
mod level;
mod message;
mod metrics;
mod monitor;
mod object;
mod options;
mod paxos;
mod placement;
mod promises;
mod repair;
mod replica;
mod round;
mod row;
mod rules;
mod serial_reads;

use crate::steps::excuse_lies_and_lost_disks;
use actor::Node;
use invariants::{GRACE_KEPT, NOTHING_FORGOTTEN, QUORUMS_HEARD};
use object::{Registers, Request};
pub(crate) use options::Mistake;
use options::{Settings, Versioning};
use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_harness::options::reach::{declare_narrower_updates, fewer_copies};

/// The registry entry of `quorum-store`.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = Registers;

    const NAME: &'static str = "quorum-store";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str = "N replicas of each key without a leader: a read waits for R of them, and a write for W";
    const SOURCE: &'static str = "DeCandia et al. 2007 (Dynamo); Lakshman and Malik 2010 (Cassandra); Attiya, Bar-Noy and Dolev \
        1995 (write-back); Preguiça et al. 2010 (dotted version vectors)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    /// Empty because the guarantees depend on the options.
    const GUARANTEES: &'static [&'static str] = &[];
    const UNTARGETED_EVENTS: &'static [&'static str] = &["hint-expired", "withheld", "heartbeat"];
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const TIMED_CHECKS: &'static [&'static str] = &["grace-kept"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Requests, &["converges"]),
        (Cases::Answers, &["written", "quorums-heard"]),
        (Cases::Records, &["nothing-forgotten", "grace-kept"]),
        (Cases::Writes, &["nothing-lost"]),
        (Cases::Reads, &["fresh-reads"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = metrics::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "stores/quorum-store.toml",
        "stores/quorum-store-repair.toml",
        "stores/quorum-store-sloppy.toml",
        "stores/quorum-store-skew.toml",
        "stores/quorum-store-siblings.toml",
        "stores/quorum-store-tombstones.toml",
        "stores/quorum-store-old-hint.toml",
        "stores/quorum-store-timeout.toml",
        "stores/quorum-store-regions.toml",
        "stores/quorum-store-cas.toml",
        "stores/quorum-store-serial-read.toml",
        "stores/quorum-store-cas-load.toml",
        "stores/quorum-store-staleness.toml",
        "stores/quorum-store-swarm.toml",
        "stores/quorum-store-eventual-swarm.toml",
        "stores/quorum-store-cas-swarm.toml",
        "stores/quorum-store-healthy-swarm.toml",
        "stores/quorum-store-serial-swarm.toml",
        "stores/quorum-store-regions-swarm.toml",
        "operations/alerts.toml",
        "museum/quorum-rw-le-n.toml",
        "museum/abd-no-writeback.toml",
        "museum/sloppy-quorum.toml",
        "museum/tombstone-past-grace.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules::declare(rules);
        declare_narrower_updates(rules, |job| fewer_copies(job, Self::NAME, "replication-factor"));
    }

    fn fault_model(options: &Settings, _: u32) -> FaultModel {
        let model = FaultModel::CRASH_RECOVERY;
        let relies_on_clocks = match options.versioning {
            Versioning::Clock => !options.write_level.is_serial(),
            Versioning::Hybrid => !options.reads_meet_writes(),
            Versioning::VersionVector | Versioning::Dotted => false,
        };
        if relies_on_clocks { model.without(FaultClass::ClockJumps) } else { model }
    }

    fn counts_values(_: &Settings) -> bool {
        true
    }

    fn request(options: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match Registers::request(number, operation)? {
            Request::Cas { .. } if options.versioning.has_siblings() => {
                Err("compare-and-set needs a single value for each key; set versioning to \"clock\" or \"hybrid\"".to_string())
            }
            request => Ok(request),
        }
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let history = quorate::history::history(&object::HISTORY_WITH_SIBLINGS, run, &report.outcome.operations);
        let keys = key_history::KeyHistory::of_run(run, &report.outcome);
        report.judge_all(checks::judge(run, &report.outcome, &keys, &history));
        excuse_lies_and_lost_disks(report, &[NOTHING_FORGOTTEN, QUORUMS_HEARD, GRACE_KEPT]);
        let clocks_differ = promises::clocks_differ(run.job.setup, &report.outcome);
        report.excuse(&[GRACE_KEPT], clocks_differ.then_some("the clocks are not exact"));
        report.add_metrics(metrics::measure(run, &keys, &history, report));
        report.evidence = run.details_if_requested(|| {
            let Settings { placement, .. } = run.options;
            json!({
                "n": placement.replica_count(),
                "r": run.options.read_quorum().size(placement),
                "w": run.options.write_quorum().size(placement),
                "quorums_overlap": run.options.reads_meet_writes(),
                "messages": quorate::measurements::sent_counts_as_json(&report.outcome.ledger),
            })
        });
    }
}
