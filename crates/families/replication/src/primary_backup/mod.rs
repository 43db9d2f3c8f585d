//! Primary-backup replication: the primary orders all commands and copies them to its backups, and a backup takes over if the
//! primary fails. A *view* is a numbered configuration of one primary and its backups. A replica has *joined* a view once its log
//! has caught up with the log of that view's primary.
//!
//! **Synchronous** mode acknowledges a command once the command is on the disks of the primary and every backup in the view. A
//! primary that loses contact with a backup stops answering clients until the next view, so the system stays consistent but is
//! briefly unavailable. **Asynchronous** mode acknowledges a command once the command is on the primary's disk. This is faster,
//! but a failover loses the acknowledged writes that no backup received (metric `replication.lost_writes`).
//!
//! **Failover.** Two nodes alone cannot fail over safely: neither can tell a dead partner from a broken link, so both might lead.
//! With `failover = "none"`, node 0 is therefore always the primary, and nothing is served while node 0 is down. With `failover =
//! "view-server"`, the highest-numbered node is the *view server*, which stores no data, and persists and announces the views.
//! Safety does not depend on clocks: timeouts only trigger view changes, and there are no leases. The rules are:
//!
//! 1. Each view has one primary. A primary that restarts needs a new view.
//! 2. A new primary first brings every backup in its view up to date. Backups drop any entries of older views that the primary
//!    lacks; such entries were never acknowledged. The view server then records the view as *active*, and only then does the
//!    primary serve clients.
//! 3. The primary answers a command once the command is on all backups' disks. The primary answers a read once all backups have
//!    confirmed, after the read arrived, that they are still in the view. A backup in a later view neither stores nor confirms,
//!    so a deposed primary cannot answer anything.
//! 4. The next primary must be a member of the last *active* view and have joined that view. By rules 2 and 3, any such replica
//!    has every acknowledged command.
//! 5. A primary that is alone in an active view needs no confirmations, because by rule 4 no other node can become primary.
//!
//! **Disks.** A restarted replica recovers its durable records and gets the remaining entries from the primary. A replica whose
//! log is unreadable reports the damage, and cannot become primary until it has caught up again (Alagappan et al., FAST 2018). If
//! every member's log ends in an unreadable record, as happens when all nodes crash during a write, the longest log is used. The
//! protocol thus tolerates one damaged disk at a time. Limitation: if a node crashes after detecting damage but before recording
//! the damage, the node's log afterwards looks intact although entries are missing.
//!
//! | literature | implementation |
//! |---|---|
//! | primary host, backup hosts (Alsberg and Day, "A principle for resilient sharing of distributed resources", ICSE 1976) | `primary.rs`, `backup.rs` |
//! | *Pb1*: at most one primary; *Pb2*, *Pb3*: clients send requests to the primary, and backups reject them (Budhiraja, Marzullo, Schneider and Toueg, "The primary-backup approach", 1993, §8.2) | [`monitor::ONE_PRIMARY_PER_VIEW`]; redirects |
//! | failover time (Budhiraja et al. 1993, §8.2) | the failure timeout (option `patience`), plus five message delays: `view`, `confirm`, `acked`, `activate`, `activated` |
//! | view, view number, view change (Oki and Liskov, "Viewstamped replication", PODC 1988) | [`message::View`] |
//! | viewstamp | the view of an [`log::Entry`] and its index |
//! | view service, `Ping`, acknowledged view (MIT 6.824, lab 2, 2012 to 2015) | [`view_server::ViewServer`], [`message::Message::Ping`], [`message::Message::Activate`] |
//!
//! Viewstamped Replication decides by a majority of the replicas and needs no synchronous disk writes. Here a single view server
//! decides, so two replicas suffice to tolerate one failure. A failure of the view server is harmless until another node fails.

mod actions;
pub mod actor;
mod backup;
pub mod log;
pub mod message;
pub mod monitor;
pub mod options;
mod primary;
mod recovery;
pub mod replica;
mod report;
pub mod view_server;

use super::judge::{self, history_adapter};
use super::machine::Request;
use actor::PrimaryBackupNode;
use monitor::{ONE_PRIMARY_PER_VIEW, VIEW_HAS_ACKED_WRITES};
use options::Options;
use quorate::check_info::CheckInfo;
use quorate::history::HistoryAdapter;
use quorate::job::{ClientOperation, Report};
use quorate::judge::CountLeftovers;
use quorate::judge::{Cases, CasesOfChecks};
use quorate::metric_info::MetricInfo;
use quorate::options::OptionRules;
use quorate::options::conditions::is;
use quorate::registry::Protocol;
use quorate::run_view::RunView;
use quorate_engine::LeaderQuorum;
use quorate_harness::declaration::Declaration;
use quorate_harness::objects::KeyValue;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<PrimaryBackupNode>();

impl Declaration for PrimaryBackupNode {
    type Actor = PrimaryBackupNode;
    type Object = KeyValue;

    const NAME: &'static str = "primary-backup";
    const FAMILY: &'static str = "replication";
    const SUMMARY: &'static str =
        "a primary orders writes and copies them to its backups; a view server may decide which node is primary";
    const SOURCE: &'static str = "Alsberg and Day 1976; Budhiraja, Marzullo, Schneider and Toueg 1993";
    /// Empty because the applicable checks depend on the `object` and `mode` options; `report` runs those checks.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::NotNeeded;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(
            ONE_PRIMARY_PER_VIEW,
            "each view has at most one primary, and no node becomes primary of an older view than before",
        ),
        CheckInfo::new(
            VIEW_HAS_ACKED_WRITES,
            "each view begins with all writes that were acknowledged in earlier views; synchronous mode only",
        ),
        judge::LINEARIZABLE,
        judge::SESSION_GUARANTEES,
        judge::STRICT_SERIALIZABLE,
        judge::MUTUAL_EXCLUSION,
        judge::FENCING_TOKENS,
        judge::READS_WERE_WRITTEN,
        judge::NOTHING_LOST,
    ];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["primary"]), &["one-primary", "handed-over", "leader-actions"])];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["replication/primary-backup.toml", "replication/primary-backup-swarm.toml", "museum/pb-split-brain.toml"];

    fn request(options: &Options, operation_index: u64, operation: &ClientOperation) -> Result<Request, String> {
        options.object.request(operation_index, operation)
    }

    fn history(options: &Options) -> HistoryAdapter<PrimaryBackupNode> {
        history_adapter(options.object)
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        // A failover loses what the primary has acknowledged alone.
        let keeps_writes = [
            judge::NOTHING_LOST.name,
            judge::LINEARIZABLE.name,
            judge::SESSION_GUARANTEES.name,
            judge::STRICT_SERIALIZABLE.name,
            judge::MUTUAL_EXCLUSION.name,
            judge::FENCING_TOKENS.name,
            VIEW_HAS_ACKED_WRITES,
            "replication.lost_writes",
        ];
        rules.promise(&keeps_writes, is("mode", "synchronous").or(is("failover", "none")));
        // The object decides which operations the clients may use.
        rules.never_draw(&["object"]);
    }

    fn report(run: &RunView<'_, PrimaryBackupNode>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(options: &Options) -> bool {
        options.object.has_values()
    }
}
