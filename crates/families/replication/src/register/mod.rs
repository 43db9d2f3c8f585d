//! Durable registers on a single node, as a baseline for the replicated protocols. The node appends every change to a write-ahead
//! log, and forces (syncs) the log to disk before replying to the client (Gray 1978). Reads return only durable values, so a
//! crash cannot undo a value that was read. After a restart, the node replays the log. Requests are idempotent: a retry with the
//! same operation id gets the original reply.
//!
//! With a single copy, some damage goes undetected. An unreadable last record may be a torn write that was never acknowledged, or
//! a corrupted durable record; the node assumes a torn write and discards the record. If readable records follow the unreadable
//! record, a durable record is corrupt. The node then reports the damage and refuses all requests, because its replies could be
//! stale (Alagappan et al., "Protocol-aware recovery for consensus-based storage", FAST 2018, §2 and §3). Repair needs a second
//! copy; see `primary-backup`.
//!
//! | literature | implementation |
//! |---|---|
//! | log record, force (Gray 1978) | [`actor::Record`], `journal::Journal::force` |
//! | group commit (DeWitt et al. 1984) | the option `group-commit` |
//! | deduplication by operation id (Birrell and Nelson 1984, "call identifier") | `answer` of [`super::machine::Machine`] |
//! | crash versus corruption (Alagappan et al. 2018) | `recover` of [`actor::RegisterNode`] |
//!
//! Node 0 holds the registers; all other nodes redirect clients to node 0.

mod actions;
pub mod actor;
mod report;

use super::judge::{LINEARIZABLE, NOTHING_LOST, READS_WERE_WRITTEN};
use actor::{RECOVERS_ACKED_WRITES, RegisterNode};
use quorate::check_info::CheckInfo;
use quorate::job::Report;
use quorate::judge::{Cases, CasesOfChecks};
use quorate::metric_info::MetricInfo;
use quorate::registry::Protocol;
use quorate::run_view::RunView;
use quorate_engine::LeaderQuorum;
use quorate_harness::declaration::Declaration;
use quorate_harness::objects::KeyValue;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<RegisterNode>();

impl Declaration for RegisterNode {
    type Actor = RegisterNode;
    type Object = KeyValue;

    const NAME: &'static str = "register";
    const FAMILY: &'static str = "replication";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is its only server");
    const SUMMARY: &'static str =
        "durable registers on one node, with a write-ahead log that is forced to disk before each reply";
    const SOURCE: &'static str = "Gray 1978, §5.8 (write-ahead log); DeWitt et al. 1984 (group commit)";
    /// Empty because `report` builds the history once, and runs the linearizability check along with the other checks.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(RECOVERS_ACKED_WRITES, "a restarted node has every write that it ever acknowledged"),
        LINEARIZABLE,
        READS_WERE_WRITTEN,
        NOTHING_LOST,
    ];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Writes, &["remembers"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["replication/register.toml", "replication/register-swarm.toml", "world/disk.toml"];

    fn report(run: &RunView<'_, RegisterNode>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &actor::Options) -> bool {
        true
    }
}
