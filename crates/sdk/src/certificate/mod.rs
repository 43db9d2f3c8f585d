//! Certificates of runs. A certificate holds all inputs of one run and its results, among them a Merkle root over its events.
//! `docs/certificates.md` defines the formats.

pub(crate) mod document;
pub(crate) mod results;
pub(crate) mod scenario;
pub(crate) mod tree;
