//! Proof of work, proof of stake, Tendermint and the tangle.
//!
//! If a Tendermint validator casts two conflicting votes, any validator that receives both puts them into its next block as
//! evidence. Signatures are simulated, as in the family `byzantine`.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod chain;
mod common;
mod family;
mod proof_of_stake;
mod proof_of_work;
mod stakes;
mod tangle;
mod tendermint;

pub use family::FAMILY;
pub use proof_of_stake::PROOF_OF_STAKE;
pub use proof_of_work::PROOF_OF_WORK;
pub use tangle::TANGLE;
pub use tendermint::TENDERMINT;
