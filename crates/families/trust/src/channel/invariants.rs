//! What an endpoint must have received before each message and answer. The node on the path is exempt.

use super::crypto::{KeyShare, Record, Session};
use super::{Command, Ends, Message, Node, Outcome, Transcript};
use crate::judging::{ensure, is_signed_by};
use quorate::invariants::{Input, Reply, Step, Unique};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Node>] = &[
    ActionCheck::invariant::<Handshakes>(
        "handshakes-verified",
        "an endpoint uses each key share in one handshake, and uses a session only after its peer has signed it",
    ),
    ActionCheck::invariant::<Records>(
        "records-verified",
        "an endpoint acts only on records with a valid tag, answers each command once and by the peer's rights, and repeats no sequence number",
    ),
];

fn is_attacker(step: &Step<'_, Node>) -> bool {
    step.options.attacker == Some(step.node)
}

#[derive(Default)]
struct Handshakes {
    /// The responder to which each share of an initiator was sent.
    greeted: ChunkMap<KeyShare, NodeId>,
    /// The initiator and its share, by the responder's share.
    offered: Unique<KeyShare, (NodeId, KeyShare)>,
    /// A node, its peer, and a session that the peer has signed for it.
    signed: ChunkSet<(NodeId, NodeId, Session)>,
    used: ChunkSet<Session>,
}

impl Handshakes {
    fn check_signed(&self, node: NodeId, peer: NodeId, session: Session) -> Result<(), String> {
        ensure(self.signed.contains(&(node, peer, session)), format_args!("{peer} has not signed that session"))
    }

    fn check_initiator(&self, node: NodeId, ends: Ends, record: &Record<Command>) -> Result<(), String> {
        let Ends { initiator, responder } = ends;
        ensure(initiator == node, format_args!("that session is in the name of {initiator}"))?;
        let (session, _) = record.header();
        let is_greeted = self.greeted.get(&session.initiator) == Some(&responder);
        ensure(is_greeted, format_args!("it has not sent the key share of that session to {responder}"))?;
        self.check_signed(node, responder, session)
    }
}

impl Invariant<Node> for Handshakes {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let (transcript, peer) = match input {
            Input::Message(_, Message::Accept(transcript)) => (transcript, transcript.ends.responder),
            Input::Message(_, Message::Finish(_, transcript)) => (transcript, transcript.ends.initiator),
            _ => return,
        };
        if !is_attacker(step) && (!step.options.authenticate || is_signed_by(step, transcript, peer)) {
            self.signed.insert((step.node, peer, transcript.session));
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        match message {
            _ if is_attacker(step) => Ok(()),
            Message::Hello(ends, share) => {
                ensure(self.greeted.insert(*share, ends.responder).is_none(), "it has used that key share before")
            }
            Message::Accept(transcript) => {
                let Transcript { ends, session } = **transcript;
                ensure(!self.used.contains(&session), "it has already opened that session")?;
                let peer = (ends.initiator, session.initiator);
                self.offered.check(session.responder, peer, step.node, step.at, "the peer of its key share")
            }
            Message::Finish(record, transcript) => self.check_initiator(step.node, transcript.ends, record),
            Message::Command(record, ends) => self.check_initiator(step.node, *ends, record),
            Message::Reply(record, ends) => {
                let (session, _) = record.header();
                self.used.insert(session);
                let is_offered = self.offered.get(&session.responder) == Some(&(ends.initiator, session.initiator));
                ensure(is_offered, format_args!("it has not offered that session to {}", ends.initiator))?;
                self.check_signed(step.node, ends.initiator, session)
            }
        }
    }
}

#[derive(Default)]
struct Records {
    /// The last sequence number that the initiator has used in each session.
    numbers: ChunkMap<Session, u64>,
    sent: ChunkSet<(NodeId, Session, OpId)>,
    /// The replies that the received commands call for: the responder, the header and the content.
    owed: ChunkSet<(NodeId, (Session, u64), Outcome)>,
    answered: ChunkSet<(Session, u64)>,
    /// The operations that a responder has allowed, with their initiators.
    allowed: ChunkSet<(NodeId, OpId)>,
}

fn verified<T: Copy>(step: &Step<'_, Node>, record: &Record<T>) -> Option<T> {
    let (content, has_valid_tag) = record.inspect();
    (!is_attacker(step) && (has_valid_tag || !step.options.verify_tags)).then_some(content)
}

impl Records {
    fn note_command(&mut self, step: &Step<'_, Node>, peer: NodeId, record: &Record<Command>) {
        if let Some(Command { operation, write }) = verified(step, record) {
            let is_denied = write.is_some() && step.options.authorize && peer.0 < step.options.read_only;
            self.owed.insert((step.node, record.header(), Outcome { operation, is_allowed: !is_denied }));
        }
    }
}

impl Invariant<Node> for Records {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        match input {
            Input::Message(_, Message::Finish(record, transcript)) => self.note_command(step, transcript.ends.initiator, record),
            Input::Message(_, Message::Command(record, ends)) => self.note_command(step, ends.initiator, record),
            Input::Message(_, Message::Reply(record, _)) => {
                if let Some(Outcome { operation, is_allowed: true }) = verified(step, record)
                    && self.sent.contains(&(step.node, record.header().0, operation))
                {
                    self.allowed.insert((step.node, operation));
                }
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, _: NodeId, message: &Message) -> Result<(), String> {
        match message {
            _ if is_attacker(step) => Ok(()),
            Message::Finish(record, _) | Message::Command(record, _) => {
                let (session, number) = record.header();
                self.sent.insert((step.node, session, record.inspect().0.operation));
                let last = self.numbers.insert(session, number).unwrap_or(0);
                ensure(number > last, format_args!("it has already used the sequence number {last}"))
            }
            Message::Reply(record, _) => {
                let is_owed = self.owed.contains(&(step.node, record.header(), record.inspect().0));
                ensure(is_owed, "no command with a valid tag calls for that answer")?;
                ensure(step.options.replay_window == 0 || self.answered.insert(record.header()), "it has answered that before")
            }
            Message::Hello(..) | Message::Accept(_) => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        ensure(self.allowed.contains(&(step.node, reply.operation)), "no reply with a valid tag has allowed the command")
    }
}
