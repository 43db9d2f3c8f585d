//! The checks and metrics of a run of `saga`.

use super::actor::SagaNode;
use super::audit::Audit;
use super::message::{Change, Event};
use super::options::Content;
use super::progress::Phase;
use quorate::history::history;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{STRICT_SERIALIZABLE, Status, judge_history};
use quorate::measurements::{ratio, sent_counts_as_json};
use quorate::prelude::*;

const ALL_OR_COMPENSATED: CheckInfo = CheckInfo::new(
    "all-or-compensated",
    "every saga ends and frees its locks, with each of its updates in effect once, or with none",
);
const ANSWERS_TRUE: CheckInfo =
    CheckInfo::new("answers-true", "a confirmed saga has each of its updates in effect once, and a refused one has none");
const MONEY_CONSERVED: CheckInfo =
    CheckInfo::new("money-conserved", "the sum of all balances and of the money that open sagas carry is unchanged");
const NO_OVERDRAFT: CheckInfo = CheckInfo::new("no-overdraft", "no step and no compensation takes a balance below 0");
const READ_COMMITTED: CheckInfo = CheckInfo::new(
    "read-committed",
    "reads of lists return only final updates of complete sagas; promised only with semantic locks",
);
const READ_ATOMIC: CheckInfo =
    CheckInfo::new("read-atomic", "a saga's updates of lists become visible together; promised only with semantic locks");

const ISOLATION: [CheckInfo; 3] = [READ_COMMITTED, READ_ATOMIC, STRICT_SERIALIZABLE];
pub(super) const CHECKS: &[CheckInfo] =
    &[ALL_OR_COMPENSATED, ANSWERS_TRUE, MONEY_CONSERVED, NO_OVERDRAFT, READ_COMMITTED, READ_ATOMIC, STRICT_SERIALIZABLE];

type Run<'a> = RunView<'a, SagaNode>;

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let audit = Audit::new(run);
    let of_bank = |verdict| match run.options.object {
        Content::Bank => verdict,
        Content::ListAppend => Finding::not_judged("the workload has no accounts; set object = \"bank\""),
    };
    let verdicts = [
        (ALL_OR_COMPENSATED, audit.judge_atomicity()),
        (ANSWERS_TRUE, audit.judge_answers(&report.outcome.operations)),
        // The facts of a byzantine node are not recorded, so its books are unknown.
        (
            MONEY_CONSERVED,
            of_bank(quorate::judge::byzantine_node(&report.outcome).map_or_else(|| audit.judge_money(), Finding::not_judged)),
        ),
        (NO_OVERDRAFT, of_bank(audit.overdraft.clone().into_finding())),
    ];
    let isolation = judge_isolation(run, report);
    report.add_metrics(measure(run, &audit, &isolation, report));
    report.judge_all(verdicts.into_iter().chain(isolation));
    report.evidence = run.details_if_requested(|| {
        json!({
            "service_count": run.options.services,
            "orchestrator_count": run.options.orchestrator_count,
            "messages": sent_counts_as_json(&report.outcome.ledger),
        })
    });
}

fn judge_isolation(run: &Run<'_>, report: &Report) -> [(CheckInfo, Finding); 3] {
    if run.options.object == Content::Bank {
        return ISOLATION.map(|info| (info, Finding::not_judged("the workload has no lists; set object = \"list-append\"")));
    }
    let history = history(&SagaNode::history(run.options), run, &report.outcome.operations);
    let strict = unless_measuring(run.job, || judge_history(STRICT_SERIALIZABLE.name, &history));
    // Strict serializability implies the weaker levels.
    let judge = |name| match strict.status == Status::Held || name == STRICT_SERIALIZABLE.name {
        true => strict.clone(),
        false => unless_measuring(run.job, || judge_history(name, &history)),
    };
    let reason = (!run.options.semantic_locks).then_some("semantic-locks is off");
    ISOLATION.map(|info| (info, judge(info.name).unless(reason)))
}

fn as_number(finding: &Finding) -> Option<f64> {
    match finding.status {
        Status::Held => Some(1.0),
        Status::Violated | Status::Unpromised => Some(0.0),
        _ => None,
    }
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, audit: &Audit<'_>, isolation: &[(CheckInfo, Finding); 3], report: &Report) -> MetricSet {
    let ended = || audit.sagas.iter().filter(|saga| saga.end.is_some());
    let ended_count = ended().count() as u64;
    let read_count = audit.changes().filter(|(target, change)| !target.step.is_update() && *change == Change::Executed).count();
    let requested_at = |saga: usize| report.outcome.operations[saga].invoked();
    let ends = run.facts.iter().filter_map(|(time, _, fact)| {
        let Event::Ended { saga, .. } = fact else { return None };
        Some((requested_at(*saga as usize)?, Some(*time)))
    });
    let mut durations = Waits::of(&report.outcome, ends);
    durations.add_unfinished(audit.unfinished_sagas().filter_map(requested_at));
    /// Share of the ended sagas that completed
    share!("saga.completed", ratio(ended().filter(|saga| saga.end == Some(Phase::Completed)).count() as u64, ended_count));
    /// Undone updates per ended saga
    number!("saga.compensations", ratio(ended().map(|saga| saga.compensation_count).sum(), ended_count));
    /// Mean time from a request until its saga is complete or compensated
    seconds!("saga.duration", durations.mean());
    /// Share of the executed reads that met an update which another saga compensated later
    #[harm]
    share!("saga.dirty_reads", ratio(audit.count_dirty_reads(), read_count as u64));
    /// Compensations that arrived before their step, or without it
    count!("saga.overtaken", audit.changes().filter(|(_, change)| *change == Change::Tombstone).count());
    /// Sagas that are complete or compensated
    count!("saga.ended", ended_count);
    /// Sagas that have begun and not ended
    #[harm]
    count!("saga.unfinished", audit.unfinished_sagas().count());
    // The `rate` of a check leaves out the violations that are not promised, and these metrics do not.
    let [read_committed, read_atomic, strict_serializable] = isolation.each_ref().map(|(_, finding)| as_number(finding));
    /// 1 if the check read-committed holds, and 0 if it is violated
    share!("saga.read_committed", read_committed);
    /// 1 if the check read-atomic holds, and 0 if it is violated
    share!("saga.read_atomic", read_atomic);
    /// 1 if the check strict-serializable holds, and 0 if it is violated
    share!("saga.strict_serializable", strict_serializable);
}
