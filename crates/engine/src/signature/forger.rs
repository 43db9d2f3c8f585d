//! The interface through which a byzantine node forges signed messages.

use super::{Certificate, Signatures, Signed};
use crate::id::NodeId;
use crate::wire::Wire;

/// What a byzantine node can sign, passed to [`crate::Message::forge_signed`]. Byzantine nodes collude: they share their keys and
/// the signatures that they have verified. The adversary can therefore replay an honest node's signature, but cannot attach it to
/// different content.
pub struct Forger<'a> {
    pub(crate) sender: NodeId,
    pub(crate) recipient: NodeId,
    pub(crate) nodes: u32,
    pub(crate) signatures: &'a Signatures,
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

    fn can_sign<T: 'static>(&self, signer: NodeId, digest: u64) -> bool {
        let mut observed = self.signatures.observed_values.iter();
        self.has_key_of(signer) || observed.any(|value| value.has_content::<T>(digest) && value.signers.contains(&signer))
    }
}
