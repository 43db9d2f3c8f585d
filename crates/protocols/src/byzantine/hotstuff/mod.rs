//! HotStuff (Yin, Malkhi, Reiter, Golan Gueta and Abraham, "HotStuff: BFT consensus in the lens of blockchain", 2019), basic and
//! chained. Replicas send their votes to one leader, which aggregates them into a quorum certificate (QC) of constant size.
//!
//! | | basic | chained |
//! |---|---|---|
//! | votes in a view | prepare, pre-commit, commit | one, sent to the leader of the next view |
//! | a replica locks on a block | at its pre-commit QC | at the QC of its child |
//! | a block is decided | at its commit QC | at the QC of its grandchild, if the three have consecutive views |
//! | a leader stays for | one view | four views |
//!
//! A block's parent is always the block that its QC certifies, and consecutive views take the place of the paper's direct
//! parents. Blocks are kept forever, so a replica catches up by fetching them.
//!
//! The paper does not specify the pacemaker, which synchronises views. Here replicas broadcast their timeouts, so a failed view
//! costs O(n²) messages.

mod blocks;
mod forgery;
pub mod message;
mod pacemaker;
mod replica;
mod retransmission;
mod voting;

pub use replica::Replica;
