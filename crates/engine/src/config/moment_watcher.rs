//! The interface through which a caller watches the declared variables in the states of a search.

use crate::config::exploration::Exploration;
use crate::config::state::log::Snapshot;
use crate::config::timetable::Timetable;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// Its snapshots have only its variables, and no leader.
pub trait MomentWatcher: Send + Sync + RefUnwindSafe {
    fn reads(&self, variable: &str) -> bool;

    /// Whether the watcher wants to see this state, and all that follow it on a path.
    fn begins_at(&self, snapshot: &Snapshot) -> bool;

    /// Whether the watcher needs a path to this state. After `false`, the search does not ask again. A state `is_lasting` unless
    /// another event must follow in the same instant.
    fn needs_path(&self, snapshot: &Snapshot, is_lasting: bool) -> bool;

    fn take_path(&self, timetable: &Timetable);
}

#[derive(Clone)]
pub(crate) struct WatcherRef(pub(crate) Arc<dyn MomentWatcher>);

impl PartialEq for WatcherRef {
    fn eq(&self, other: &WatcherRef) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for WatcherRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WatcherRef")
    }
}

pub fn watch_moments(exploration: &mut Exploration, watcher: Arc<dyn MomentWatcher>) {
    exploration.watcher = Some(WatcherRef(watcher));
}
