//! Options and planted mistakes of Plumtree.

use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub(super) struct Options {
    /// How long a node that has learned an id waits for the payload, before it grafts a link. If a broadcast takes longer to
    /// cross the tree, nodes graft links needlessly.
    #[option(default = "500ms", range = "1us"..="24h")]
    pub(super) graft_after: Nanos,
    /// How long a node waits for the answer to a graft, before it asks the next neighbour that has announced the id.
    #[option(default = "200ms", range = "1us"..="24h", tunes = ResendInterval)]
    pub(super) regraft_after: Nanos,
    /// Time between the heartbeats of a node, from which its neighbours learn whether they have missed a message.
    #[option(default = "500ms", range = "1us"..="24h")]
    pub(super) heartbeat: Nanos,
    /// Number of missed heartbeats after which a neighbour counts as down, and gets only heartbeats.
    #[option(default = 4, range = 1..=1000)]
    pub(super) patience: u32,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node never grafts a link, so the nodes behind a broken link of the tree miss messages.
    #[variant(caught_by = "converges")]
    #[exempt(search = "a failure to converge shows only at the end of a run")]
    NoGraft,
    /// A node ignores an announced id if it has a later message of the same sender, so a gap is never filled.
    #[variant(caught_by = "converges")]
    #[exempt(search = "a failure to converge shows only at the end of a run")]
    SkipsGaps,
    /// A node keeps sending payloads to a neighbour that has pruned the link.
    #[variant(caught_by = Cost::Bytes.name())]
    IgnoresPrune,
}
