//! HotStuff (Yin, Malkhi, Reiter, Golan Gueta and Abraham, "HotStuff: BFT consensus in the lens of blockchain", 2019), basic and
//! chained. Replicas send their votes to one leader, which aggregates them into a quorum certificate (QC) of constant size.
//!
//! | | basic | chained |
//! |---|---|---|
//! | rounds of votes per view | prepare, pre-commit, commit | one, sent to the leader of the next view |
//! | a replica locks on a block | on seeing the block's pre-commit QC | on seeing the QC of the block's child |
//! | a replica decides a block | on seeing the block's commit QC | on seeing the grandchild's QC, if the views are consecutive |
//! | a leader stays for | one view | four views |
//!
//! A proposal carries the QC of the block's parent. Where the paper requires direct parents, this implementation requires
//! consecutive views. Blocks are kept forever, so a lagging replica catches up by fetching the missing blocks.
//!
//! The paper does not specify the pacemaker, which synchronises views. Here replicas broadcast their timeouts, so a failed view
//! costs O(n²) messages.

mod actions;
mod blocks;
mod forgery;
mod fork;
pub mod message;
mod pacemaker;
mod proofs;
mod replica;
mod retransmission;
mod voting;

pub use replica::Replica;
