//! Options of rumor mongering: the paper's variations (Demers et al. 1987, §1.4), and two choices that the paper leaves open.

use crate::epidemic::newest::{NEWEST_WINS, NO_FORGETTING};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// The direction in which rumors travel.
    #[option(default = Mode::Push)]
    pub mode: Mode,
    /// If true, only unnecessary contacts (the recipient already knew the rumor) count towards the limit k. If false (blind), all
    /// contacts count.
    #[option(name = "feedback", default = true)]
    pub uses_feedback: bool,
    /// The rule by which a node stops spreading a rumor.
    #[option(default = Removal::Counter)]
    pub removal: Removal,
    /// Number of counted contacts after which a node stops spreading a rumor; with the "coin" rule, the mean number. At most one
    /// contact per cycle counts; if several nodes pull in one cycle, it counts only if all of them already knew the rumor.
    #[option(default = 1, range = 1..=1_000_000)]
    pub k: u32,
    /// A contact is unnecessary if the recipient already knew the rumor. Sets when that is tested, which the paper leaves open.
    #[option(name = "judged", default = JudgedState::CycleStart)]
    pub judged_state: JudgedState,
    /// A contact with a node that lacked the rumor resets the counter, so a node stops only after k unnecessary contacts in a
    /// row. The paper leaves this open.
    #[option(name = "reset", default = true)]
    pub resets_counter: bool,
    /// The length of a cycle, measured on each node's clock.
    #[option(default = "1s", range = "1us"..="24h")]
    pub interval: Nanos,
    /// When a node's cycles begin.
    #[option(default = Start::Together)]
    pub start: Start,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// In each cycle, a node sends the rumors that it is spreading to one random node.
    Push,
    /// In each cycle, every node asks one random node for rumors, even when no rumor is spreading.
    Pull,
    /// Push and pull; if both nodes know the rumor, only the smaller of their counters is incremented (minimization).
    PushPull,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Removal {
    /// After k counted contacts.
    Counter,
    /// With probability 1/k after each counted contact.
    Coin,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum JudgedState {
    /// At the start of the recipient's cycle; a rumor received during a cycle is passed on from the next cycle.
    // If two nodes send the same new rumor to a third one in one cycle, both contacts were necessary.
    CycleStart,
    /// When the message arrives.
    Live,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Start {
    /// At multiples of the interval, so cycles are synchronous if the clocks agree.
    Together,
    /// At a random offset, drawn whenever an idle node becomes active.
    Spread,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// An arriving rumor replaces the stored rumor for its key, even if the stored one is newer.
    #[variant("overwrites", caught_by = NEWEST_WINS)]
    OlderOverwritesNewer,
    /// A node acknowledges a rumor before it is on disk, so a restart can erase it.
    #[variant("tells-before-force", caught_by = NO_FORGETTING)]
    AcknowledgesBeforeSync,
}
