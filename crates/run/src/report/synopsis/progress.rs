//! Says who still waits at the end of a run, and what was achieved. The present tense is about the end.

use super::{Grade, Statement, describe_finding, is_about_progress, moment_of};
use crate::report::access::OperationCounts;
use crate::run::RunReport;
use quorate_check::wording::join_with_and;
use quorate_engine::fault::Partition;
use quorate_engine::fault::timeline::{FaultTimeline, Impairment};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{Outcome, StopReason};
use quorate_engine::waiting::{Doubt, Lag, is_long_wait};
use quorate_engine::{NodeSet, Time};
use quorate_harness::endings::{name_nodes, nodes_with_verb};
use quorate_harness::judge::{Finding, Status};
use quorate_harness::run::CONVERGES;
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos};

const CLAUSES_MAX: usize = 3;

/// The sentence on progress, with the worst clause first, and the one on how the run has ended.
pub(super) fn describe(run: &RunReport<'_>, findings: &[Finding]) -> (Statement, Option<String>) {
    let (outcome, ending) = (run.whole(), run.ending());
    if let Some(check) = ending.violated {
        return (Statement::new(Grade::NotJudged, format!("the violation of {check} ended the run"), Some(ending.at)), None);
    }
    if ending.cut_short.is_some() {
        return (
            Statement::new(Grade::NotJudged, quorate_scenario::expect::checks::CUT_SHORT.to_string(), Some(ending.at)),
            None,
        );
    }
    if down_nodes(outcome.faults()).len() == u64::from(outcome.faults().node_count()) {
        let last_crash = outcome.faults().lasting(Impairment::DOWN).map(|episode| episode.period.from).max();
        return (
            Statement::new(Grade::Failed, "every node is down at the end".to_string(), last_crash),
            Some("In the end, every node is down".to_string()),
        );
    }
    let stalls = findings.iter().filter(|finding| is_about_progress(finding) && !finding.evidence.is_empty());
    let mut stall = stalls.min_by_key(|finding| grade_of(finding));
    let mut replicas = describe_replicas(outcome)
        .filter(|_| !run.plan.protocol.is_opaque || run.plan.has_repeated_reads() && outcome.convergence.since.is_some());
    // The clause on the replicas has plainer words than the checks that they fail.
    if let Some(replicas) = replicas.as_mut().filter(|_| outcome.convergence.since.is_none()) {
        let covered = stall.take_if(|finding| finding.check == CONVERGES.name || grade_of(finding) == Grade::Limited);
        replicas.grade = replicas.grade.min(covered.map_or(Grade::Held, grade_of));
    }
    // What the family says about the states replaces the news that they have converged. Its terms presuppose safety.
    let of_family = outcome.ending.clone().filter(|_| outcome.violations.is_empty()).map(|text| {
        let converged = replicas.take_if(|replicas| replicas.grade == Grade::Held && outcome.convergence.since.is_some());
        Statement::new(Grade::Held, text, converged.and_then(|converged| converged.at))
    });
    let leader = describe_leader(outcome, replicas.as_ref().is_none_or(|replicas| replicas.grade == Grade::Held));
    let of_nodes = [of_family, describe_doubts(outcome), replicas, leader];
    let final_state = describe_final_state(outcome, &of_nodes);
    let has_waiting_nodes = of_nodes.iter().flatten().any(|clause| clause.grade < Grade::Held);
    let mut operations = describe_operations(outcome);
    if let Some(clause) = operations.as_mut().filter(|clause| clause.grade < Grade::Held && !has_waiting_nodes) {
        let unsuccessful = outcome.operations.iter().filter(|operation| operation.status != OperationStatus::Ok);
        let since = unsuccessful.filter_map(|operation| operation.invoked()).min();
        clause.text += &blame_lasting_faults(outcome, "; ", &NodeSet::default(), since);
    }
    let others = [stall.map(|finding| describe_stall(run, finding)), operations];
    let mut clauses: Vec<&Statement> = Vec::new();
    for grade in [Grade::Failed, Grade::Limited, Grade::Held] {
        clauses.extend(of_nodes.iter().chain(&others).flatten().filter(|clause| clause.grade == grade));
    }
    let Some(worst) = clauses.first() else {
        let text = "no client made a request, and no check found a stall".to_string();
        return (Statement::new(Grade::NotJudged, text, None), final_state);
    };
    let texts = Vec::from_iter(clauses.iter().take(CLAUSES_MAX).map(|clause| clause.text.as_str()));
    (Statement::new(worst.grade, texts.join("; "), worst.at), final_state)
}

/// A change of leader belongs to the course of the run, and not to its end.
fn describe_final_state(outcome: &Outcome, [of_family, doubts, replicas, leader]: &[Option<Statement>; 4]) -> Option<String> {
    let lacking_leader = leader.as_ref().filter(|leader| leader.grade < Grade::Held);
    let clauses = of_family.iter().chain(replicas).chain(lacking_leader).chain(doubts);
    let clauses = Vec::from_iter(clauses.map(|clause| clause.text.as_str()));
    let general = || match (describe_lasting_faults(outcome.faults(), &NodeSet::default()), outcome.stopped) {
        (Some(faults), _) => faults,
        (None, StopReason::Quiet) => "no message or timer is pending".to_string(),
        (None, _) => "no node is down or cut off".to_string(),
    };
    // After a violation, the general sentence would sound as if all were well.
    let state = if clauses.is_empty() { outcome.violations.is_empty().then(general)? } else { clauses.join("; ") };
    Some(format!("In the end, {state}"))
}

fn grade_of(stall: &Finding) -> Grade {
    if stall.status == Status::Violated && !stall.is_excused { Grade::Failed } else { Grade::Limited }
}

fn describe_stall(run: &RunReport<'_>, stall: &Finding) -> Statement {
    let predicate = match stall.status {
        _ if grade_of(stall) == Grade::Failed => "is violated",
        Status::Violated | Status::Unpromised => "is violated, but not promised",
        _ => "is undecided",
    };
    Statement::new(grade_of(stall), describe_finding(stall, predicate, &stall.evidence), moment_of(run, stall))
}

/// Whether a wait is more than work that the end of the run has interrupted.
fn is_overdue(outcome: &Outcome, since: Time) -> bool {
    outcome.stopped == StopReason::Quiet || is_long_wait(outcome, since, outcome.end())
}

fn describe_doubts(outcome: &Outcome) -> Option<Statement> {
    let all = &outcome.doubts;
    let open = Vec::from_iter(all.iter().filter(|doubt| doubt.until.is_none()));
    let has_lasting_fault = describe_lasting_faults(outcome.faults(), &NodeSet::default()).is_some();
    let can_block = has_lasting_fault || outcome.stopped == StopReason::Quiet;
    let longest = all.iter().filter_map(|doubt| Some(doubt.until?.since(doubt.since))).max();
    // A wait may well end if a longer one has.
    let may_end = |doubt: &Doubt| outcome.stopped != StopReason::Quiet && longest >= Some(outcome.end().since(doubt.since));
    let blocked =
        Vec::from_iter(open.iter().copied().filter(|doubt| can_block && is_overdue(outcome, doubt.since) && !may_end(doubt)));
    let nodes_of = |doubts: &[&Doubt]| NodeSet::from_iter(doubts.iter().map(|doubt| doubt.node));
    let state = |grade, doubts: &[&Doubt], verbs: [&str; 2], rest: &str| {
        let text = format!("{}{rest}", nodes_with_verb(&nodes_of(doubts), verbs));
        Some(Statement::new(grade, text, doubts.iter().map(|doubt| doubt.since).min()))
    };
    if !blocked.is_empty() {
        let verbs = match blocked.iter().all(|doubt| doubt.holds_locks) {
            true => ["is blocked and holds its locks", "are blocked and hold their locks"],
            false => ["is in doubt", "are in doubt"],
        };
        let since = blocked.iter().map(|doubt| doubt.since).min();
        return state(Grade::Failed, &blocked, verbs, &blame_lasting_faults(outcome, " while ", &nodes_of(&blocked), since));
    }
    if !open.is_empty() {
        return state(Grade::Limited, &open, ["is", "are"], " still in doubt when the run ends");
    }
    // Without a fault or a loss, a wait is long only in comparison with a short run.
    let longest = longest.filter(|_| outcome.faults().last_fault().is_some() || outcome.ledger.between_replicas().lost() > 0)?;
    state(Grade::Limited, &Vec::from_iter(all), ["had been"; 2], &format!(" blocked for up to {}", format_nanos(longest)))
}

/// `names_faults` is false if another clause does.
fn describe_leader(outcome: &Outcome, names_faults: bool) -> Option<Statement> {
    let last_loss = outcome.headlines.as_ref().and_then(|headlines| headlines.leader_losses.last());
    if let Some(loss) = last_loss.filter(|loss| loss.until.is_none()) {
        let grade = if is_overdue(outcome, loss.from) { Grade::Failed } else { Grade::Limited };
        let fault =
            if names_faults { blame_lasting_faults(outcome, "; ", &NodeSet::default(), Some(loss.from)) } else { String::new() };
        let text = format!("no leader has been available since {}{fault}", format_nanos(loss.from.0));
        return Some(Statement::new(grade, text, Some(loss.from)));
    }
    let [.., (_, old), (at, new)] = outcome.leader_changes[..] else { return None };
    Some(Statement::new(Grade::Held, format!("{new} became leader at {}, after {old}", format_nanos(at.0)), Some(at)))
}

fn describe_replicas(outcome: &Outcome) -> Option<Statement> {
    let (convergence, lags) = (&outcome.convergence, &outcome.lags);
    let last_update = convergence.last_update.filter(|_| convergence.replicated && convergence.live > 0)?;
    let missing = count_with_noun((convergence.missing + convergence.gone).into(), "acknowledged update");
    if convergence.since.is_some() {
        let (grade, text) = match convergence.missing + convergence.gone {
            0 if convergence.live == 1 => return None,
            0 => (Grade::Held, format!("the {} live replicas have converged", format_count(convergence.live.into()))),
            _ => (Grade::Limited, format!("the live replicas have converged, but without {missing}")),
        };
        return Some(Statement::new(grade, text, convergence.since));
    }
    // A partition is no reason why a node on the larger side lacks a recent update.
    let is_recent = |lag: &Lag| {
        cut_off_nodes(outcome.faults()).is_some_and(|nodes| !nodes.contains(lag.node)) && !is_overdue(outcome, lag.since)
    };
    let (recent, lags): (Vec<Lag>, Vec<Lag>) = lags.iter().partition(|lag| is_recent(lag) && !lags.iter().all(is_recent));
    let lagging = NodeSet::from_iter(lags.iter().map(|lag| lag.node));
    let mut text = match convergence.states {
        _ if !lags.is_empty() => describe_lags(outcome, &lags),
        _ if convergence.missing > 0 => format!("the live replicas do not all hold {missing}"),
        0 | 1 => "the live replicas have not converged".to_string(),
        states => format!("the live replicas are in {states} different states"),
    };
    let since = lags.iter().map(|lag| lag.since).min().unwrap_or(last_update);
    // A node that has restarted may have held the update in between.
    let has_restart = outcome.faults().outages().any(|(_, period)| since < period.until && period.until != Time::NEVER);
    let lagging_since = (!lags.is_empty() && !has_restart).then_some(since);
    let fault = blame_lasting_faults(outcome, " while ", &lagging, lagging_since);
    let (grade, circumstance) = match outcome.stopped {
        _ if outcome.faults().obstacle().is_some() => (Grade::Limited, fault.as_str()),
        _ if !is_overdue(outcome, since) && convergence.lost == 0 => (Grade::Held, " when the run ends"),
        _ if !fault.is_empty() => (Grade::Limited, fault.as_str()),
        StopReason::Quiet => (Grade::Failed, ", and no message or timer is pending"),
        _ => (Grade::Limited, " when the run ends"),
    };
    text += circumstance;
    if !recent.is_empty() {
        text += &format!(", and {} so far", describe_lags(outcome, &recent));
    }
    Some(Statement::new(grade, text, Some(since)))
}

/// The lags leave out overwritten updates, which a replica may have missed too.
fn describe_lags(outcome: &Outcome, lags: &[Lag]) -> String {
    let nodes = &NodeSet::from_iter(lags.iter().map(|lag| lag.node));
    let fewest = lags.iter().map(|lag| lag.update_count).min().unwrap_or(0);
    let has_overwrites = outcome.convergence.updates.iter().any(|update| update.superseded || update.lost);
    let bound = if has_overwrites || lags.iter().any(|lag| lag.update_count > fewest) { "at least " } else { "" };
    // A follower may well store an update that it has not applied.
    let verbs = if outcome.first_leader.is_some() { ["has not applied", "have not applied"] } else { ["lacks", "each lack"] };
    let verb = verbs[usize::from(lags.len() > 1)];
    format!("{} {verb} {bound}{}", name_nodes(nodes), count_with_noun(fewest.into(), "update"))
}

fn describe_operations(outcome: &Outcome) -> Option<Statement> {
    let first_request = outcome.operations.iter().filter_map(|operation| operation.invoked()).min()?;
    let (mut unanswered_count, mut pending_count, mut first_unanswered) = (0, 0, Time::NEVER);
    for operation in outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Unknown) {
        match operation.invoked().filter(|at| operation.ended().is_some() || is_overdue(outcome, *at)) {
            Some(at) => {
                unanswered_count += 1;
                first_unanswered = first_unanswered.min(at);
            }
            None => pending_count += 1,
        }
    }
    let OperationCounts { ok, refused, .. } = OperationCounts::of(&outcome.operations);
    let results = [
        (ok, ["succeeded"; 2]),
        (refused, ["was refused", "were refused"]),
        (unanswered_count, ["got no result"; 2]),
        (pending_count, ["is pending", "are pending"]),
    ];
    let mut phrases: Vec<String> = Vec::new();
    for (count, verbs) in results.into_iter().filter(|(count, _)| *count > 0) {
        let subject = if phrases.is_empty() { count_with_noun(count, "operation") } else { format_count(count) };
        phrases.push(format!("{subject} {}", verbs[usize::from(count > 1)]));
    }
    // Nodes that are down refuse too.
    let outage = outcome.headlines.as_ref().and_then(|headlines| headlines.outage);
    let unserved_since = outage.filter(|outage| outage.is_final).map(|outage| outage.from);
    let at = (unanswered_count > 0).then_some(first_unanswered).or(unserved_since).or((ok <= refused).then_some(first_request));
    // If the family says how the work has ended and no node waits, only the answers are missing, as after a coordinator's restart.
    let has_settled = outcome.ending.is_some() && outcome.doubts.iter().all(|doubt| doubt.until.is_some());
    let grade = match at {
        _ if ok + refused + pending_count == 0 && outcome.stopped == StopReason::Quiet && !has_settled => Grade::Failed,
        Some(_) => Grade::Limited,
        None => Grade::Held,
    };
    Some(Statement::new(grade, join_with_and(&phrases), at))
}

fn down_nodes(faults: &FaultTimeline) -> NodeSet {
    faults.lasting(Impairment::DOWN).filter_map(|episode| episode.node).collect()
}

/// As in " while n3 is down", or empty. A reader takes these faults for the cause, so this says if the problem is much older.
fn blame_lasting_faults(outcome: &Outcome, conjunction: &str, subject: &NodeSet, since: Option<Time>) -> String {
    let faults = outcome.faults();
    let Some(description) = describe_lasting_faults(faults, subject) else { return String::new() };
    let lasting = faults.lasting(Impairment::DISTURBANCES).chain(faults.lasting(Impairment::DOWN));
    let first_start = lasting.map(|episode| episode.period.from).min();
    match since.zip(first_start) {
        Some((since, start)) if is_long_wait(outcome, since, start) => {
            format!("{conjunction}{description}, but the problem began earlier, at {}", format_nanos(since.0))
        }
        _ => format!("{conjunction}{description}"),
    }
}

/// As in "n3 is down". `subject` has the nodes that the sentence has just named.
fn describe_lasting_faults(faults: &FaultTimeline, subject: &NodeSet) -> Option<String> {
    let state = |nodes: &NodeSet, state: &str| match (nodes == subject, nodes.len()) {
        (true, 1) => format!("it is {state}"),
        (true, _) => format!("they are {state}"),
        (false, _) => format!("{} {state}", nodes_with_verb(nodes, ["is", "are"])),
    };
    let obstacle = match faults.obstacle_among(&[Impairment::Partitioned]) {
        Some(_) => Some(cut_off_nodes(faults).map_or_else(|| "a partition lasts".to_string(), |nodes| state(nodes, "cut off"))),
        None => faults.lasting_fault().map(|obstacle| obstacle.to_string()),
    };
    let down = down_nodes(faults);
    let clauses = Vec::from_iter(obstacle.into_iter().chain((!down.is_empty()).then(|| state(&down, "down"))));
    (!clauses.is_empty()).then(|| join_with_and(&clauses))
}

fn cut_off_nodes(faults: &FaultTimeline) -> Option<&NodeSet> {
    let mut partitions = faults.partitions(Time::NEVER);
    let (Some(partition), None) = (partitions.next(), partitions.next()) else { return None };
    cut_off_by(partition, faults.node_count())
}

/// The smaller side, if the partition splits all nodes in two.
pub(super) fn cut_off_by(partition: &Partition, node_count: u32) -> Option<&NodeSet> {
    let Partition::Groups(groups) = partition else { return None };
    let [one, other] = &groups[..] else { return None };
    let is_split = NodeSet::range(0, node_count).without(one) == *other;
    is_split.then_some(if one.len() <= other.len() { one } else { other })
}
