//! What the algorithms for mutual exclusion may send according to their papers, and what their links may add.

use super::lamport::Lamport;
use super::maekawa::Maekawa;
use super::monitor::Fact;
use super::node::{Node, Timer};
use super::options::Links;
use super::options::Options;
use super::ricart_agrawala::RicartAgrawala;
use super::suzuki_kasami::SuzukiKasami;
use super::{MutexAlgorithm, quorums};
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::prelude::*;

pub(super) const fn checks<A: MutexAlgorithm>() -> CostChecks<Node<A>> {
    CostChecks::of::<PerNode<Observed>>(&[
        (
            Cost::Messages,
            "each message has its own request, exit or answered message, and each packet at most one acknowledgement",
        ),
        limits::BYTES,
        limits::RETRIES,
        limits::WAITS,
    ])
}

/// The built-in algorithms. Of any other, only the links are judged.
#[derive(Clone, Copy, PartialEq)]
enum Paper {
    Lamport,
    RicartAgrawala,
    SuzukiKasami,
    Maekawa,
}

impl Paper {
    fn of<A: MutexAlgorithm>() -> Option<Paper> {
        match A::NAME {
            Lamport::NAME => Some(Paper::Lamport),
            RicartAgrawala::NAME => Some(Paper::RicartAgrawala),
            SuzukiKasami::NAME => Some(Paper::SuzukiKasami),
            Maekawa::NAME => Some(Paper::Maekawa),
            _ => None,
        }
    }

    /// The other nodes that get the requests of `node`.
    fn asked_by(self, node: NodeId, node_count: u32) -> Vec<NodeId> {
        let mut asked = if self == Paper::Maekawa {
            quorums::row_and_column(node, node_count)
        } else {
            (0..node_count).map(NodeId).collect()
        };
        asked.retain(|other| *other != node);
        asked
    }

    fn body_bytes(self, kind: &str, node_count: usize) -> usize {
        match (self, kind) {
            (Paper::Lamport, _) | (_, "request" | "inquire") => 9,
            // A counter for each node, and a queue without the sender and the recipient.
            (_, "token") => 9 + 8 * node_count + 4 * node_count.saturating_sub(2),
            _ => 1,
        }
    }
}

/// The messages per entry, with the acknowledgements of the links.
pub(super) fn closed_form<A: MutexAlgorithm>(run: &RunView<'_, Node<A>>, request_count: u64) -> Option<ClosedForm> {
    let (paper, node_count) = (Paper::of::<A>()?, run.job.setup.nodes);
    // Node 0 has the largest quorum.
    let asked = paper.asked_by(NodeId(0), node_count).len() as f64;
    let messages = match paper {
        Paper::Lamport | Paper::Maekawa => 3.0 * asked,
        Paper::RicartAgrawala => 2.0 * asked,
        Paper::SuzukiKasami => asked + 1.0,
    };
    let form = ClosedForm::new("entry", if run.options.links == Links::Lossy { 2.0 * messages } else { messages }, request_count);
    Some(match paper {
        Paper::Maekawa => form.exceeded_because("requests competed for votes; see `hold` and the clients' `rate`"),
        _ => form,
    })
}

/// The kinds of which a message allows one each in return.
fn answers(kind: &str) -> &'static [&'static str] {
    match kind {
        "request" => &["reply", "locked", "failed"],
        "inquire" => &["relinquish"],
        "relinquish" => &["locked"],
        _ => &[],
    }
}

const OF_KIND: &str = "messages of that kind";

fn kind_name<M: Message>(body: &M) -> &'static str {
    M::KINDS[body.kind()].name
}

#[derive(Default)]
struct Observed {
    operations: ChunkSet<OpId>,
    is_waiting: bool,
    received: ChunkSet<(NodeId, u64)>,
    /// `None` until the token has come or gone.
    has_token: Option<bool>,
    ticks: u64,
    links: ChunkMap<NodeId, Link>,
}

#[derive(Default)]
struct Link {
    sent: u64,
    acknowledged: u64,
    /// The value of `ticks` when the link last made progress or became busy.
    waits_since_tick: u64,
    /// The value of `ticks` at its latest repeat.
    repeated_at_tick: u64,
}

impl Observed {
    fn observe_links<A: MutexAlgorithm>(
        &mut self,
        step: &Step<'_, Node<A>>,
        event: CostEvent<'_, Node<A>>,
        judge: &mut Judge<'_>,
    ) {
        let (interval, uses_acks) = (step.options.resend_interval, step.options.links == Links::Lossy);
        match event {
            CostEvent::Received(from, &Packet::Ack(upto)) => {
                judge.close_upto(from, "copies", upto);
                if let Some(link) = self.links.get_mut(&from).filter(|link| link.acknowledged < upto.min(link.sent)) {
                    link.acknowledged = upto.min(link.sent);
                    link.waits_since_tick = self.ticks;
                }
            }
            CostEvent::Received(from, _) if uses_acks => judge.allow(from, "acknowledgements", ()),
            CostEvent::Timer(Timer::Resend) => {
                self.ticks += 1;
                judge.periodic(Cost::Retries, interval, step.node, "rounds of repeats", ());
            }
            CostEvent::Sent(to, packet @ Packet::Ack(_)) => {
                judge.size(packet, 8);
                judge.spend(to, "acknowledgements", ());
            }
            CostEvent::Sent(to, &Packet::Numbered { number, .. }) => {
                judge.once(to, "first transmissions", number);
                judge.open(to, "copies", number);
                let link = self.links.entry(to).or_default();
                if std::mem::replace(&mut link.sent, number) == link.acknowledged {
                    link.waits_since_tick = self.ticks;
                }
            }
            CostEvent::Sent(to, &Packet::Again { number, .. }) => {
                let link = self.links.entry(to).or_default();
                let ticks = self.ticks - link.waits_since_tick;
                let repeated_at = std::mem::replace(&mut link.repeated_at_tick, self.ticks);
                judge.skips_no_repeat(repeated_at.saturating_sub(link.waits_since_tick), ticks);
                judge.require(Cost::Messages, uses_acks, "its links are given");
                judge.require(Cost::Retries, ticks > 1, "the link has not waited for a whole interval");
                if !judge.is_adaptive {
                    judge.backs_off(ticks);
                }
                judge.repeat_at_tick(interval, to, "copies", number);
            }
            _ => {}
        }
    }
}

impl<A: MutexAlgorithm> Limits<Node<A>> for Observed {
    fn period(options: &Options, timer: Timer) -> Option<(Nanos, &'static str)> {
        (timer == Timer::Resend).then_some((options.resend_interval, "resend"))
    }

    fn observe(&mut self, step: &Step<'_, Node<A>>, event: CostEvent<'_, Node<A>>, judge: &mut Judge<'_>) {
        self.observe_links(step, event, judge);
        // A restarted node has withdrawn, but answers to its earlier requests may still arrive.
        let Some(paper) = Paper::of::<A>().filter(|_| !judge.has_restarted()) else { return };
        let has_token = paper == Paper::SuzukiKasami && self.has_token.unwrap_or(step.node == NodeId(0));
        match event {
            CostEvent::Request(operation, _) if self.operations.insert(operation) => judge.allow(step.node, "entries", ()),
            CostEvent::Fact(Fact::Requested) if !has_token => {
                self.is_waiting = true;
                judge.spend(step.node, "entries", ());
                paper.asked_by(step.node, step.nodes).into_iter().for_each(|to| judge.allow(to, OF_KIND, "request"));
            }
            CostEvent::Fact(Fact::Left) => {
                paper.asked_by(step.node, step.nodes).into_iter().for_each(|to| judge.allow(to, OF_KIND, "release"));
            }
            CostEvent::Received(from, Packet::Numbered { number, body } | Packet::Again { number, body })
                if self.received.insert((from, *number)) =>
            {
                answers(kind_name(body)).iter().for_each(|kind| judge.allow(from, OF_KIND, *kind));
                if kind_name(body) == "token" {
                    self.has_token = Some(true);
                    judge.require(Cost::Messages, std::mem::take(&mut self.is_waiting), "it has not asked for the token");
                }
            }
            CostEvent::Sent(to, packet @ Packet::Numbered { body, .. }) => {
                let kind = kind_name(body);
                judge.size(packet, 8 + paper.body_bytes(kind, step.nodes as usize));
                if kind == "token" {
                    // The recipient's request may have reached only an earlier holder.
                    judge.require(Cost::Messages, has_token, "it does not have the token");
                    self.has_token = Some(false);
                } else {
                    judge.spend(to, OF_KIND, kind);
                }
                if kind == "locked" {
                    judge.allow(to, OF_KIND, "inquire");
                }
            }
            _ => {}
        }
    }
}
