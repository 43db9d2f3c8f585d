//! What proof of work and proof of stake share: a tree of blocks, its relay, and the checks of chains.
//!
//! A protocol decides who may produce a block, which blocks are valid, and when a block is confirmed. A [`Replica`] does the rest.

mod block;
pub(crate) mod inclusion;
pub(crate) mod invariants;
mod monitor;
mod options;
mod relay;
mod replica;
pub(crate) mod report;
pub(crate) mod seal;

pub(crate) use block::Block;
pub(crate) use monitor::{BEST_CHAIN, ChainMonitor};
pub(crate) use options::ChainOptions;
pub(crate) use relay::Message;
pub(crate) use replica::Replica;

use crate::common::BlockId;
use quorate::objects::job::Response;
use quorate::prelude::*;

/// An actor that contains a [`Replica`].
pub(crate) trait ChainActor: Actor<Message: From<Message>, Record: From<Block>, Fact = Fact, Response = Response> {
    fn chain_options(options: &Self::Options) -> &ChainOptions;
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Fact {
    /// The node has produced a block.
    #[fact(not_stored)]
    #[story("produced {block}")]
    Produced { block: Block },
    /// The node has switched to another branch.
    #[fact(not_stored)]
    #[story("left {old} for {new}")]
    Reorganised { old: BlockId, new: BlockId },
    /// The node has started with the chain on its disk.
    #[fact(monitor_only)]
    #[story(skip)]
    Started { tip: Block },
    /// The node has accepted a block, and now follows `tip`.
    #[fact(monitor_only)]
    #[story(skip)]
    Stored { block: Block, tip: Block },
    /// The node regards a block as final.
    #[fact(monitor_only)]
    #[story("finalised {block}")]
    Finalised { block: Block },
    /// The attacker has published its branch, or given it up.
    #[fact(no_trigger)]
    #[story("{is_ahead?published:gave up} its secret branch")]
    RaceEnded { is_ahead: bool },
}
