//! Notices when a file of the run is saved. The page asks several times a second.

use quorate_engine::collections::ChunkMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

/// The time of the last change, and the length.
type Stamp = Option<(SystemTime, u64)>;

#[derive(Default)]
pub(super) struct Watch(Mutex<(u64, ChunkMap<PathBuf, Stamp>)>);

impl Watch {
    pub(super) fn add(&self, path: &Path) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).1.entry(path.to_path_buf()).or_insert_with(|| stamp(path));
    }

    /// Counts the changes. A missing file is none, because editors and linkers remove a file before they replace it.
    /// Its return is one, also with its old time.
    pub(super) fn version(&self) -> u64 {
        let (version, stamps) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for (path, known) in stamps.iter_mut() {
            let current = stamp(path);
            *version += u64::from(current.is_some() && current != *known);
            *known = current;
        }
        *version
    }
}

fn stamp(path: &Path) -> Stamp {
    let metadata = path.metadata().ok()?;
    Some((metadata.modified().ok()?, metadata.len()))
}
