//! Rare branches of two-phase commit that a swarm should reach; see `Context::reached`.

pub(super) const RESTART_IN_DOUBT: &str = "a participant restarts in doubt";
pub(super) const RECOVERED_DECISION: &str = "a restarted coordinator resends";
pub(super) const EARLY_INQUIRY: &str = "an inquiry forces a no vote";
pub(super) const PRESUMPTION: &str = "the presumption answers an inquiry";

pub(super) const ALL: &[&str] = &[RESTART_IN_DOUBT, RECOVERED_DECISION, EARLY_INQUIRY, PRESUMPTION];
