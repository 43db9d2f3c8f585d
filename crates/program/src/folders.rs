//! A temporary folder, such as the one that holds the nodes' own folders during a run. If the command is killed, a later one
//! removes it.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::Once;
use std::time::Duration;
use tempfile::TempDir;

pub(crate) const PREFIX: &str = "quorate-nodes-";
/// The file that a run keeps locked.
const LOCK: &str = "quorate.lock";
/// A younger lock may not have been taken yet.
const AGE_MIN: Duration = Duration::from_secs(60);

/// Dropping this removes the folder.
pub struct TemporaryFolder {
    _lock: File,
    folder: TempDir,
}

impl TemporaryFolder {
    /// # Errors
    /// Fails if the folder for temporary files cannot be written.
    pub fn create() -> io::Result<TemporaryFolder> {
        static CLEANED: Once = Once::new();
        CLEANED.call_once(|| remove_abandoned(&std::env::temp_dir(), AGE_MIN));
        TemporaryFolder::create_in(&std::env::temp_dir())
    }

    fn create_in(parent: &Path) -> io::Result<TemporaryFolder> {
        let folder = tempfile::Builder::new().prefix(PREFIX).tempdir_in(parent)?;
        let lock = File::create(folder.path().join(LOCK))?;
        // Where locks do not work, no folder counts as abandoned.
        drop(lock.try_lock());
        Ok(TemporaryFolder { _lock: lock, folder })
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }
}

/// Removes the folders of commands that were killed.
fn remove_abandoned(parent: &Path, age_min: Duration) {
    let is_abandoned = |folder: &Path| {
        let lock = File::options().write(true).open(folder.join(LOCK)).ok()?;
        Some(lock.metadata().ok()?.modified().ok()?.elapsed().ok()? >= age_min && lock.try_lock().is_ok())
    };
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with(PREFIX) && is_abandoned(&entry.path()) == Some(true) {
            drop(fs::remove_dir_all(entry.path()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_folders_with_a_free_lock_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let in_use = TemporaryFolder::create_in(parent.path()).unwrap();
        let TemporaryFolder { _lock: lock, folder } = TemporaryFolder::create_in(parent.path()).unwrap();
        let (abandoned, foreign) = (folder.keep(), parent.path().join("quorate-nodes-of-mine"));
        drop(lock);
        fs::create_dir(&foreign).unwrap();
        remove_abandoned(parent.path(), AGE_MIN);
        assert!(abandoned.exists());
        remove_abandoned(parent.path(), Duration::ZERO);
        assert_eq!([in_use.path(), &abandoned, &foreign].map(Path::exists), [true, false, true]);
    }
}
