//! Keeps the smallest run so far beside `--out`, where it outlasts a command that is interrupted or killed.

use crate::files::{diagram_beside, write_file};
use crate::loading::programs::store_folder;
use crate::replacement::CHECKPOINT_HEADER;
use quorate_lab_core::shrink::Shrunk;
use quorate_run::describe::plan_to_toml;
use std::cell::Cell;
use std::path::{Path, PathBuf};

pub(super) struct Checkpoint {
    path: PathBuf,
    /// The seed that the stored run comes from, and its faults and operations.
    stored: Cell<Option<(u64, usize)>>,
}

impl Checkpoint {
    /// Takes a name that no file has. `None` for a pipe or a device.
    pub(super) fn beside(out: &Path) -> Option<Checkpoint> {
        diagram_beside(out)?;
        // Commands that take a folder skip these endings.
        let endings = (1..).map(|number| if number == 1 { "partial".to_string() } else { format!("partial{number}") });
        let path = endings.map(|ending| out.with_extension(ending)).find(|path| path.symlink_metadata().is_err())?;
        Some(Checkpoint { path, stored: Cell::new(None) })
    }

    pub(super) fn offer(&self, seed: u64, shrunk: &Shrunk) {
        let size = shrunk.faults() + shrunk.operations();
        if self.stored.get().is_none_or(|(earlier_seed, smallest)| earlier_seed == seed || size < smallest) {
            let mut plan = shrunk.plan.clone();
            store_folder(&mut plan, &self.path);
            // A folder that cannot be written is reported for the result.
            if write_file(&self.path, &format!("{CHECKPOINT_HEADER}; shrink this file to go on.\n{}", plan_to_toml(&plan)))
                .is_ok()
            {
                self.stored.set(Some((seed, size)));
            }
        }
    }

    pub(super) fn remove(self) {
        if self.stored.get().is_some() {
            drop(std::fs::remove_file(self.path));
        }
    }
}
