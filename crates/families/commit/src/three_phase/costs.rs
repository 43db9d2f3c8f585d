//! What three-phase commit may send and log (Bernstein, Hadzilacos and Goodman 1987, §7.5). A commit takes five messages and two
//! forced writes for each participant, and one forced write of the coordinator. An abort ends after three messages, or after two
//! for a participant that votes no, and only the votes are forced.

use super::message::{COORDINATOR_EPOCH, Message, Record, Vote};
use super::node::Node;
use super::options::{Options, Termination};
use crate::costs::sizes::{self, NODE, TAG};
use crate::costs::{ANY_NUMBER, Attempt, CostRules, Entry, Kind, MessageLimit, RecordLimit, Tally, View, Wait, only_if};
use crate::{AbortReason, RetryOptions, TxId};
use quorate::prelude::*;

const EPOCH_BYTES: u64 = TAG + NODE + 8;

impl CostRules for Node {
    fn messages(_: &Options, attempt: &Attempt<'_>) -> u64 {
        let remote = attempt.voters_except(attempt.tx.origin);
        if attempt.commit { 5 * remote } else { (3 * remote).saturating_sub(attempt.saved_decisions(attempt.tx.origin)) }
    }

    fn retry(options: &Options) -> RetryOptions {
        options.retry
    }

    fn abort_timeout(options: &Options) -> Nanos {
        options.prepare_timeout
    }

    fn classify(message: &Message, is_timeout: bool) -> (TxId, Kind) {
        match *message {
            Message::Prepare(tx, _) => (tx, Kind::Prepare),
            Message::Vote(tx, Vote::Yes(_)) => (tx, Kind::Yes),
            Message::Vote(tx, Vote::No(_)) => (tx, Kind::No),
            Message::Predecide { tx, epoch: COORDINATOR_EPOCH, .. } if is_timeout => (tx, Kind::Retransmission),
            Message::Precommit(tx) | Message::Predecide { tx, epoch: COORDINATOR_EPOCH, .. } => (tx, Kind::Precommit),
            Message::Acknowledge(tx) => (tx, Kind::Acknowledge),
            Message::Decision { tx, commit, is_recovery } => (tx, Kind::decision(commit, is_recovery)),
            Message::StateRequest(tx, ..) => (tx, Kind::Phase1a),
            Message::State { tx, .. } => (tx, Kind::Phase1b),
            Message::Predecide { tx, .. } => (tx, Kind::Phase2a),
            Message::Predecided { tx, .. } => (tx, Kind::Phase2b),
            Message::Inquire(tx, _) => (tx, Kind::Inquiry),
            Message::StillVoting(tx) => (tx, Kind::Rejection),
        }
    }

    fn abort_reason(message: &Message) -> Option<AbortReason> {
        if let Message::Vote(_, Vote::No(reason)) = message { Some(*reason) } else { None }
    }

    fn classify_record(record: &Record) -> (TxId, Entry) {
        match *record {
            Record::Prepared(tx, _) => (tx, Entry::Prepared),
            Record::Precommitted(tx) | Record::Preaborted(tx) => (tx, Entry::Tentative),
            Record::Decision { tx, .. } => (tx, Entry::Decision),
            Record::Applied { tx, .. } => (tx, Entry::Applied),
        }
    }

    fn message_limit(view: &View<'_, Node>, to: NodeId, kind: Kind, message: &Message) -> MessageLimit {
        let bytes = match message {
            Message::Prepare(..) => view.work_bytes(to),
            Message::Vote(_, Vote::Yes(values)) => TAG + view.value_bytes(view.node, values),
            Message::Vote(_, Vote::No(_)) => 2 * TAG,
            Message::Precommit(_) | Message::Acknowledge(_) | Message::StillVoting(_) => 0,
            Message::Decision { .. } => TAG,
            Message::StateRequest(..) => EPOCH_BYTES + sizes::nodes(view.participant_count()),
            Message::State { .. } => 2 * EPOCH_BYTES + 2 * TAG,
            Message::Predecide { .. } | Message::Predecided { .. } => EPOCH_BYTES + TAG,
            Message::Inquire(..) => sizes::nodes(view.participant_count()),
        };
        MessageLimit { count: message_count(view, to, kind), bytes }
    }

    fn wait(view: &View<'_, Node>, to: NodeId, kind: Kind) -> Option<Wait> {
        let (account, timeout) = (view.account, view.options.commit_timeout);
        let repeats = account.sent.with(kind, to);
        // A participant doubles its timeout only after its second attempt.
        let after_vote = || view.backoff(account.voted_at, Tally { count: repeats.count.saturating_sub(1), ..repeats }, timeout);
        match (kind, view.options.termination) {
            (Kind::Retransmission, _) => view.backoff(account.sent.with(Kind::Precommit, to).last, repeats, timeout),
            (Kind::Inquiry, _) if view.node == view.tx.origin => view.backoff(Some(view.began_at), repeats, timeout),
            (Kind::Inquiry, Termination::WaitForCoordinator) | (Kind::Phase1a, Termination::Quorum | Termination::Skeen) => {
                after_vote()
            }
            (Kind::Inquiry, _) => Some((repeats.last.or(account.voted_at)?, timeout)),
            _ => None,
        }
    }

    fn is_due_after_wait(_: &View<'_, Node>, kind: Kind) -> bool {
        kind == Kind::Retransmission
    }

    fn longest_timer(options: &Options) -> Nanos {
        let doublings = options.retry.max_retries.max(if options.candidate_backoff { 3 } else { 0 });
        // Participants are staggered by up to one more timeout.
        let staggered = (options.commit_timeout << doublings) + options.commit_timeout;
        staggered
            .max(options.retry.initial_backoff << options.retry.max_retries)
            .max(options.prepare_timeout)
            .max(options.lock_timeout)
    }

    fn record_limit(view: &View<'_, Node>, record: &Record) -> RecordLimit {
        let (participates, coordinates) = (view.is_participant(view.node), view.node == view.tx.origin);
        let has_led = view.account.timeouts.count > 0;
        match *record {
            Record::Prepared(..) => {
                RecordLimit { count: participates.into(), bytes: view.work_bytes(view.node), is_forced: true }
            }
            Record::Precommitted(_) => RecordLimit { count: participates.into(), bytes: 0, is_forced: true },
            Record::Preaborted(_) => RecordLimit { count: u64::from(participates && !view.is_normal), bytes: 0, is_forced: true },
            Record::Decision { commit, .. } => {
                RecordLimit { count: u64::from(coordinates) + u64::from(has_led), bytes: TAG, is_forced: commit || has_led }
            }
            // Only a no vote precedes the outcome.
            Record::Applied { .. } => RecordLimit {
                count: u64::from(participates || !view.is_normal),
                bytes: TAG,
                is_forced: view.account.outcome.is_none(),
            },
        }
    }

    fn may_force(view: &View<'_, Node>, received: Kind) -> bool {
        match received {
            Kind::Inquiry | Kind::Phase1a | Kind::Phase1b | Kind::Phase2a => true,
            Kind::Prepare => !view.is_normal || view.account.is_settled(),
            Kind::Precommit => !view.is_normal,
            _ => false,
        }
    }

    fn overdue_step(view: &View<'_, Node>) -> Option<&'static str> {
        let (account, count) = (view.account, view.participant_count());
        let quorum = match (view.options.termination, view.options.commit_quorum as u64) {
            (Termination::Quorum, 0) => count / 2 + 1,
            (Termination::Quorum, size) => size.min(count),
            _ => count,
        };
        let has_asked = account.sent.all(Kind::Precommit).count > 0 || account.has_logged(Entry::Tentative);
        if account.could_prepare() {
            Some("logged its vote")
        } else if view.node != view.tx.origin || account.is_settled() {
            None
        } else if view.has_all_votes() && !has_asked {
            Some("asked for precommits with all votes")
        } else {
            (view.received(Kind::Acknowledge) + u64::from(account.has_precommitted) >= quorum)
                .then_some("decided with enough precommits")
        }
    }
}

fn message_count(view: &View<'_, Node>, to: NodeId, kind: Kind) -> u64 {
    let (account, coordinator) = (view.account, view.tx.origin);
    let asks_participant = view.node == coordinator && view.is_participant(to);
    let requests = |kind| view.requests_of(to, &[kind]);
    match kind {
        Kind::Prepare => asks_participant.into(),
        Kind::Yes => requests(Kind::Prepare),
        Kind::No => requests(Kind::Prepare) + u64::from(to == coordinator && view.received(Kind::Phase1a) > 0),
        Kind::Precommit => u64::from(asks_participant && !account.is_settled()),
        Kind::Retransmission => {
            only_if(asks_participant && requests(Kind::Acknowledge) == 0 && !account.has_logged(Entry::Decision), ANY_NUMBER)
        }
        Kind::Acknowledge => requests(Kind::Precommit),
        Kind::Decision(_) => u64::from(asks_participant && view.awaits_decision(to)),
        // A decision that has overtaken the precommit replaces its acknowledgement.
        Kind::LateDecision(_) if view.is_normal => only_if(!account.has_logged(Entry::Tentative), requests(Kind::Precommit)),
        Kind::LateDecision(_) => {
            let announcements = u64::from(asks_participant) + u64::from(account.timeouts.count > 0);
            announcements + view.requests_of(to, &[Kind::Prepare, Kind::Precommit, Kind::Inquiry, Kind::Phase1a, Kind::Phase2a])
        }
        Kind::Inquiry => {
            let is_told = [true, false].into_iter().any(|commit| view.received(Kind::LateDecision(commit)) > 0);
            only_if(asks_participant && !is_told || to == coordinator && account.is_in_doubt(), ANY_NUMBER)
        }
        Kind::Phase1a => {
            let may_lead = match view.options.termination {
                Termination::WaitForCoordinator => view.node == coordinator,
                Termination::Quorum | Termination::Skeen => account.is_in_doubt(),
            };
            only_if(may_lead && (view.is_participant(to) || to == coordinator), account.timeouts.count)
        }
        Kind::Phase1b => requests(Kind::Phase1a),
        Kind::Phase2a => only_if(view.is_participant(to), requests(Kind::Phase1b)),
        Kind::Phase2b => requests(Kind::Phase2a),
        Kind::Rejection => requests(Kind::Inquiry),
        _ => 0,
    }
}
