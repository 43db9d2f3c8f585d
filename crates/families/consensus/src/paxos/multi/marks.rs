//! Rare branches of Multi-Paxos that a swarm should reach; see `Context::reached`.

pub(super) const INHERITED_VALUE: &str = "a new leader inherits a value";
pub(super) const GAP: &str = "a new leader fills a gap";
pub(super) const REFUSED_LEADER: &str = "a leader's ballot is refused";
pub(super) const LOST_COMMAND: &str = "a former leader's command is lost";
pub(super) const LAGGING_CANDIDATE: &str = "a candidate needs a snapshot";
pub(super) const SNAPSHOT: &str = "a server installs a snapshot";

pub(super) const ALL: &[&str] = &[INHERITED_VALUE, GAP, REFUSED_LEADER, LOST_COMMAND, LAGGING_CANDIDATE, SNAPSHOT];
