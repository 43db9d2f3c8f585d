//! What the hybrid counter may cost on top of Raft: an increment takes one record and no message, and a replica has at most one
//! proposal in flight. Raft's own messages are judged where Raft runs alone.

use super::message::{Message, Record, Request, Timer};
use super::monitor::Fact;
use super::node::HybridReplica;
use super::options::ReadMode;
use super::tally::Tallies;
use quorate::costs::no_longer;
use quorate::costs::{Budget, Repeats};
use quorate::prelude::*;
use quorate_consensus::raft;
use quorate_epidemic::costs::{Allowance, RepeatAudit, require};

pub(super) const CHECKS: CostChecks<HybridReplica> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "beside Raft's messages, a replica sends only proposals of new increments, and a linearizable read asks each replica once",
    ),
    (
        Cost::Syncs,
        "an increment and each change of the committed totals is logged once, and there are no more forced writes than records",
    ),
    (Cost::Retries, "a repeat waits for `retry`"),
    (Cost::Idle, "with fast reads, a replica proposes once per `sync-interval`"),
    (
        Cost::Waits,
        "no request puts off the repeat of another, which waits at most `retry` or as long as the measured round trips justify",
    ),
]);

#[derive(Default)]
struct Model {
    allowed: Allowance<(NodeId, Purpose)>,
    replicas: ChunkMap<NodeId, Observed>,
}

#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    Propose,
    Correct,
    Read,
}

/// A replica since its last start.
#[derive(Default)]
struct Observed {
    has_restarted: bool,
    /// The sender of the append that was Raft's latest input.
    appending: Option<NodeId>,
    /// Set once such an append has committed something, and until Raft gets any other input.
    leader: Option<NodeId>,
    is_proposing: bool,
    proposed_at: Time,
    is_retry_armed: bool,
    /// The tally of the latest proposal.
    proposed: u64,
    proposal_times: Repeats<()>,
    attempt_times: Repeats<NodeId>,
    unanswered_reads: ChunkMap<NodeId, RepeatAudit<u32>>,
    responses: Budget<(NodeId, u32)>,
    logged_requests: ChunkSet<OpId>,
    logged_tallies: Tallies,
    forced_writes: Budget<()>,
}

impl Observed {
    fn judge_retry_timer(&mut self, step: &Step<'_, HybridReplica>, delay: Nanos, audit: &mut Audit) {
        audit.judge(Cost::Waits, no_longer(delay, step.options.retry_interval, "retry"));
        let reads = self.unanswered_reads.values().filter_map(RepeatAudit::oldest_transmission);
        let has_older_request = reads.chain(self.is_proposing.then_some(self.proposed_at)).any(|sent_at| sent_at < step.at);
        let postpones = std::mem::replace(&mut self.is_retry_armed, true) && has_older_request;
        audit.judge(Cost::Waits, require(!postpones, "it is running for an earlier request"));
    }

    fn follow_leader(&mut self, event: CostEvent<'_, HybridReplica>) {
        match event {
            CostEvent::Received(from, Message::Raft(raft::message::Message::Append(..))) => self.appending = Some(from),
            CostEvent::Received(_, Message::Raft(_) | Message::Committed(_)) | CostEvent::Timer(Timer::Raft(_)) => {
                self.appending = None
            }
            CostEvent::Synced if self.leader.is_none() => self.appending = None,
            CostEvent::Fact(Fact::Learned(_)) => self.leader = self.appending,
            _ => {}
        }
        self.leader = self.leader.filter(|leader| self.appending == Some(*leader));
    }
}

impl Model {
    fn grant_to_others(&mut self, step: &Step<'_, HybridReplica>, purpose: Purpose) {
        (0..step.nodes).map(NodeId).filter(|peer| *peer != step.node).for_each(|peer| self.allowed.grant((peer, purpose)));
    }

    fn judge_message(&mut self, step: &Step<'_, HybridReplica>, to: NodeId, message: &Message, audit: &mut Audit) {
        let (replica, interval) = (self.replicas.entry(step.node).or_default(), step.options.retry_interval);
        let result = match *message {
            Message::Raft(_) => return,
            Message::Propose(_) => {
                audit.judge(
                    Cost::Messages,
                    replica.leader.map(|leader| require(to == leader, format_args!("it knows that {leader} leads"))),
                );
                // A timer that keeps running can fire just after a first attempt.
                let may_be_early = !step.options.raft.0.adaptive_resend;
                if audit.has_exact_clocks() && !may_be_early {
                    audit.judge(Cost::Retries, replica.attempt_times.check(to, step.at, interval, "the proposal"));
                }
                self.allowed.spend(&(to, Purpose::Propose), "no proposal is new or overdue")
            }
            Message::Committed(_) => self.allowed.spend(&(to, Purpose::Correct), "no proposal of that peer calls for it"),
            Message::TallyRequest(read_number) => {
                let unanswered = replica.unanswered_reads.entry(to).or_default();
                if unanswered.is_open(read_number) {
                    return unanswered.judge_repeat(step, read_number, interval, audit);
                }
                unanswered.open(read_number, step.at);
                self.allowed.spend(&(to, Purpose::Read), "no linearizable read lacks that tally")
            }
            Message::TallyResponse { read_number, .. } => {
                replica.responses.spend((to, read_number), 1, 0, "answers to that read")
            }
        };
        audit.judge(Cost::Messages, result);
    }
}

impl CostModel<HybridReplica> for Model {
    fn observe(&mut self, step: &Step<'_, HybridReplica>, event: CostEvent<'_, HybridReplica>, audit: &mut Audit) {
        self.allowed.observe(event);
        let (replica, has_fast_reads) = (self.replicas.entry(step.node).or_default(), step.options.read_mode == ReadMode::Fast);
        replica.follow_leader(event);
        match event {
            CostEvent::Request(_, Request::Read) if !has_fast_reads => self.grant_to_others(step, Purpose::Read),
            CostEvent::Timer(Timer::Retry) => {
                replica.is_retry_armed = false;
                if replica.is_proposing {
                    self.grant_to_others(step, Purpose::Propose);
                }
            }
            CostEvent::TimerSet(Timer::Retry, delay) => replica.judge_retry_timer(step, delay, audit),
            CostEvent::TimerSet(Timer::Sync, delay) => {
                audit.judge(Cost::Waits, no_longer(delay, step.options.sync_interval, "sync-interval"))
            }
            CostEvent::Received(from, Message::Propose(proposal))
                if replica.has_restarted || replica.logged_tallies.get(proposal.origin) > proposal.expected_tally =>
            {
                self.allowed.grant((from, Purpose::Correct));
            }
            CostEvent::Received(from, Message::TallyRequest(read_number)) => replica.responses.grant((from, *read_number), 1),
            CostEvent::Received(from, &Message::TallyResponse { read_number, .. }) => {
                replica.unanswered_reads.entry(from).or_default().close(read_number..=read_number);
            }
            CostEvent::Sent(to, message) => self.judge_message(step, to, message, audit),
            CostEvent::Fact(&Fact::Proposed(tally)) => {
                audit.judge(
                    Cost::Messages,
                    require(!replica.is_proposing && tally > replica.proposed, "a proposal is in flight, or nothing is new"),
                );
                if has_fast_reads && audit.has_exact_clocks() {
                    audit.judge(
                        Cost::Idle,
                        replica.proposal_times.check((), step.at, step.options.sync_interval, "its last proposal"),
                    );
                }
                replica.is_proposing = true;
                replica.proposed_at = step.at;
                replica.proposed = tally;
                replica.attempt_times = Repeats::default();
                self.grant_to_others(step, Purpose::Propose);
            }
            CostEvent::Fact(Fact::ProposalCommitted { .. }) => replica.is_proposing = false,
            CostEvent::Appended(record) => {
                replica.forced_writes.grant((), 1);
                let is_news = match record {
                    Record::Increment(request, _) => replica.logged_requests.insert(*request),
                    Record::Committed(tallies) => replica.logged_tallies.merge(tallies),
                    _ => true,
                };
                audit.judge(Cost::Syncs, require(is_news, "its log has all of that"));
            }
            CostEvent::Sync => audit.judge(Cost::Syncs, replica.forced_writes.spend((), 1, 0, "forced writes for its records")),
            CostEvent::Restart => *replica = Observed { has_restarted: true, ..Observed::default() },
            _ => {}
        }
    }
}
