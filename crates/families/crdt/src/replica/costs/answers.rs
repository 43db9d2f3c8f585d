//! The answers that a replica may send. It defers messages during a forced write, so an answer may leave in a later handler.

use super::super::message::{Envelope, MerkleProgress, Message};
use super::super::options::{Comparison, Options};
use super::merkle;
use crate::types::VersionVector;
use quorate::costs::{Audit, Cost};
use quorate_engine::NodeId;
use quorate_epidemic::costs::require;
use std::collections::VecDeque;
use std::rc::Rc;

/// The received messages that a replica may not have handled yet, in the order in which it handles them.
#[derive(Default)]
pub(super) struct Inbox(VecDeque<Received>);

#[derive(Clone, Copy)]
pub(super) struct Situation {
    /// The digest of the answering replica's state.
    pub(super) digest: u64,
    /// Whether the replica or the peer has restarted. Nothing else causes a gap between deltas.
    pub(super) may_have_gaps: bool,
}

struct Received {
    from: NodeId,
    message: Message,
    /// A version vector has two answers: first the operations that it lacks, and then the receiver's vector.
    got_operations: bool,
}

impl Inbox {
    pub(super) fn push(&mut self, from: NodeId, message: &Message) {
        self.0.push_back(Received { from, message: message.clone(), got_operations: false });
    }

    /// Removes all messages, and returns them with their senders.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = (NodeId, Message)> {
        self.0.drain(..).map(|received| (received.from, received.message))
    }

    /// Judges an answer. Returns the messages that the replica has thereby handled;
    /// the last of them is the request.
    pub(super) fn judge_answer(
        &mut self,
        options: &Options,
        state: Situation,
        to: NodeId,
        answer: &Message,
        audit: &mut Audit,
    ) -> Vec<(NodeId, Message)> {
        let requests = self.0.iter().enumerate().filter(|(_, received)| received.from == to);
        let mut matches = requests.filter_map(|(index, received)| Some((index, received.check_answer(options, state, answer)?)));
        let found = matches.clone().find(|(_, content)| content.is_ok()).or_else(|| matches.next());
        audit.judge(Cost::Messages, require(found.is_some(), "no round, new write or message of that peer calls for it"));
        let Some((index, content)) = found else { return Vec::new() };
        audit.judge(Cost::Bytes, content);
        let stays = matches!(answer, Message::Operations(_));
        self.0[index].got_operations = stays;
        self.0.drain(..index + usize::from(!stays)).map(|received| (received.from, received.message)).collect()
    }
}

impl Received {
    /// `None` if this message needs no such answer. Otherwise, whether the answer carries only what is needed.
    fn check_answer(&self, options: &Options, state: Situation, answer: &Message) -> Option<Result<(), String>> {
        let depth = options.merkle_depth;
        match (&self.message, answer) {
            (Message::Pull, Message::PullReply(_))
            | (Message::PushPull(_), Message::PushPullReply(_))
            | (Message::StateRequest, Message::Delta { .. }) => Some(Ok(())),
            (Message::Acknowledge { sessions, .. }, Message::Delta { .. }) if sessions.sender > 0 => Some(Ok(())),
            (Message::Delta { sessions, up_to, .. }, Message::Acknowledge { sessions: reply, up_to: acknowledged })
                if reply.receiver == sessions.sender =>
            {
                Some(require(state.may_have_gaps || acknowledged >= up_to, format_args!("it has the deltas up to {up_to}")))
            }
            (Message::VersionVector { vector, .. }, Message::Operations(envelopes))
                if !self.got_operations && !envelopes.is_empty() =>
            {
                Some(check_missing(vector, envelopes))
            }
            (
                Message::VersionVector { vector: theirs, wants_reply: true },
                Message::VersionVector { vector, wants_reply: false },
            ) => (!vector.covers(theirs)).then_some(Ok(())),
            (Message::Digest(theirs), _) if *theirs == state.digest => None,
            (Message::Digest(_), Message::PushPull(_)) => {
                Some(require(options.comparison == Comparison::Digest, "it should compare Merkle trees"))
            }
            (Message::Digest(_), Message::MerkleNodes(progress, nodes)) if progress.level == 0 => {
                Some(require(nodes.len() == 1, "a comparison starts with the root alone"))
            }
            (Message::MerkleNodes(asked, theirs), Message::MerkleNodes(progress, nodes))
                if progress.follows(*asked, 1) && !nodes.is_empty() =>
            {
                Some(merkle::check_subtrees(theirs, nodes))
            }
            (Message::MerkleNodes(asked, theirs), Message::Pieces { progress, leaves, pieces, wants_reply: true })
                if progress.follows(*asked, 1) && progress.level == depth =>
            {
                Some(merkle::check_leaves(theirs, leaves, pieces, depth))
            }
            (
                Message::Pieces { progress: asked, leaves, wants_reply: true, .. },
                Message::Pieces { progress, pieces, wants_reply: false, .. },
            ) if progress.follows(*asked, 0) => Some(merkle::check_pieces(leaves, pieces, depth)),
            _ => None,
        }
    }
}

impl MerkleProgress {
    fn follows(self, asked: MerkleProgress, levels: u32) -> bool {
        self.receiver_digest == asked.sender_digest
            && self.sender_digest != asked.sender_digest
            && self.level == asked.level + levels
    }
}

fn check_missing(theirs: &VersionVector, envelopes: &[Rc<Envelope>]) -> Result<(), String> {
    require(envelopes.is_sorted_by(|a, b| a.dot < b.dot), "an operation appears twice")?;
    envelopes.iter().try_for_each(|envelope| {
        require(!theirs.contains(envelope.dot), format_args!("the recipient has reported that it has {}", envelope.dot))
    })
}
