//! Options: how long nodes hold the critical section, and whether links are lossy.

use crate::options::Variants;
use quorate::prelude::*;

/// Options shared by all algorithms. `M` is the algorithm's enum of planted mistakes.
#[derive(Clone, Debug, Options)]
pub struct Options<M: Variants + Clone + 'static> {
    /// How long a node stays in the critical section.
    #[option(name = "hold", default = "10ms")]
    pub hold_duration: Nanos,
    /// Whether the protocol or the network ensures that messages arrive. Duplicates are dropped and order is restored in both
    /// cases.
    #[option(default = Links::Lossy)]
    pub links: Links,
    /// Time between two checks for unacknowledged messages. A message is repeated at the second, fourth and eighth check, then at
    /// every sixteenth.
    #[option(name = "resend", default = "100ms")]
    pub resend_interval: Nanos,
    #[option(mistake)]
    pub mistake: Option<M>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Links {
    /// The protocol: messages are acknowledged and repeated, so the network may lose them.
    #[choice("made")]
    Lossy,
    /// The network: it loses nothing, and messages are not acknowledged.
    #[choice("given")]
    Lossless,
}
