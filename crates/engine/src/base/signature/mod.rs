//! Simulated signatures, without real cryptography. A [`Signed`] value has no public constructor, so only the signer's
//! [`crate::Context`] can create a genuine signature. A [`Forger`] holds the keys of the byzantine nodes; a signature that it
//! invents for an honest node fails verification.
//!
//! A signature adds [`SignatureCosts::bytes`] to its message. Each node has one processor for signatures, and its messages and
//! responses leave only when that processor has finished all earlier work.

#![warn(missing_docs)]

mod forger;
mod messages;
mod signed;
mod state;

use crate::base::time::Nanos;
pub use forger::Forger;
pub(crate) use messages::{Addition, SeenMessages};
pub use signed::{Certificate, Signed};
pub(crate) use state::Signatures;

/// The costs of a signature scheme. See [`crate::Actor::signature_costs`].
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
