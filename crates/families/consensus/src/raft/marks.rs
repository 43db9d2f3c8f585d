//! Rare branches of Raft that a swarm should reach; see `Context::reached`.

pub(super) const OVERWRITE: &str = "a follower overwrites entries";
pub(super) const UNDONE_CHANGE: &str = "a change of members is overwritten";
/// The situation of figure 8 in the Raft paper.
pub(super) const EARLIER_TERM: &str = "a majority stores an old term's entry";
pub(super) const LOST_COMMAND: &str = "a former leader's command is lost";
pub(super) const EARLY_READ: &str = "a read precedes the term's first commit";
pub(super) const LOST_QUORUM: &str = "a leader loses its quorum";
pub(super) const SNAPSHOT: &str = "a follower installs a snapshot";

pub(super) const ALL: &[&str] = &[OVERWRITE, UNDONE_CHANGE, EARLIER_TERM, LOST_COMMAND, EARLY_READ, LOST_QUORUM, SNAPSHOT];
