//! How a protocol declares itself, how it is run, and the registry of protocols.

mod configured;
pub mod declaration;
pub(crate) mod family;
pub mod fingerprint;
pub(crate) mod given_values;
pub mod initial;
pub mod observed;
mod panics;
mod prepare;
pub(crate) mod protocol;
pub(crate) mod protocol_ref;
pub mod registry;
mod report;
pub(crate) mod roles;
pub mod run;
mod running;
pub mod settings;
mod workload;
