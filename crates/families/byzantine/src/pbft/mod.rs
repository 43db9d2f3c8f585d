//! PBFT (Castro and Liskov, "Practical Byzantine fault tolerance", OSDI 1999), using signatures rather than MACs.
//!
//! | module | contents |
//! |---|---|
//! | `normal_case` | pre-prepare, prepare and commit; execution |
//! | `checkpoints` | stable checkpoints, which truncate the log, and state transfer |
//! | `view_change` | the replacement of a primary |
//! | `retransmission` | a replica reports its status, and its peers resend the missing messages |
//! | `forgery` | the messages of a byzantine replica |
//!
//! Unlike in the paper, clients send to all replicas, pre-prepares contain the requests, and reads are ordered like writes.

mod actions;
mod checkpoints;
mod forged_certificates;
mod forged_view_change;
mod forgery;
pub mod message;
mod normal_case;
mod proofs;
mod replica;
mod retransmission;
mod view_change;

pub use replica::Replica;
