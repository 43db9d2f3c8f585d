//! The report and the metrics of `conflict-resolution`.

use super::checks::judge;
use super::document::{Dot, Version};
use super::losses::Losses;
use super::message::{Fact, Record};
use super::node::Node;
use super::options::Settings;
use super::specification::Replay;
use quorate::judge::lost_disk;
use quorate::measurements::ratio;
use quorate::prelude::*;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    let replay = Replay::of(&run.monitor.0, run.options.strategy);
    let losses = Losses::of(&replay, run.options.strategy);
    report.judge_first(judge(run, &report.outcome, &replay, &losses));
    report.excuse_all(lost_disk(&report.outcome));
    report.metrics = measure(run, report, &replay, &losses);
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, report: &Report, replay: &Replay<'_>, losses: &Losses<'_>) -> Measurements {
    let edits = || replay.writes.iter().map(|write| write.version).filter(|version| version.origin.is_some());
    let edit_count = edits().count() as u64;
    let concurrent_count = edits().filter(|version| has_rival(run.options, replay, version)).count() as u64;
    let rejected_count = run.monitor.0.iter().filter(|(_, record)| matches!(record, Record::Rejected(_))).count() as u64;
    let count = |is_counted: fn(&Fact) -> bool| run.facts.iter().filter(|(_, _, fact)| is_counted(fact)).count();
    /// Share of the written edits that have a concurrent version
    share!("conflict.rate", ratio(concurrent_count, edit_count));
    /// Share of the written edits that a conflict undid, at least in part
    #[harm]
    share!("conflict.lost_edits", ratio(losses.edit_count, edit_count));
    /// Share of the added items that vanished although no edit removed them
    #[harm]
    share!("conflict.lost_additions", ratio(losses.additions.len() as u64, losses.addition_count));
    /// Share of the removals whose item returned
    #[harm]
    share!("conflict.lost_removals", ratio(losses.removals.len() as u64, losses.removal_count));
    /// Share of the finished edits that their owner refused
    share!("conflict.rejected", ratio(rejected_count, rejected_count + edit_count));
    /// Decisions of the operator
    count!("conflict.escalations", replay.approvals.len());
    /// Times that a site received a concurrent version, or rejected an edit of an old copy
    count!("conflict.write_write", count(|fact| matches!(fact, Fact::WriteWriteConflict { .. } | Fact::StaleEdit)));
    /// Retries of edits whose document changed during the work
    fact_count!("conflict.read_write", &report.outcome, "read-write-conflict");
    /// Edits that were migrated or rejected for their old schema
    fact_count!("conflict.schema", &report.outcome, "schema-conflict");
    /// Edits of protected keys that were escalated
    fact_count!("conflict.policy", &report.outcome, "policy-conflict");
    /// Edits that needed a new timestamp
    fact_count!("conflict.temporal", &report.outcome, "temporal-conflict");
    /// Requests that live gateways had not answered at the end
    count!("conflict.waiting", run.live().map(|(_, node)| node.transport.request_count()).sum::<usize>());
}

/// If any version of an author is concurrent with `version`, then so is the first one that `version` does not include.
fn has_rival(options: &Settings, replay: &Replay<'_>, version: &Version) -> bool {
    options.owners(version.key).any(|author| {
        let first_unseen = Dot { author, number: version.vector.count(author) + 1 };
        replay.by_dot.get(&(version.key, first_unseen)).is_some_and(|other| !other.includes(version.dot))
    })
}
