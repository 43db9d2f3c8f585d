//! What two-phase commit may send and log. The central form follows Mohan, Lindsay and Obermarck (1986, §2 and §3); `*` marks a
//! forced record. The other forms follow Bernstein, Hadzilacos and Goodman (1987, §7.4).
//!
//! | presumption | outcome | coordinator | participant | acknowledged |
//! |---|---|---|---|---|
//! | nothing | either | decision*, end | prepared*, outcome* | yes |
//! | abort | commit | decision*, end | prepared*, outcome* | yes |
//! | abort, remember | abort | | prepared*, outcome | no |
//! | commit | commit | collecting*, decision* | prepared*, outcome | no |
//! | commit | abort | collecting*, decision, end | prepared*, outcome* | yes |
//! | remember | commit | decision* | prepared*, outcome | no |
//!
//! With `read-only`, a participant that only reads logs nothing and gets no commit. A coordinator also forces the abort of a
//! transaction that a participant began, so that a duplicate cannot begin it again.

use super::message::{Message, Record, Vote};
use super::node::Node;
use super::options::{Heuristic, Options, Presumption, Topology};
use crate::costs::sizes::{self, EMPTY_LIST, TAG};
use crate::costs::{ANY_NUMBER, Attempt, CostRules, Entry, Kind, MessageLimit, RecordLimit, View, Wait, only_if};
use crate::{AbortReason, LockPolicy, RetryOptions, TxId, Work};
use quorate::prelude::*;

fn is_acknowledged(options: &Options, commit: bool) -> bool {
    matches!((options.presumption, commit), (Presumption::Nothing, _) | (Presumption::Abort, true) | (Presumption::Commit, false))
}

fn works_before_voting(options: &Options) -> bool {
    options.read_only || options.concurrency == LockPolicy::Optimistic
}

impl CostRules for Node {
    fn messages(options: &Options, attempt: &Attempt<'_>) -> u64 {
        let Attempt { tx, voters, commit, first_no_voter, .. } = *attempt;
        let coordinator = options.coordinator(tx);
        let remote_voters = attempt.voters_except(coordinator);
        let remote = if options.read_only {
            let participants = attempt.transaction.by_participant(options.common.participant_count);
            participants.keys().filter(|node| **node != coordinator).count() as u64
        } else {
            remote_voters
        };
        let work = only_if(works_before_voting(options), 2 * remote);
        work + match options.topology {
            Topology::Centralised if tx.origin != coordinator && first_no_voter == Some(tx.origin) => 0,
            Topology::Centralised => {
                // With `read-only`, a participant refuses before anyone is asked to vote. `Begin` needs no `Prepare`.
                let is_voted_on = !options.read_only || first_no_voter.is_none();
                let votes = only_if(is_voted_on, (2 * remote).saturating_sub(u64::from(tx.origin != coordinator)));
                let receivers = if commit || options.always_abort && is_voted_on { remote_voters } else { remote };
                let decisions = receivers.saturating_sub(attempt.saved_decisions(coordinator));
                votes + decisions + only_if(is_acknowledged(options, commit), decisions)
            }
            Topology::Linear => {
                let visited = first_no_voter.map_or(voters.len(), |voter| voters.count_below(voter) + 1);
                2 * (visited - u64::from(voters.nth(0) == Some(coordinator)))
            }
            Topology::Decentralised => remote * (voters.len() + 1),
        }
    }

    fn retry(options: &Options) -> RetryOptions {
        options.retry
    }

    fn abort_timeout(options: &Options) -> Nanos {
        // A participant that only reads refuses without a vote.
        let has_other_cause = options.always_abort || options.read_only || options.concurrency == LockPolicy::WoundWait;
        only_if(!has_other_cause, options.prepare_timeout)
    }

    fn classify(message: &Message, is_timeout: bool) -> (TxId, Kind) {
        match *message {
            Message::Begin { tx, .. } => (tx, Kind::Begin),
            Message::Work(tx, _) => (tx, Kind::Work),
            Message::WorkDone(tx, _) => (tx, Kind::WorkDone),
            Message::Prepare(tx, ..) => (tx, Kind::Prepare),
            Message::Vote(tx, Vote::Yes(_)) => (tx, Kind::Yes),
            Message::Vote(tx, Vote::ReadOnly(_)) => (tx, Kind::ReadOnly),
            Message::Vote(tx, Vote::No(_)) => (tx, Kind::No),
            Message::Decision { tx, is_recovery: true, .. } if is_timeout => (tx, Kind::Retransmission),
            Message::Decision { tx, decision, is_recovery, .. } => (tx, Kind::decision(decision.is_commit(), is_recovery)),
            Message::Acknowledge(tx) => (tx, Kind::Acknowledge),
            Message::Inquire(tx) => (tx, Kind::Inquiry),
            Message::Wound(tx) => (tx, Kind::Wound),
        }
    }

    fn abort_reason(message: &Message) -> Option<AbortReason> {
        match *message {
            Message::Vote(_, Vote::No(reason)) => Some(reason),
            Message::Decision { decision, .. } => decision.abort_reason(),
            _ => None,
        }
    }

    fn classify_record(record: &Record) -> (TxId, Entry) {
        match *record {
            Record::Collecting(tx, _) => (tx, Entry::Collecting),
            Record::Prepared(tx, _) => (tx, Entry::Prepared),
            Record::Decision { tx, .. } => (tx, Entry::Decision),
            Record::End(tx) => (tx, Entry::End),
            Record::Applied { tx, .. } => (tx, Entry::Applied),
            Record::HeuristicDecision { tx, .. } => (tx, Entry::Tentative),
        }
    }

    fn message_limit(view: &View<'_, Node>, to: NodeId, kind: Kind, message: &Message) -> MessageLimit {
        let is_linear = view.options.topology == Topology::Linear;
        let bytes = match message {
            Message::Begin { values, .. } => view.access_bytes(|_| true) + view.value_bytes(view.node, values),
            Message::Work(..) => view.request_bytes(to, &Work::default(), false),
            Message::Prepare(_, work, reads) => view.request_bytes(to, work, is_linear) + view.read_bytes(reads, is_linear),
            Message::WorkDone(_, values) => view.value_bytes(view.node, values),
            Message::Vote(_, Vote::Yes(values) | Vote::ReadOnly(values)) => TAG + view.value_bytes(view.node, values),
            Message::Vote(_, Vote::No(_)) => 2 * TAG,
            Message::Decision { reads, .. } => TAG + view.read_bytes(reads, is_linear || to == view.tx.origin),
            Message::Acknowledge(_) | Message::Inquire(_) | Message::Wound(_) => 0,
        };
        let count = match message {
            Message::Decision { decision, .. } if kind == Kind::Retransmission => {
                only_if(view.awaits_acknowledgement(to, decision.is_commit()), ANY_NUMBER)
            }
            _ => view.message_count(to, kind),
        };
        MessageLimit { count, bytes }
    }

    fn wait(view: &View<'_, Node>, to: NodeId, kind: Kind) -> Option<Wait> {
        let (options, repeats) = (view.options, view.account.sent.with(kind, to));
        match kind {
            Kind::Retransmission => view.backoff(view.announced_at(to), repeats, options.commit_timeout),
            // Such a coordinator asks without a backoff. If it also participates, it has two timers.
            Kind::Inquiry if view.is_coordinator() && !view.is_central() => match repeats.last {
                _ if view.is_participant(view.node) => None,
                Some(last) => Some((last, options.commit_timeout)),
                None => Some((view.began_at, options.prepare_timeout)),
            },
            Kind::Inquiry => view.backoff(view.account.voted_at, repeats, options.commit_timeout),
            _ => None,
        }
    }

    fn is_due_after_wait(view: &View<'_, Node>, kind: Kind) -> bool {
        kind == Kind::Retransmission || kind == Kind::Inquiry && !view.is_coordinator()
    }

    fn longest_timer(options: &Options) -> Nanos {
        let backed_off = options.commit_timeout.max(options.retry.initial_backoff) << options.retry.max_retries;
        backed_off.max(options.prepare_timeout).max(options.lock_timeout).max(options.heuristic_after)
    }

    fn record_limit(view: &View<'_, Node>, record: &Record) -> RecordLimit {
        let (options, account) = (view.options, view.account);
        let once_if = |is_needed: bool, bytes, is_forced| RecordLimit { count: is_needed.into(), bytes, is_forced };
        let (decides, presumes_commit) = (view.is_central() && view.is_coordinator(), options.presumption == Presumption::Commit);
        match *record {
            Record::Collecting(..) => once_if(decides && presumes_commit, sizes::nodes(view.participant_count()), true),
            Record::Prepared(_, ref work) => {
                // The last participant of a chain forces its vote together with the decision.
                let is_last = options.topology == Topology::Linear && view.successor().is_none();
                once_if(view.is_voter(view.node), view.request_bytes(view.node, work, false), !is_last)
            }
            Record::Decision { .. } if options.topology == Topology::Linear => {
                once_if(view.successor().is_none(), TAG + EMPTY_LIST, true)
            }
            Record::Decision { commit: true, .. } => {
                once_if(decides && view.voter_count() > 0, TAG + sizes::nodes(view.voter_count()), true)
            }
            Record::Decision { commit: false, .. } => {
                let is_forced = options.presumption == Presumption::Nothing || view.tx.origin != view.node;
                once_if(decides && (is_forced || presumes_commit), TAG + sizes::nodes(view.participant_count()), is_forced)
            }
            Record::End(_) => {
                let had_acknowledgements = account.outcome.is_some_and(|commit| is_acknowledged(options, commit));
                let ends_collecting = presumes_commit && !account.has_logged(Entry::Decision);
                once_if(decides && (had_acknowledgements || ends_collecting || !view.is_normal), 0, false)
            }
            // A node logs an abort again for each inquiry that arrives before the abort is durable.
            Record::Applied { commit: false, .. } if view.received(Kind::Inquiry) + account.timeouts.count > 0 => {
                RecordLimit { count: 1 + view.received(Kind::Inquiry) + account.timeouts.count, bytes: TAG, is_forced: true }
            }
            Record::Applied { .. } if account.vote == Some(false) => once_if(view.forces_no_vote(), TAG, true),
            Record::Applied { commit, .. } => {
                let is_forced = is_acknowledged(options, commit);
                once_if(view.is_voter(view.node) || is_forced && !commit, TAG, is_forced)
            }
            Record::HeuristicDecision { .. } => once_if(options.heuristic != Heuristic::KeepWaiting, TAG, true),
        }
    }

    fn may_force(view: &View<'_, Node>, received: Kind) -> bool {
        let may_have_ended = !view.is_normal || view.account.has_logged(Entry::Applied);
        match received {
            Kind::Inquiry => true,
            Kind::Prepare => may_have_ended && view.forces_no_vote(),
            Kind::Decision(commit) | Kind::LateDecision(commit) => may_have_ended && is_acknowledged(view.options, commit),
            _ => false,
        }
    }

    fn is_visited_twice(view: &View<'_, Node>) -> bool {
        view.options.topology == Topology::Linear && view.is_coordinator() && view.is_participant(view.node)
    }

    fn overdue_step(view: &View<'_, Node>) -> Option<&'static str> {
        let account = view.account;
        let counts_votes = view.options.topology == Topology::Decentralised || view.is_central() && view.is_coordinator();
        let announcements = account.outcome.map_or(0, |commit| account.sent.all(Kind::Decision(commit)).count);
        let has_acknowledgements = announcements > 0 && view.received(Kind::Acknowledge) == announcements;
        if !view.options.read_only && account.could_prepare() {
            Some("logged its vote")
        } else if counts_votes && view.has_all_votes() && !account.is_settled() {
            Some("decided with all votes")
        } else if has_acknowledgements && !view.is_participant(view.node) && !account.has_logged(Entry::End) {
            Some("logged the end")
        } else {
            None
        }
    }
}

impl View<'_, Node> {
    fn coordinator(&self) -> NodeId {
        self.options.coordinator(self.tx)
    }

    fn is_coordinator(&self) -> bool {
        self.node == self.coordinator()
    }

    fn is_central(&self) -> bool {
        self.options.topology == Topology::Centralised
    }

    fn is_voter(&self, node: NodeId) -> bool {
        self.accesses
            .get(&node)
            .is_some_and(|accesses| !self.options.read_only || accesses.iter().any(|access| access.is_write()))
    }

    fn voter_count(&self) -> u64 {
        self.accesses.keys().filter(|node| self.is_voter(**node)).count() as u64
    }

    fn knows_peers(&self) -> bool {
        self.options.cooperative || !self.is_central()
    }

    fn forces_no_vote(&self) -> bool {
        is_acknowledged(self.options, false) || !self.is_central()
    }

    fn successor(&self) -> Option<NodeId> {
        self.accesses.range(NodeId(self.node.0 + 1)..).next().map(|(node, _)| *node)
    }

    fn request_bytes(&self, participant: NodeId, work: &Work, has_rest_of_chain: bool) -> u64 {
        let validated = if self.options.concurrency == LockPolicy::Optimistic { &work.expected_reads[..] } else { &[] };
        self.access_bytes(|node| node == participant || has_rest_of_chain && node > participant)
            + self.value_bytes(participant, validated)
            + sizes::nodes(only_if(self.knows_peers(), self.voter_count()))
    }

    fn announced_at(&self, to: NodeId) -> Option<Time> {
        [true, false].into_iter().find_map(|commit| self.account.sent.with(Kind::Decision(commit), to).last)
    }

    fn awaits_acknowledgement(&self, peer: NodeId, commit: bool) -> bool {
        let has_acknowledged = self.account.received.with(Kind::Acknowledge, peer).last > self.announced_at(peer);
        let is_open = self.is_coordinator() && is_acknowledged(self.options, commit) && !self.account.is_durable(Entry::End);
        is_open && self.is_participant(peer) && !has_acknowledged
    }

    fn message_count(&self, to: NodeId, kind: Kind) -> u64 {
        let (options, coordinator, form) = (self.options, self.coordinator(), self.options.topology);
        let asks_participant = self.is_coordinator() && self.is_participant(to);
        // The origin asks itself to vote.
        let vote_requests = self.received(Kind::Prepare) + u64::from(self.node == self.tx.origin);
        let takes_votes =
            form != Topology::Linear && to == coordinator || form == Topology::Decentralised && self.is_participant(to);
        let once_or = |count| if self.is_normal { 1 } else { count };
        match kind {
            Kind::Begin => u64::from(self.node == self.tx.origin && to == coordinator),
            Kind::Work => u64::from(asks_participant && works_before_voting(options)),
            Kind::WorkDone => self.requests_of(to, &[Kind::Work]),
            Kind::Prepare if form == Topology::Linear => match self.accesses.keys().next() == Some(&to) {
                true => u64::from(self.is_coordinator()),
                false => only_if(self.successor() == Some(to), once_or(vote_requests)),
            },
            Kind::Prepare => u64::from(asks_participant && to != self.tx.origin),
            Kind::Yes => {
                let repeats = only_if(!self.is_central(), self.requests_of(to, &[Kind::Inquiry]));
                let has_begun = self.account.sent.all(Kind::Begin).count > 0;
                only_if(takes_votes && self.is_voter(self.node) && !has_begun, vote_requests + repeats)
            }
            Kind::ReadOnly => self.requests_of(to, &[Kind::Prepare]),
            Kind::No => {
                let requests = self.received(Kind::Prepare) + self.received(Kind::Work) + u64::from(self.is_coordinator());
                only_if(takes_votes, requests.min(once_or(requests)))
            }
            Kind::Decision(_) if form == Topology::Linear => {
                let predecessor = self.accesses.range(..self.node).next_back().map_or(coordinator, |(node, _)| *node);
                only_if(to == predecessor, once_or(1 + vote_requests))
            }
            Kind::Decision(commit) => {
                u64::from(self.is_central() && asks_participant && self.awaits_decision(to) && (!commit || self.is_voter(to)))
            }
            Kind::LateDecision(_) => only_if(!self.is_normal, self.requests_of(to, &[Kind::Inquiry, Kind::Begin, Kind::Prepare])),
            Kind::Acknowledge => {
                let outcomes = [true, false].into_iter().filter(|commit| to == coordinator && is_acknowledged(options, *commit));
                outcomes.map(|commit| self.requests_of(to, &[Kind::Decision(commit), Kind::LateDecision(commit)])).sum()
            }
            Kind::Inquiry if asks_participant && !self.is_central() => self.account.timeouts.count,
            Kind::Inquiry => {
                let may_know = self.is_central() && to == coordinator || self.knows_peers() && self.is_voter(to);
                only_if(may_know && self.account.is_in_doubt(), ANY_NUMBER)
            }
            Kind::Wound => only_if(options.concurrency == LockPolicy::WoundWait && to == coordinator, self.later_lock_requests),
            _ => 0,
        }
    }
}
