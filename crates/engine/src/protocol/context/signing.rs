//! How a handler makes and verifies [signatures](crate::signature).

use super::Context;
use crate::base::id::{NodeId, OpId};
use crate::base::signature::{Certificate, Signed};
use crate::base::wire::Wire;
use crate::protocol::actor::Actor;

impl<A: Actor> Context<'_, A> {
    /// Signs `content` as this node.
    pub fn sign<T: Wire>(&mut self, content: T) -> Signed<T> {
        self.signatures.record_signing(self.node, self.now);
        Signed::new(self.node, content, self.signatures.costs.bytes, |_| true)
    }

    /// Attaches the client's signature to the request that [`Actor::request`] is handling, so that other replicas can verify that
    /// a client sent the request. The signer is the client's pseudo-node, whose number is at least [`Context::nodes`].
    ///
    /// # Panics
    /// If this is not the request that the handler received.
    pub fn signed_request(&self, operation: OpId, request: A::Request) -> Signed<(OpId, A::Request)> {
        let received = self.signatures.request.filter(|received| received.matches(operation, &request));
        let received = received.expect("`signed_request` accepts only the request that `Actor::request` is handling");
        Signed::new(received.client, (operation, request), self.signatures.costs.bytes, |_| true)
    }

    /// Whether the signature is genuine, that is, made by [`Signed::signer`].
    #[must_use]
    pub fn verify<T: Clone + 'static>(&mut self, signed: &Signed<T>) -> bool {
        self.signatures.leak_to_adversary(self.node, signed);
        self.signatures.record_verification(self.node, self.now, signed.is_genuine())
    }

    /// Aggregates signatures of the same content, as a multi-signature scheme does. Aggregation takes no simulated time, and
    /// duplicate signers count once. The certificate is genuine if all signatures are genuine and cover equal content. Returns
    /// `None` if `signatures` is empty.
    pub fn aggregate<'s, T: Wire + Clone + Eq + 's>(
        &self,
        signatures: impl IntoIterator<Item = &'s Signed<T>>,
    ) -> Option<Certificate<T>> {
        let signatures: Vec<&Signed<T>> = signatures.into_iter().collect();
        let content: &T = signatures.first()?;
        let is_genuine = signatures.iter().all(|signed| signed.is_genuine() && ***signed == *content);
        let signers: Vec<NodeId> = signatures.iter().map(|signed| signed.signer()).collect();
        Some(Certificate::new(signers, content.clone(), self.nodes(), self.signatures.costs.bytes, is_genuine))
    }

    /// Whether at least `quorum` nodes signed the content of the certificate. This costs one verification.
    #[must_use]
    pub fn verify_certificate<T>(&mut self, certificate: &Certificate<T>, quorum: u32) -> bool {
        let is_valid = certificate.is_genuine() && certificate.signers().len() >= quorum as usize;
        self.signatures.record_verification(self.node, self.now, is_valid)
    }
}
