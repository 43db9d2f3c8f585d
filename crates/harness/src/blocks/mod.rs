//! The parts from which protocols are built: logs, links, rounds, retransmissions and state machines.

pub mod assumptions;
pub mod backlog;
pub mod body_template;
pub mod candidate_backoff;
pub mod costs;
pub mod deadlines;
pub mod disk_watch;
pub mod group_commit;
pub mod invariants;
pub mod journal;
pub mod links;
pub mod lost_disk;
pub mod machine;
pub(crate) mod outbox;
pub mod reclaim_space;
pub mod retransmission;
pub mod rounds;
