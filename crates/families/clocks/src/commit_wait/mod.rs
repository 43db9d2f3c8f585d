//! A sharded store of registers whose reads and writes are ordered by timestamps from clocks with a bounded error ε.
//!
//! A client's node is its *gateway*. The *owner* of a key, node `key % nodes`, stamps each write and keeps all versions. The
//! gateway stamps a read, which returns the newest version up to that timestamp. A gateway whose clock is behind the owner's would
//! thus miss an acknowledged write. There are two remedies:
//!
//! - **Commit wait** (Spanner). A timestamp is the latest time that it may be. The owner reveals a version only when its timestamp
//!   has certainly passed, which takes 2ε.
//! - **Read restarts** (CockroachDB). No write waits. A read that finds a version which may precede it, despite a higher
//!   timestamp, starts again at that timestamp.
//!
//! Both rely on the bound. `bounded_clock` compares a node's clock with those of its peers.

mod actor;
mod anomalies;
mod bounded_clock;
mod disks;
mod invariants;
mod message;
mod options;
mod report;
mod shard;

use actor::Server;
pub(crate) use options::Mistake;
use options::Settings;
use quorate::judge::LINEARIZABLE;
use quorate::options::OptionRules;
use quorate::prelude::*;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Server>();

impl Declaration for Server {
    type Actor = Server;
    type Object = objects::Register;

    const NAME: &'static str = "commit-wait";
    const FAMILY: &'static str = "clocks";
    const SUMMARY: &'static str =
        "sharded registers ordered by clocks with a bounded error: writes wait it out, or reads restart";
    const SOURCE: &'static str = "Corbett et al. 2012 (Spanner); Taft et al. 2020 (CockroachDB)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("each key has a fixed owner");
    /// Empty because `report` checks linearizability, which is promised only while the clocks keep their bounds.
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = &[LINEARIZABLE, report::EXTERNAL_CONSISTENCY, report::ALARMS_SOUND];
    const TIMED_CHECKS: &'static [&'static str] = &["external-consistency", "alarms-sound", "stamps-bound-time"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Writes, &["external-consistency"]),
        (Cases::Answers, &["alarms-sound", "stamps-bound-time", "versions-visible"]),
        (Cases::Facts(&["alarm"]), &["alarms-sound"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[message::Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "clocks/commit-wait.toml",
        "clocks/read-restart.toml",
        "clocks/correction.toml",
        "clocks/false-bound.toml",
        "clocks/wait-cost.toml",
        "clocks/commit-wait-swarm.toml",
        "clocks/false-bound-swarm.toml",
        "course/ticket.toml",
        "museum/read-no-uncertainty.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        options::declare_promises(rules);
    }

    fn fault_model(_: &Settings, _: u32) -> FaultModel {
        FaultModel::CRASH_RECOVERY.without(FaultClass::ClockJumps)
    }

    fn counts_values(_: &Settings) -> bool {
        true
    }

    fn report(run: &RunView<'_, Server>, report: &mut Report) {
        report::report(run, report);
    }
}
