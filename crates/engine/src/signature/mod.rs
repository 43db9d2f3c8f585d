//! Simulated signatures, without real cryptography. A [`Signed`] value has no public constructor, so only the signer's
//! [`Context`] can create a genuine signature. A [`Forger`] holds the keys of the byzantine nodes; a signature that it invents
//! for an honest node fails verification.
//!
//! A signature adds [`SignatureCosts::bytes`] to its message. Each node has one processor for signatures, and its messages and
//! responses leave only when that processor has finished all earlier work.

#![warn(missing_docs)]

mod forger;
mod messages;
mod signed;
mod state;

use crate::actor::Actor;
use crate::context::Context;
use crate::id::{NodeId, OpId};
use crate::time::Nanos;
use crate::wire::Wire;
pub use forger::Forger;
pub(crate) use messages::{Addition, SeenMessages};
pub use signed::{Certificate, Signed};
pub(crate) use state::Signatures;

/// The costs of a signature scheme. See [`Actor::signature_costs`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SignatureCosts {
    /// The size of a signature on the wire.
    pub bytes: u32,
    /// The processor time to make a signature.
    pub sign: Nanos,
    /// The processor time to verify a signature or a certificate.
    pub verify: Nanos,
}

impl Default for SignatureCosts {
    /// Signatures take 64 bytes, as in Ed25519. Signing and verifying take no time.
    fn default() -> SignatureCosts {
        SignatureCosts { bytes: 64, sign: 0, verify: 0 }
    }
}

/// Counts of the signature operations of all replicas in a run.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct SignatureTotals {
    /// Signatures made by replicas, excluding forgeries and the signatures of clients.
    pub made: u64,
    /// Verifications of signatures and certificates.
    pub verified: u64,
    /// Verifications that failed.
    pub rejected: u64,
}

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
