//! The report that all commit protocols share: checks, the cost of a transaction, and how long participants were blocked. A
//! participant is *in doubt* from its yes vote until it applies the decision. AC1 to AC4 are defined in [`super::monitor`].

use crate::Rule;
use crate::costs::Attempt;
use crate::{Access, BuiltIn, CommitActor, CommitDeclaration, Fact, ObjectType, TxId};
use quorate::endings::{counted, report_ending};
use quorate::history;
use quorate::judge::measuring::unless_measuring;
use quorate::judge::{LINEARIZABLE, STRICT_SERIALIZABLE, judge_history};
use quorate::liveness::count_unanswered;
use quorate::measurements::limits::{after_last_fault, chain_length};
use quorate::measurements::measured::noting;
use quorate::measurements::units::without_repairs;
use quorate::measurements::{mean_of, metrics_as_json, ratio};
use quorate::metric_info::Nature;
use quorate::prelude::*;
use quorate_check::wording::join_with_and;
use quorate_engine::fault::timeline::Period;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::time::format_duration;
use quorate_engine::waiting::{Doubt, is_long_wait};
use serde_json::{Value, json};

const WRONG_HEURISTICS: &str = "commit.damaged";

/// The timeline of one transaction. The *depth* of an event is the length of the longest chain of messages that led to it.
#[derive(Default)]
struct Timeline {
    /// The time and depth at which the transaction began.
    began: Option<(Nanos, u16)>,
    /// `true` for commit, `false` for abort, `None` while undecided.
    is_committed: Option<bool>,
    first_no_voter: Option<NodeId>,
    /// The greatest depth of any yes vote.
    last_yes_depth: u16,
    /// The time and the depth at which the last participant applied the decision.
    ended: Option<(Nanos, u16)>,
    /// Whether a live participant is in doubt at the end.
    is_blocked: bool,
}

/// The costs of all transactions, computed from the facts (events) that the nodes reported.
struct Costs {
    transactions: ChunkMap<TxId, Timeline>,
    /// From each yes vote until the participant applies the decision.
    in_doubt: Waits,
    /// For the locks of each transaction at each participant.
    locked: Waits,
    wrong_guess_count: usize,
    notable_doubts: Vec<Doubt>,
}

impl Costs {
    fn from_facts<A: CommitActor>(run: &RunView<'_, A>, outcome: &Outcome) -> Costs {
        let waits = Waits::new(outcome);
        let mut costs = Costs {
            transactions: ChunkMap::new(),
            in_doubt: waits.clone(),
            locked: waits,
            wrong_guess_count: 0,
            notable_doubts: Vec::new(),
        };
        let (mut in_doubt_since, mut locked_since) = (ChunkMap::new(), ChunkMap::new());
        // The heuristic decisions whose participants have not learned the real one.
        let mut open_guesses = ChunkMap::new();
        for ((time, node, fact), depth) in run.facts.iter().zip(run.causal_depths) {
            let mut unlock =
                |tx| locked_since.remove(&(tx, *node)).into_iter().for_each(|since| costs.locked.add(since, Some(*time)));
            match *fact {
                Fact::Began { tx, .. } => costs.transactions.entry(tx).or_default().began = Some((time.0, *depth)),
                Fact::Locked(tx) => _ = locked_since.insert((tx, *node), *time),
                Fact::Voted { tx, yes: true } => {
                    in_doubt_since.entry((tx, *node)).or_insert(*time);
                    let timeline = costs.transactions.entry(tx).or_default();
                    timeline.last_yes_depth = timeline.last_yes_depth.max(*depth);
                }
                Fact::Voted { tx, yes: false } => {
                    _ = costs.transactions.entry(tx).or_default().first_no_voter.get_or_insert(*node)
                }
                Fact::Decided { tx, commit } => _ = costs.transactions.entry(tx).or_default().is_committed.get_or_insert(commit),
                Fact::Applied { tx, commit } => {
                    let timeline = costs.transactions.entry(tx).or_default();
                    timeline.is_committed.get_or_insert(commit);
                    if let Some(voted_at) = in_doubt_since.remove(&(tx, *node)) {
                        costs.in_doubt.add(voted_at, Some(*time));
                        let period = Period { from: voted_at, until: *time };
                        if is_long_wait(outcome, voted_at, *time) && outcome.faults().is_up_throughout(*node, period) {
                            costs.notable_doubts.push(Doubt {
                                node: *node,
                                since: voted_at,
                                until: Some(*time),
                                holds_locks: false,
                            });
                        }
                        let (last_time, max_depth) = timeline.ended.unwrap_or_default();
                        timeline.ended = Some((last_time.max(time.0), max_depth.max(*depth)));
                    }
                    open_guesses.remove(&(tx, *node));
                    unlock(tx);
                }
                Fact::HeuristicDecision { tx, commit } => {
                    open_guesses.insert((tx, *node), commit);
                    unlock(tx);
                }
                Fact::HeuristicDamage(tx) => {
                    open_guesses.remove(&(tx, *node));
                    costs.wrong_guess_count += 1;
                }
                Fact::Precommitted(_) | Fact::TimedOut(_) | Fact::Restarted | Fact::Recovered { .. } => {}
            }
        }
        let decision_on = |tx: &TxId| costs.transactions.get(tx).and_then(|timeline| timeline.is_committed);
        costs.wrong_guess_count += open_guesses.iter().filter(|((tx, _), guess)| decision_on(tx) == Some(!**guess)).count();
        for (&(tx, node), since) in &in_doubt_since {
            costs.in_doubt.add(*since, None);
            // Any other lock ends with a timeout or a crash.
            costs.locked.add_unfinished(locked_since.get(&(tx, node)).copied());
            costs.transactions.entry(tx).or_default().is_blocked |= run.replicas[node.index()].is_some();
        }
        // A crash may have erased a vote, so the final states decide who is in doubt.
        for (id, participant) in run.live() {
            let lock_holders: ChunkSet<TxId> =
                participant.store().locks.values().flat_map(|lock| lock.holders.iter().copied()).collect();
            for (tx, ..) in participant.undecided_transactions() {
                let Some(&since) = in_doubt_since.get(&(tx, NodeId(id))) else { continue };
                costs.notable_doubts.push(Doubt {
                    node: NodeId(id),
                    since,
                    until: None,
                    holds_locks: lock_holders.contains(&tx),
                });
            }
        }
        costs
    }
}

/// Adds the checks, metrics and evidence that all commit protocols share.
pub(super) fn report<A: BuiltIn>(run: &RunView<'_, A>, report: &mut Report) {
    let common = A::common(run.options);
    let history = history::history(&CommitDeclaration::<A>::history(run.options), run, &report.outcome.operations);
    let check_history = |info: &CheckInfo, object_type: ObjectType, skip_reason: &str| match common.object == object_type {
        true => unless_measuring(run.job, || judge_history(info.name, &history)),
        false => Finding::not_judged(skip_reason),
    };
    if let Some(reason) = find_disturbance(run, &report.outcome) {
        report.overrule(Rule::CommitWhenCalm, Finding::not_judged(reason));
    } else if let Some(evidence) = &run.monitor.needless_abort.0 {
        report.judge(Rule::CommitWhenCalm, Finding::violated(evidence));
    }
    let costs = Costs::from_facts(run, &report.outcome);
    let undecided: Vec<(u32, _)> =
        run.live().flat_map(|(id, node)| node.undecided_transactions().map(move |entry| (id, entry))).collect();
    let undecided_writer_count =
        undecided.iter().filter(|(_, (_, accesses, _))| accesses.iter().any(|access| access.is_write())).count();
    report.judge(Rule::MoneyConserved, check_money_conserved(run, undecided_writer_count, &costs));
    report.judge(Rule::AnswersTrue, check_responses(run, report));
    report
        .judge(LINEARIZABLE, check_history(&LINEARIZABLE, ObjectType::Kv, "the workload has no registers; set object = \"kv\""));
    let no_lists = "the workload has no lists; set object = \"list-append\"";
    report.judge(STRICT_SERIALIZABLE, check_history(&STRICT_SERIALIZABLE, ObjectType::ListAppend, no_lists));

    // A blocked participant goes on asking, and a coordinator goes on retrying, even if the client has given up.
    let is_open = |timeline: &Timeline| timeline.is_committed.is_none();
    let is_retrying = report.outcome.stopped != StopReason::Quiet && costs.transactions.values().any(is_open);
    if let Some(headlines) = &mut report.outcome.headlines {
        headlines.is_busy_at_end |= is_retrying || !undecided.is_empty();
    }
    let is_committed = |tx: &TxId| costs.transactions.get(tx).is_some_and(|timeline| timeline.is_committed == Some(true));
    crate::propagation::add_waits(run, &mut report.outcome, is_committed);
    report.set_closed_form(closed_form(run, &costs));
    let mut metrics = measure(run, report, &costs, undecided.len());
    // The JSON details list the counts first.
    metrics.values.compact_sort_by_key(|(name, _)| METRICS.iter().any(|info| info.name == *name && info.nature != Nature::Count));
    report.evidence = run.details_if_requested(|| {
        let (decided, committed) = run.monitor.count_decisions();
        let by_kind = report.outcome.ledger.by_kind().filter(|(_, tally)| tally.sent > 0);
        let describe_undecided = |(node, (tx, _, stage)): &(u32, (TxId, &[Access], &str))| {
            json!({ "node": format!("n{node}"), "transaction": tx.to_string(), "stage": stage })
        };
        json!({
            "transactions": decided,
            "committed": committed,
            "aborted": decided - committed,
            "undecided_at_end": undecided.iter().take(UNDECIDED_LISTED_MAX).map(describe_undecided).collect::<Vec<Value>>(),
            "closed_form": A::closed_form(run.options),
            "closed_form_is_for": "the paper's transaction, which writes at every participant; messages.vs_formula is for this run's",
            "sent": by_kind.map(|(kind, tally)| (kind.name.to_string(), json!(tally.sent))).collect::<serde_json::Map<_, _>>(),
            "measured": metrics_as_json(&metrics.values),
        })
    });
    report.add_metrics(metrics);
    report_ending(run, report, || describe_decisions(&costs));
    report.outcome.doubts = costs.notable_doubts;
    report.outcome.implied_roles = implied_roles(common.participant_count, A::deciders(run.options));
}

/// A transaction counts once, however many attempts it took.
fn describe_decisions(costs: &Costs) -> Option<String> {
    let mut decisions: ChunkMap<OpId, Option<bool>> = ChunkMap::new();
    for (tx, timeline) in costs.transactions.iter() {
        let decision = decisions.entry(tx.operation).or_insert(Some(false));
        *decision = [Some(true), None]
            .into_iter()
            .find(|worst| [*decision, timeline.is_committed].contains(worst))
            .unwrap_or(Some(false));
    }
    let mut clauses = Vec::new();
    for (decision, state) in [(Some(true), "committed"), (Some(false), "aborted"), (None, "undecided")] {
        let count = decisions.values().filter(|other| **other == decision).count();
        let words = if clauses.is_empty() { ["transaction is", "transactions are"] } else { ["is", "are"] };
        clauses.extend((count > 0).then(|| format!("{} {state}", counted(count, words))));
    }
    (!clauses.is_empty()).then(|| join_with_and(&clauses))
}

/// Empty if participants have the other role too.
fn implied_roles(participant_count: u32, (role, deciders): (&str, NodeSet)) -> Roles {
    if deciders.nth(0).is_none_or(|first| first.0 < participant_count) {
        return Roles::default();
    }
    Roles::default().with("participant", NodeSet::range(0, participant_count)).with(role, deciders)
}

/// Applies the protocol's formula to the participants and the outcome of each transaction. An undecided one counts as a commit.
fn closed_form<A: BuiltIn>(run: &RunView<'_, A>, costs: &Costs) -> ClosedForm {
    let (mut message_count, mut transaction_count) = (0, 0);
    for (_, _, fact) in run.facts {
        if let Fact::Began { tx, participants: voters } = fact
            && let Some(&Timeline { is_committed, first_no_voter, .. }) = costs.transactions.get(tx)
            && let Some((transaction, _)) = run.client_calls.get(tx.operation.index())
        {
            let attempt = Attempt { tx: *tx, transaction, voters, commit: is_committed != Some(false), first_no_voter };
            message_count += A::messages(run.options, &attempt);
            transaction_count += 1;
        }
    }
    let is_uncovered = |kind: &&MessageKind| kind.role != MessagePurpose::Protocol || kind.name == "wound";
    let uncovered: Vec<&str> = A::Message::KINDS.iter().filter(is_uncovered).map(|kind| kind.name).collect();
    ClosedForm::new("transaction", message_count as f64 / transaction_count as f64, transaction_count).without(&uncovered)
}

#[metrics(pub(super) METRICS)]
fn measure<A: CommitActor>(run: &RunView<'_, A>, report: &Report, costs: &Costs, undecided_count: usize) -> MetricSet {
    let (ledger, timelines) = (&report.outcome.ledger, || costs.transactions.values());
    // `work` and `worked` are the request and the response of the work phase, which precedes the commit protocol.
    let is_commit_protocol_message =
        |kind: &MessageKind| kind.role == MessagePurpose::Protocol && !["work", "worked"].contains(&kind.name);
    let sent: u64 = ledger.by_kind().filter(|(kind, _)| is_commit_protocol_message(kind)).map(|(_, tally)| tally.sent).sum();
    let (decided, committed) = run.monitor.count_decisions();
    let transactions = Units::completed(committed as u64).and_undone((decided - committed) as u64);
    let mean_delays = |commit: bool, start_depth: fn(&Timeline) -> Option<u16>| {
        let transactions = timelines().filter(move |timeline| timeline.is_committed == Some(commit));
        let delays = transactions.filter_map(|timeline| Some(timeline.ended?.1.saturating_sub(start_depth(timeline)?)));
        chain_length(noting(mean_of(delays), None), &report.outcome)
    };
    let began_depth = |timeline: &Timeline| timeline.began.map(|(_, depth)| depth);
    let span = |timeline: &Timeline| {
        let end = if timeline.is_blocked { None } else { Some(Time(timeline.ended?.0)) };
        Some((Time(timeline.began?.0), end))
    };
    /// Decided transactions; each retry counts separately
    count!("commit.transactions", decided);
    /// Committed transactions
    count!("commit.committed", committed);
    /// Share of the decided transactions that were aborted
    share!("commit.abort_rate", ratio((decided - committed) as u64, decided as u64));
    /// Messages between replicas per decided transaction, excluding recovery and the work phase before the vote
    number!("commit.messages", without_repairs(transactions.per_unit(sent), sent, &report.outcome));
    /// Forced writes per decided transaction
    number!("commit.forced_writes", transactions.per_unit(ledger.forced_writes));
    /// Mean number of message delays from the start of a transaction until the last participant applies its commit
    number!("commit.delays", mean_delays(true, began_depth));
    /// Mean number of message delays from the start of a transaction until the last participant applies its abort
    number!("commit.delays_of_aborts", mean_delays(false, began_depth));
    /// Mean number of message delays from the last yes vote until the last participant applies the commit
    number!("commit.delays_of_decision", mean_delays(true, |timeline| Some(timeline.last_yes_depth)));
    /// Mean time from the start of a transaction until the last participant applies the decision
    latency!("commit.latency", Waits::of(&report.outcome, timelines().filter_map(span)).mean());
    /// Mean time from a participant's yes vote until it applies the decision
    seconds!("commit.in_doubt", costs.in_doubt.mean());
    /// Longest time from a participant's yes vote until it applies the decision, or until the run ends
    seconds!("commit.blocked", costs.in_doubt.longest_so_far());
    /// Mean time for which a participant holds a transaction's locks
    seconds!("commit.lock_time", costs.locked.mean());
    /// Transactions still undecided at the end, summed over the live participants
    #[harm]
    count!("commit.undecided", undecided_count);
    /// Keys that are still locked on live participants at the end
    #[harm]
    count!("commit.locked", run.live().map(|(_, node)| node.store().locks.len()).sum::<usize>());
    /// Heuristic decisions that turned out to be wrong
    #[harm]
    count!(WRONG_HEURISTICS, costs.wrong_guess_count);
    /// Operations started after the last fault whose outcome the client never learned
    count!("commit.unserved", after_last_fault(count_unanswered(run, report, |_, _| true), &report.outcome));
}

const UNDECIDED_LISTED_MAX: usize = 20;

/// Whether AC4 would apply to the scenario if it had no faults.
fn is_calm_without_faults<A: BuiltIn>(run: &RunView<'_, A>) -> bool {
    let mut setup = Setup { faults: Vec::new(), ..run.job.setup.clone() };
    setup.settings.nemesis = None;
    CommitDeclaration::<A>::options(&Job { setup: &setup, ..*run.job }).is_ok_and(|options| A::common(&options).is_failure_free)
}

/// Explains why AC4 does not apply to the run, if it does not. A node cannot tell a late or lost message from a failure.
fn find_disturbance<A: BuiltIn>(run: &RunView<'_, A>, outcome: &Outcome) -> Option<String> {
    let has_lost_messages = outcome.ledger.between_replicas().lost() > 0;
    let is_failure_free =
        A::common(run.options).is_failure_free || outcome.faults().changes().is_empty() && is_calm_without_faults(run);
    if !is_failure_free || has_lost_messages || outcome.overflows > 0 {
        return Some("it applies only to runs without faults, message loss or forced aborts".to_string());
    }
    let values = run.job.options;
    let has_lock_timeout = values.get("concurrency") == Some(OptionValue::Choice("timeout"));
    let names = ["prepare-timeout", "commit-timeout"].into_iter().chain(has_lock_timeout.then_some("lock-timeout"));
    let (timeout, name) = names.map(|name| (values.duration(name), name)).min()?;
    let delay_max = outcome.ledger.delays().quantile(1.0)? + outcome.host_waits.longest;
    (delay_max > timeout).then(|| format!("a message took longer than {name} ({})", format_duration(timeout)))
}

/// Checks that each client's response agrees with the decision, and that no operation committed twice.
fn check_responses<A: CommitActor>(run: &RunView<'_, A>, report: &Report) -> Finding {
    // Counts, for each operation, its committed transactions that were not read-only.
    let mut commit_counts: ChunkMap<OpId, u32> = ChunkMap::new();
    for (tx, has_voters) in run.monitor.committed_transactions() {
        *commit_counts.entry(tx.operation).or_default() += u32::from(has_voters);
    }
    let first_mismatch = (0..).map(OpId).zip(&report.outcome.operations).find_map(|(operation, outcome)| {
        let problem = match (outcome.status, commit_counts.get(&operation)) {
            (_, Some(2..)) => "was committed more than once",
            (OperationStatus::Ok, None) => "was confirmed, but never committed",
            (OperationStatus::Refused, Some(1)) => "was refused, but committed",
            _ => return None,
        };
        Some(Finding::violated(format!("operation {} {problem}", operation.0)).about(operation))
    });
    first_mismatch.into_finding()
}

/// Checks that the sum of all balances is unchanged. The check is skipped while writing transactions are undecided.
/// `undecided_writer_count` counts those transactions, once per participant.
fn check_money_conserved<A: CommitActor>(run: &RunView<'_, A>, undecided_writer_count: usize, costs: &Costs) -> Finding {
    if A::common(run.options).object != ObjectType::Bank {
        return Finding::not_judged("the workload has no accounts; set object = \"bank\"");
    }
    if run.replicas.iter().any(Option::is_none) {
        return Finding::not_judged("a node is down, so its balances are unknown");
    }
    if undecided_writer_count > 0 {
        let subject = if undecided_writer_count == 1 { "part of a transaction is" } else { "parts of transactions are" };
        return Finding::not_judged(format!("{undecided_writer_count} {subject} undecided and may still change balances"));
    }
    let verdict = check_balances(run);
    match costs.wrong_guess_count {
        0 => verdict,
        count => {
            quorate::judge::without_promise(verdict, &format!("heuristic decisions were wrong ({WRONG_HEURISTICS} = {count})"))
        }
    }
}

fn check_balances<A: CommitActor>(run: &RunView<'_, A>) -> Finding {
    let balance_change: i64 = run.replicas.iter().flatten().map(|node| node.store().balance_change()).sum();
    if balance_change == 0 {
        return Finding::default();
    }
    let (difference, comparison) = (balance_change.abs(), if balance_change > 0 { "more" } else { "less" });
    Finding::violated(format!("all transactions are decided, but the accounts hold {difference} {comparison} than at the start"))
}
