//! Builds the report of a primary-backup run: checks the client history, and reports failovers, lost writes and message costs.

use super::actor::PrimaryBackupNode;
use super::log::Log;
use super::monitor::{Fact, VIEW_HAS_ACKED_WRITES};
use super::options::Mode;
use super::replica::Replica;
use quorate::job::Report;
use quorate::judge;
use quorate::judge::measuring::{total_order_findings_of, unless_measuring};
use quorate::judge::{Finding, IntoFinding};
use quorate::machine::Object;
use quorate::measurements::Measurements;
use quorate::run_view::RunView;
use quorate_check::durable;
use quorate_derive::metrics;
use quorate_engine::collections::CompactSort;
use quorate_engine::{ClosedForm, NodeId, OpId, Time};
use serde_json::{Value, json};

/// Maximum number of views in the report's JSON details (`evidence`).
const VIEWS_LISTED_MAX: usize = 100;

/// A view whose primary started to serve clients.
struct ActiveView {
    activated_at: Time,
    view: u32,
    primary: NodeId,
    /// The length of the primary's log when the view began.
    entry_count: u32,
}

pub(super) fn report(run: &RunView<'_, PrimaryBackupNode>, report: &mut Report) {
    let object = run.options.object;
    let to_active_view = |(time, node, fact): &(Time, NodeId, Fact)| match *fact {
        Fact::Primary { view, entry_count } => Some(ActiveView { activated_at: *time, view, primary: *node, entry_count }),
        _ => None,
    };
    let mut active_views: Vec<ActiveView> = run.facts.iter().filter_map(to_active_view).collect();
    active_views.compact_sort_by_key(|active_view| active_view.view);
    let failovers = || active_views.windows(2).filter(|pair| pair[0].primary != pair[1].primary);
    // Asynchronous replication guarantees a total order of operations only until the first failover.
    let first_failover = failovers().map(|pair| pair[1].activated_at).min().filter(|_| run.options.mode == Mode::Asynchronous);
    let history = judge::history(object, run, report);
    let checked_history = first_failover.map_or_else(|| history.clone(), |end| judge::truncate_history(&history, end));
    let lock_intervals = judge::lock_intervals_before(run, report, first_failover.unwrap_or(Time::NEVER));
    for (check, finding) in total_order_findings_of(run.job, object, &checked_history, &lock_intervals) {
        let limit =
            |end| format!("asynchronous mode guarantees this only until the first failover, at {end}; it held until then");
        report.judge(check, finding.or_else(|| first_failover.map(limit).map(Finding::not_judged).into_finding()));
    }
    let writes = judge::possible_writes(run, report);
    let surviving_operations =
        surviving_log(run).map(|log| log.entries().iter().map(|entry| entry.command.operation).collect::<Vec<OpId>>());
    let lost_count = surviving_operations.as_ref().ok().map(|operations| {
        let operation_ids: Vec<u32> = operations.iter().map(|operation| operation.0).collect();
        durable::lost_writes(&writes, &operation_ids).len()
    });
    let nothing_lost = judge::check_nothing_lost(&writes, surviving_operations.as_deref().map_err(Clone::clone));
    let reason = first_failover.map(|end| format!("asynchronous mode may lose writes in a failover, and the first was at {end}"));
    // A counter's lower bound includes every acknowledged addition.
    let reason_for_counter = reason.as_deref().filter(|_| object == Object::Counter);
    report.judge(
        judge::READS_WERE_WRITTEN,
        judge::unless_held(unless_measuring(run.job, || judge::judge_written(object, &history)), reason_for_counter),
    );
    report.judge(judge::NOTHING_LOST, judge::unless_held(nothing_lost, reason.as_deref()));
    if run.options.mode == Mode::Asynchronous {
        // The primary's disk may have had the only copy of a write.
        let of_clients = [
            judge::LINEARIZABLE,
            judge::STRICT_SERIALIZABLE,
            judge::SESSION_GUARANTEES,
            judge::READS_WERE_WRITTEN,
            judge::NOTHING_LOST,
        ];
        report.excuse(&of_clients, judge::lost_disk(&report.outcome));
        report.overrule(VIEW_HAS_ACKED_WRITES, Finding::not_judged("asynchronous mode does not promise it"));
    }
    report.set_closed_form(closed_form(run));
    report.metrics.extend(measure(lost_count, failovers().count()));
    report.evidence = run.details_if_requested(|| evidence(run, report, &active_views, lost_count));
}

#[metrics(pub(super) METRICS)]
fn measure(lost_count: Option<usize>, failover_count: usize) -> Measurements {
    /// Acknowledged writes that are missing from the surviving log at the end
    #[harm]
    count!("replication.lost_writes", lost_count);
    /// Failovers: view changes that replaced the primary
    count!("replication.takeovers", failover_count);
}

/// The authoritative log at the end of the run: the log of the latest view's active primary. If that node is down, the log of a
/// replica that had caught up with that primary. The error says why no such log exists.
fn surviving_log<'a>(run: &'a RunView<'_, PrimaryBackupNode>) -> Result<&'a Log, String> {
    let replicas = || {
        run.live().filter_map(|(_, node)| match node {
            PrimaryBackupNode::Replica(replica) => Some(&**replica),
            PrimaryBackupNode::ViewServer(_) => None,
        })
    };
    let active_view_numbers = run.live().map(|(_, node)| match node {
        PrimaryBackupNode::ViewServer(server) => server.active_view().number,
        PrimaryBackupNode::Replica(_) => 0,
    });
    let latest_view = replicas().map(Replica::joined_view).chain(active_view_numbers).max().unwrap_or(0);
    let primary = replicas()
        .filter(|replica| replica.active_primary_view().is_some_and(|view| view >= latest_view))
        .max_by_key(|replica| replica.active_primary_view());
    let joined_replica = || replicas().find(|replica| replica.joined_view() == latest_view);
    let surviving = primary.or_else(joined_replica).map(Replica::log);
    surviving.ok_or_else(|| format!("no member of the last active view ({latest_view}) is up at the end of the run"))
}

/// One round trip to each backup for a write, and for a read that must be confirmed.
fn closed_form(run: &RunView<'_, PrimaryBackupNode>) -> ClosedForm {
    let has_view_server = run.options.view_server.is_some();
    let backup_count = run.job.setup.nodes - u32::from(has_view_server) - 1;
    let confirms_reads = has_view_server && run.options.mode == Mode::Synchronous;
    let done = run
        .client_calls
        .iter()
        .filter(|(request, response)| response.is_some() && (confirms_reads || request.may_change_state()));
    let unit = if confirms_reads { "operation" } else { "write" };
    ClosedForm::new(unit, 2.0 * f64::from(backup_count), done.count() as u64).without(&["view", "activate", "activated"])
}

fn evidence(run: &RunView<'_, PrimaryBackupNode>, report: &Report, views: &[ActiveView], lost_count: Option<usize>) -> Value {
    let options = run.options;
    let is_synchronous = options.mode == Mode::Synchronous;
    let replica_count = run.job.setup.nodes - u32::from(options.view_server.is_some());
    let backup_count = replica_count - 1;
    let ledger = &report.outcome.ledger;
    let sent_count = |name: &str| ledger.by_kind().find(|(kind, _)| kind.name == name).map_or(0, |(_, tally)| tally.sent);
    let answered = run.client_calls.iter().filter(|(_, response)| response.is_some());
    let (writes, reads): (Vec<_>, Vec<_>) = answered.partition(|(request, _)| request.may_change_state());
    let confirms_reads = is_synchronous && options.view_server.is_some();
    let describe_view = |ActiveView { activated_at, view, primary, entry_count }: &ActiveView| {
        let (primary, seconds) = (primary.to_string(), activated_at.seconds());
        json!({ "view": view, "primary": primary, "active_at": seconds, "entries": entry_count })
    };
    json!({
        "mode": options.mode.name(),
        // The number of replicas that store the data.
        "copies": replica_count,
        "view_server": options.view_server.map(|node| node.to_string()),
        "views": views.iter().take(VIEWS_LISTED_MAX).map(describe_view).collect::<Vec<Value>>(),
        "acknowledged_writes": writes.len(),
        "acknowledged_reads": reads.len(),
        "lost_writes": lost_count,
        // The theoretical cost of one operation without concurrency or failures, excluding client messages.
        "closed_form": {
            "messages_per_write": 2 * backup_count,
            "messages_per_read": if confirms_reads { 2 * backup_count } else { 0 },
            "forced_writes_per_write": 1 + backup_count,
            "delays_before_answer": if is_synchronous && backup_count > 0 { 2 } else { 0 },
        },
        // Messages sent, by kind: new entries, read confirmations, acknowledgements, retransmissions and catch-up transfers.
        "measured": {
            "append": sent_count("append"),
            "confirm": sent_count("confirm"),
            "acked": sent_count("acked"),
            "sent_again": sent_count("append-again"),
            "transferred": sent_count("transfer"),
            "forced_writes": ledger.forced_writes,
        },
    })
}
