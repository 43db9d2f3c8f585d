//! Certificates of runs. A certificate holds all inputs of one run and its results, among them a Merkle root over its events.
//! `docs/certificates.md` defines the formats.

mod certify;
mod document;
mod hash;
mod results;
mod scenario;
mod tree;
mod verify;

pub(crate) use certify::certify_run;
pub(crate) use verify::verify_certificate;
