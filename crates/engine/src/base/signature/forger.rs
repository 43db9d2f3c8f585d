//! The interface through which a byzantine node forges signed messages.

use super::messages::{Addition, AnySeenMessages};
use super::{Certificate, Signatures, Signed};
use crate::base::id::NodeId;
use crate::base::message::Message;
use crate::base::random::mix;
use crate::base::wire::Wire;
use std::cell::RefCell;

/// What a byzantine node can sign, passed to [`crate::Message::forge_signed`]. Byzantine nodes collude: they share their keys,
/// their messages and the signatures that they have verified. The adversary can therefore replay an honest node's signature, but
/// cannot attach it to different content.
pub struct Forger<'a> {
    pub(crate) sender: NodeId,
    pub(crate) recipient: NodeId,
    pub(crate) nodes: u32,
    pub(crate) signatures: &'a Signatures,
    pub(crate) seen_messages: &'a dyn AnySeenMessages,
    pub(crate) shared_seed: u64,
    pub(crate) additions: &'a RefCell<Vec<(NodeId, Addition)>>,
}

impl Forger<'_> {
    /// The byzantine node that sends the message.
    pub fn sender(&self) -> NodeId {
        self.sender
    }

    /// The node that will receive the message.
    pub fn recipient(&self) -> NodeId {
        self.recipient
    }

    /// The number of replicas.
    pub fn nodes(&self) -> u32 {
        self.nodes
    }

    /// Whether the adversary has the node's key, which it does if the node is or ever was byzantine.
    pub fn has_key_of(&self, node: NodeId) -> bool {
        self.signatures.compromised_nodes.contains(&node)
    }

    /// Signs on behalf of any node. The signature is genuine only if the adversary has the signer's key, or has seen the signer's
    /// signature of this content.
    pub fn sign_as<T: Wire + 'static>(&self, signer: NodeId, content: T) -> Signed<T> {
        Signed::new(signer, content, self.signatures.costs.bytes, |digest| self.can_sign::<T>(signer, digest))
    }

    /// The replicas for which [`Forger::sign_as`] makes a genuine signature of this content.
    pub fn possible_signers<T: Wire + 'static>(&self, content: &T) -> Vec<NodeId> {
        let digest = content.wire_digest();
        (0..self.nodes).map(NodeId).filter(|signer| self.can_sign::<T>(*signer, digest)).collect()
    }

    /// Creates a certificate with arbitrary signers. The certificate is genuine only if all of them are
    /// [`Forger::possible_signers`].
    pub fn certify<T: Wire + 'static>(&self, signers: Vec<NodeId>, content: T) -> Certificate<T> {
        let digest = content.wire_digest();
        let is_genuine = signers.iter().all(|signer| self.can_sign::<T>(*signer, digest));
        Certificate::new(signers, content, self.nodes, self.signatures.costs.bytes, is_genuine)
    }

    /// The signed values of type `T` that byzantine nodes have recently verified, most recent first.
    pub fn overheard<T: 'static>(&self) -> impl Iterator<Item = &T> {
        self.signatures.observed_values.iter().filter_map(|observed| observed.content.downcast_ref())
    }

    /// The distinct messages that byzantine nodes have received or that their actors have sent: the latest 32 of each kind, most
    /// recent first within the kind. Their signatures and certificates can be reused in other messages. Empty unless `M` is the
    /// protocol's message type.
    pub fn seen_messages<M: Message>(&self) -> Vec<&M> {
        let mut messages = Vec::new();
        self.seen_messages.for_each(&mut |message| messages.extend(message.downcast_ref::<M>()));
        messages
    }

    /// Sends a further message after the forged one, for example a vote for a forged proposal. If `to` is the sender, its own
    /// actor gets the message, and can so be led to support a lie. Has no effect unless `M` is the protocol's message type.
    ///
    /// # Panics
    /// If `to` is not a replica.
    pub fn also_send<M: Message>(&self, to: NodeId, message: M) {
        assert!(to.0 < self.nodes, "{} forged a message to {to}, but there are only {} replicas", self.sender, self.nodes);
        self.additions.borrow_mut().push((to, Addition::new(message)));
    }

    /// A random number that depends only on the run's seed and on `topic`, such as a view. With it, all byzantine nodes follow
    /// one plan over several messages.
    pub fn shared_choice(&self, topic: &impl Wire) -> u64 {
        mix(topic.wire_digest(), self.shared_seed)
    }

    fn can_sign<T: 'static>(&self, signer: NodeId, digest: u64) -> bool {
        let mut observed = self.signatures.observed_values.iter();
        self.has_key_of(signer) || observed.any(|value| value.has_content::<T>(digest) && value.signers.contains(&signer))
    }
}
