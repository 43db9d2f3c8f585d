//! The clocks, the disks and the network.

pub mod clock;
pub mod disk;
pub(crate) mod network;
