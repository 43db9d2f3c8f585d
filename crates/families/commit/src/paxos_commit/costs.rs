//! What Paxos Commit may send and log (Gray and Lamport 2006, §4.2, §4.3 and §5). Each participant forces its vote, and sends it
//! to F + 1 acceptors. Each of those forces one record for all votes, and sends one phase 2b to the leader or, in the faster
//! variant, to each participant. A no vote goes only to the leader.

use super::message::{Message, Record};
use super::node::Node;
use super::options::Options;
use crate::costs::sizes::{self, EMPTY_LIST, NODE, TAG};
use crate::costs::{ANY_NUMBER, Attempt, CostRules, Entry, Kind, MessageLimit, RecordLimit, Tally, View, Wait, only_if};
use crate::{AbortReason, RetryOptions, TxId};
use quorate::prelude::*;

const BALLOT_BYTES: u64 = 8 + NODE;

/// An origin that is an acceptor leads, which saves `Begin` and one decision.
fn leader(options: &Options, tx: TxId) -> NodeId {
    if options.acceptor_index(tx.origin).is_some() { tx.origin } else { options.first_leader(tx) }
}

/// Whether a node is the leader or one of the next F acceptors.
fn is_active(options: &Options, tx: TxId, node: NodeId) -> bool {
    let count = options.acceptor_count();
    options.acceptor_index(node).is_some() && (node.0 + count - leader(options, tx).0) % count <= options.max_failures
}

fn proposal_bytes(view: &View<'_, Node>) -> u64 {
    EMPTY_LIST + view.participant_count() * (NODE + BALLOT_BYTES + TAG)
}

impl CostRules for Node {
    fn messages(options: &Options, attempt: &Attempt<'_>) -> u64 {
        let (tx, leader) = (attempt.tx, leader(options, attempt.tx));
        let remote = attempt.voters_except(leader);
        let votes_of = |voter| u64::from(options.max_failures + 1) - u64::from(is_active(options, tx, voter));
        let votes: u64 = attempt.voters.iter().map(votes_of).sum();
        let prepares = remote.saturating_sub(u64::from(leader != tx.origin));
        match attempt.first_no_voter {
            Some(voter) if voter == tx.origin => 0,
            // The no vote takes the place of the decision for its sender.
            Some(voter) => prepares + votes.saturating_sub(votes_of(voter)) + remote,
            None if options.faster => prepares + 2 * votes,
            None => prepares + votes + u64::from(options.max_failures) + remote,
        }
    }

    fn retry(options: &Options) -> RetryOptions {
        options.retry
    }

    fn abort_timeout(options: &Options) -> Nanos {
        options.prepare_timeout
    }

    fn classify(message: &Message, _: bool) -> (TxId, Kind) {
        match *message {
            Message::Begin { tx, .. } => (tx, Kind::Begin),
            Message::Prepare(tx, _) => (tx, Kind::Prepare),
            Message::Vote { tx, .. } => (tx, Kind::Yes),
            Message::NoVote(tx, _) => (tx, Kind::No),
            Message::Accepted(tx, _) => (tx, Kind::Accepted),
            Message::Decision { tx, decision, is_recovery, .. } => (tx, Kind::decision(decision.is_commit(), is_recovery)),
            Message::Inquire(tx, _) => (tx, Kind::Inquiry),
            Message::Phase1a(tx, ..) => (tx, Kind::Phase1a),
            Message::Phase1b(tx, ..) => (tx, Kind::Phase1b),
            Message::Phase2a(tx, ..) => (tx, Kind::Phase2a),
            Message::Phase2b(tx, _) => (tx, Kind::Phase2b),
            Message::Preempted(tx, _) => (tx, Kind::Rejection),
        }
    }

    fn abort_reason(message: &Message) -> Option<AbortReason> {
        match *message {
            Message::NoVote(_, reason) => Some(reason),
            Message::Decision { decision, .. } => decision.abort_reason(),
            _ => None,
        }
    }

    fn classify_record(record: &Record) -> (TxId, Entry) {
        match *record {
            Record::Prepared(tx, _) => (tx, Entry::Prepared),
            Record::Aborted(tx) | Record::Committed(tx) => (tx, Entry::Applied),
            Record::Acceptor { tx, promised, .. } => (tx, if promised.round == 0 { Entry::Accepted } else { Entry::LaterBallot }),
        }
    }

    fn message_limit(view: &View<'_, Node>, to: NodeId, kind: Kind, message: &Message) -> MessageLimit {
        let (participants, is_to_origin) = (sizes::nodes(view.participant_count()), to == view.tx.origin);
        let bytes = match message {
            Message::Begin { values, .. } => view.access_bytes(|_| true) + view.value_bytes(view.node, values),
            Message::Prepare(..) => view.work_bytes(to),
            Message::Vote { values, .. } => participants + view.value_bytes(view.node, values),
            Message::NoVote(..) => TAG,
            Message::Accepted(_, reads) => view.read_bytes(reads, is_to_origin && view.options.faster),
            Message::Decision { decision, reads, .. } => TAG + view.read_bytes(reads, is_to_origin && decision.is_commit()),
            Message::Inquire(..) => participants,
            Message::Phase1a(..) => BALLOT_BYTES + participants,
            Message::Phase1b(..) => BALLOT_BYTES + proposal_bytes(view),
            Message::Phase2a(..) => BALLOT_BYTES + participants + view.participant_count() * TAG,
            Message::Phase2b(..) | Message::Preempted(..) => BALLOT_BYTES,
        };
        MessageLimit { count: message_count(view, to, kind), bytes }
    }

    /// A participant asks one acceptor at a time, and doubles its timeout when it has asked them all.
    fn wait(view: &View<'_, Node>, _: NodeId, kind: Kind) -> Option<Wait> {
        let inquiries = view.account.sent.all(Kind::Inquiry);
        let cycles = Tally { count: inquiries.count / u64::from(view.options.acceptor_count()), ..inquiries };
        view.backoff(view.account.voted_at, cycles, view.options.commit_timeout).filter(|_| kind == Kind::Inquiry)
    }

    /// Each timeout starts a ballot. A participant can start its first one by asking itself.
    fn wait_for_timeout(view: &View<'_, Node>) -> Option<Wait> {
        let (options, ballots) = (view.options, view.account.timeouts);
        match ballots.count.checked_sub(1) {
            Some(count) => view.backoff(None, Tally { count, ..ballots }, options.commit_timeout),
            None if view.is_participant(view.node) => None,
            None => Some((view.began_at, options.prepare_timeout)),
        }
    }

    fn is_due_after_wait(view: &View<'_, Node>, kind: Kind) -> bool {
        kind == Kind::Inquiry && view.options.acceptor_index(view.node).is_none()
    }

    fn longest_timer(options: &Options) -> Nanos {
        let doublings = options.retry.max_retries.max(if options.candidate_backoff { 5 } else { 0 });
        // Acceptors are staggered by up to as much again.
        let staggered = 2 * (options.commit_timeout << doublings);
        staggered
            .max(options.retry.initial_backoff << options.retry.max_retries)
            .max(options.prepare_timeout)
            .max(options.lock_timeout)
    }

    fn record_limit(view: &View<'_, Node>, record: &Record) -> RecordLimit {
        let count = u64::from(view.is_participant(view.node));
        match record {
            Record::Prepared(..) => RecordLimit { count, bytes: view.work_bytes(view.node), is_forced: true },
            // Only a no vote precedes the outcome, and no other node hears that of the origin.
            Record::Aborted(_) | Record::Committed(_) => {
                RecordLimit { count, bytes: 0, is_forced: view.account.outcome.is_none() && view.node != view.tx.origin }
            }
            Record::Acceptor { promised, .. } => {
                let count = match promised.round {
                    0 => is_active(view.options, view.tx, view.node).into(),
                    _ => view.received(Kind::Phase1a) + view.received(Kind::Phase2a) + 2 * view.account.timeouts.count,
                };
                let bytes = sizes::nodes(view.participant_count()) + BALLOT_BYTES + proposal_bytes(view);
                RecordLimit { count, bytes, is_forced: true }
            }
        }
    }

    fn may_force(_: &View<'_, Node>, _: Kind) -> bool {
        false
    }

    fn overdue_step(view: &View<'_, Node>) -> Option<&'static str> {
        let (options, account) = (view.options, view.account);
        // The acceptances of a lone participant's vote can overtake its `Begin`.
        let keeps_acceptances = view.participant_count() > 1 || options.tolerate_reordering;
        let leads = view.node == leader(options, view.tx) && keeps_acceptances;
        let learns = if options.faster { view.is_participant(view.node) } else { leads };
        let acceptances = view.received(Kind::Accepted) + u64::from(account.is_durable(Entry::Accepted));
        if account.could_prepare() {
            Some("logged its vote")
        } else if is_active(options, view.tx, view.node) && view.has_all_votes() && !account.has_logged(Entry::Accepted) {
            Some("logged the votes")
        } else {
            (learns && acceptances > options.max_failures.into() && !account.is_settled()).then_some("decided with a quorum")
        }
    }
}

fn message_count(view: &View<'_, Node>, to: NodeId, kind: Kind) -> u64 {
    let (options, tx, ballots) = (view.options, view.tx, view.account.timeouts.count);
    let leader = leader(options, tx);
    let (begins, is_to_acceptor) = (view.node == tx.origin && to == leader, options.acceptor_index(to).is_some());
    match kind {
        Kind::Begin => begins.into(),
        Kind::Prepare => u64::from(view.node == leader && view.is_participant(to) && to != tx.origin),
        Kind::Yes => u64::from(is_active(options, tx, to) && !(begins && view.is_normal)),
        Kind::No => u64::from(to == leader && !begins),
        Kind::Accepted => u64::from(if options.faster { view.is_participant(to) } else { to == leader }),
        Kind::Decision(commit) => u64::from(view.node == leader && view.awaits_decision(to) && !(commit && options.faster)),
        Kind::LateDecision(_) => view.requests_of(to, &[Kind::Inquiry]) + u64::from(ballots > 0 && view.is_participant(to)),
        Kind::Inquiry => only_if(is_to_acceptor && view.account.is_in_doubt(), ANY_NUMBER),
        Kind::Phase1a | Kind::Phase2a => only_if(is_to_acceptor && !view.account.has_decided, ballots),
        Kind::Phase1b => view.requests_of(to, &[Kind::Phase1a]),
        Kind::Phase2b => view.requests_of(to, &[Kind::Phase2a]),
        Kind::Rejection => view.requests_of(to, &[Kind::Phase1a, Kind::Phase2a]),
        _ => 0,
    }
}
