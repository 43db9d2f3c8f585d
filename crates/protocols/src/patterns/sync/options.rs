//! Options: what nodes send when they are updated, and what they send periodically.

use crate::epidemic::newest::{NEWEST_WINS, NO_FORGETTING};
use crate::harness::CONVERGES;
use quorate_derive::{Choice, Options, Variant};
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// What a node sends when it is updated.
    #[option(default = OnUpdate::Delta)]
    pub on_update: OnUpdate,
    /// Number of children of each node in the tree. Node 0 is the root.
    #[option(default = 2, range = 1..=1_000)]
    pub branching: u32,
    /// Which nodes receive a node's version announcement in each interval. If the versions differ, the two nodes compare their
    /// states and repair each other.
    #[option(name = "versions", default = AnnounceTo::One)]
    pub announce_to: AnnounceTo,
    /// Time between two announcements of a node's version.
    #[option(name = "interval", default = "10s")]
    pub announce_interval: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum OnUpdate {
    /// Nothing; the exchange of versions spreads the update.
    Nothing,
    /// Every node that receives something new sends its whole state to all other nodes: n(n-1) states.
    FullState,
    /// The contacted node sends the change to all other nodes: n-1 deltas.
    Delta,
    /// The change travels along a tree: n-1 deltas, a few from each node.
    Tree,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum AnnounceTo {
    /// To no node: lost messages stay lost.
    Nothing,
    /// To all other nodes.
    All,
    /// To one random node.
    One,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A node that learns of another version does nothing: a lost delta stays lost.
    #[variant(caught_by = CONVERGES.name)]
    NoRepair,
    /// A delta replaces the current value even if the delta is older.
    // Full states do not, because they would replace each other forever.
    #[variant("overwrite", caught_by = NEWEST_WINS)]
    DeltaOverwritesNewer,
    /// A node announces and acknowledges values that are not on its disk yet.
    #[variant("tell-before-force", caught_by = NO_FORGETTING)]
    SendsBeforeSync,
}
