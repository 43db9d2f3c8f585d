//! Options of rumor mongering: the paper's variations (Demers et al. 1987, §1.4), and two choices that the paper leaves open. In
//! each *cycle*, a node contacts one peer. A contact is *unnecessary* if the recipient already knew the rumor. Each node keeps a
//! *counter* of such contacts for each rumor, and stops spreading the rumor when the counter reaches k.

use crate::newest::{NEWEST_WINS, NO_FORGETTING};
use quorate::group_commit::GROUP_COMMIT;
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
    /// Number of unnecessary contacts after which a node stops spreading a rumor; with removal = "coin", the mean number. A cycle
    /// counts as at most one contact, and is unnecessary only if all recipients in that cycle already knew the rumor.
    #[option(default = 1, range = 1..=1_000_000)]
    pub k: u32,
    /// When to test whether the recipient of a rumor already knew it, which makes the contact unnecessary.
    #[option(name = "judged", default = NecessityTest::AtCycleStart, when = is_on("feedback").or(is_not("mode", "push")))]
    pub necessity_test: NecessityTest,
    /// If true, a contact with a node that lacked the rumor resets the counter, so a node stops only after k unnecessary contacts
    /// in a row.
    #[option(name = "reset", default = true, when = is_on("feedback").and(above("k", 1)))]
    pub resets_counter: bool,
    /// The length of a cycle, measured on each node's clock.
    #[option(default = "1s", range = "1us"..="24h")]
    pub interval: Nanos,
    /// When a node's cycles begin.
    #[option(default = Start::Aligned)]
    pub start: Start,
    #[option(field = GROUP_COMMIT)]
    pub group_commit: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// In each cycle, a node sends the rumors that it is spreading to one random node.
    Push,
    /// In each cycle, every node asks one random node for rumors, even when no rumor is spreading.
    Pull,
    /// Push and pull; if both nodes know the rumor, only the node with fewer unnecessary contacts counts another (minimization).
    PushPull,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Removal {
    /// Stop after k unnecessary contacts.
    Counter,
    /// Stop with probability 1/k after each unnecessary contact.
    Coin,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum NecessityTest {
    /// At the start of the recipient's cycle; a rumor received during a cycle is passed on from the next cycle.
    // If two nodes send the same new rumor to a third node in the same cycle, both contacts were necessary.
    #[choice("cycle-start")]
    AtCycleStart,
    /// When the message arrives.
    #[choice("live")]
    OnArrival,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Start {
    /// At multiples of the interval, so cycles are synchronous if the clocks agree.
    #[choice("together")]
    Aligned,
    /// At a random offset, drawn whenever an idle node becomes active.
    #[choice("spread")]
    Staggered,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// An arriving rumor replaces the stored rumor for its key, even if the stored rumor is newer.
    #[variant("overwrites", caught_by = NEWEST_WINS)]
    OlderOverwritesNewer,
    /// A node acknowledges and spreads a rumor before forcing it to disk, so a restart can erase the rumor.
    #[variant("tells-before-force", caught_by = NO_FORGETTING)]
    AcknowledgesBeforeSync,
    /// A node ignores feedback, so it keeps spreading rumors that its peers know.
    #[variant(caught_by = Cost::Messages.name())]
    IgnoresFeedback,
}
