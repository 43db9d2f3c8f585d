//! Replaces all entries of a result at one instant, so that the folder holds a whole result whenever the process is killed.
//!
//! A rename changes one name, and the folder itself cannot be replaced: it may hold the user's files, or be their working folder.
//! So the entries become symbolic links for a moment:
//!
//! 1. The new result is written to `PENDING/new`, and the link `PENDING/current` points to `old`.
//! 2. Each entry moves to `PENDING/old`, in exchange for a link to `PENDING/current/ENTRY`. Readers see no change.
//! 3. `PENDING/current` is pointed to `new`. Now readers see the new result.
//! 4. Each link is exchanged for the entry that it points to. Readers see no change.
//!
//! Where names cannot be exchanged (Windows, NFS), the entries are renamed one by one, and the report is missing meanwhile. On all
//! systems, the next command that writes to the folder completes or undoes an interrupted switch.

use super::{ENTRIES, HISTORIES_FOLDER, REPORT_FILE, is_named_after_seed};
use crate::files::sources::is_inside;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

const PENDING: &str = ".quorate-pending";
/// A file in [`PENDING`] that names the entries beyond [`ENTRIES`]. Those are the copies of the scenario, whose names vary.
const FURTHER_ENTRIES: &str = "entries.json";

pub(super) struct Switch<'f> {
    folder: &'f Path,
    pending: PathBuf,
    old: PathBuf,
    new: PathBuf,
    current: PathBuf,
    /// Called before each change that a reader could notice. Tests stop the switch here.
    before_step: &'f dyn Fn() -> io::Result<()>,
}

impl<'f> Switch<'f> {
    pub(super) fn of(folder: &'f Path) -> Switch<'f> {
        let pending = folder.join(PENDING);
        let [old, new, current] = ["old", "new", "current"].map(|name| pending.join(name));
        Switch { folder, pending, old, new, current, before_step: &|| Ok(()) }
    }

    /// Replaces the result by the entries that `fill` writes into the folder that it gets. `further_entries` are those of either
    /// result that are not among [`ENTRIES`].
    pub(super) fn replace(&self, further_entries: &[String], fill: impl FnOnce(&Path) -> io::Result<()>) -> io::Result<()> {
        let switched = self.prepare(further_entries).and_then(|()| fill(&self.new)).and_then(|()| match self.can_exchange() {
            true => self.switch_by_links(),
            false => fs::create_dir(&self.old),
        });
        switched.and(self.settle())
    }

    fn prepare(&self, further_entries: &[String]) -> io::Result<()> {
        fs::create_dir_all(&self.new)?;
        let list = fs::File::create(self.pending.join(FURTHER_ENTRIES))?;
        serde_json::to_writer(&list, further_entries)?;
        list.sync_all()
    }

    /// The entries that this switch concerns. The report is the last.
    fn entries(&self) -> Vec<String> {
        let list = fs::read(self.pending.join(FURTHER_ENTRIES)).unwrap_or_default();
        let further: Vec<String> = serde_json::from_slice(&list).unwrap_or_default();
        further.into_iter().filter(|name| is_inside(name)).chain(ENTRIES.map(String::from)).collect()
    }

    /// Tries the system calls of steps 2 to 4.
    fn can_exchange(&self) -> bool {
        let links = [self.pending.join("a"), self.pending.join("b")];
        links.iter().try_for_each(|link| symlink(Path::new("new"), link)).and_then(|()| exchange(&links[0], &links[1])).is_ok()
    }

    /// Steps 1 to 3.
    fn switch_by_links(&self) -> io::Result<()> {
        symlink(Path::new("old"), &self.current)?;
        fs::create_dir(&self.old)?;
        for name in &self.entries() {
            (self.before_step)()?;
            if self.folder.join(name).exists() {
                symlink(&link_text(name), &self.old.join(name))?;
                exchange(&self.old.join(name), &self.folder.join(name))?;
            } else if self.new.join(name).exists() {
                symlink(&link_text(name), &self.folder.join(name))?;
            }
        }
        (self.before_step)()?;
        // `can_exchange` left this link, which points to `new`.
        fs::rename(self.pending.join("a"), &self.current)
    }

    /// Completes a switch that has passed its decisive step, undoes any other, and removes what is left of it.
    pub(super) fn settle(&self) -> io::Result<()> {
        if !self.pending.exists() {
            return Ok(());
        }
        if self.current.is_symlink() {
            self.resolve_links()?;
        } else if self.old.exists() && self.new.join(REPORT_FILE).exists() {
            self.switch_by_renames()?;
        }
        self.return_files_of_user()?;
        (self.before_step)()?;
        // Without `old`, no order of the following removals can look like a switch by renames that is under way.
        if self.old.exists() {
            fs::remove_dir_all(&self.old)?;
        }
        fs::remove_dir_all(&self.pending)
    }

    /// Step 4.
    fn resolve_links(&self) -> io::Result<()> {
        for name in &self.entries() {
            let (link, entry) = (self.folder.join(name), self.current.join(name));
            if fs::read_link(&link).is_ok_and(|text| text == link_text(name)) {
                (self.before_step)()?;
                if entry.exists() { exchange(&entry, &link)? } else { fs::remove_file(link)? }
            }
        }
        Ok(())
    }

    /// The report moves last in both directions, so its place shows how far an interrupted switch got.
    fn switch_by_renames(&self) -> io::Result<()> {
        let move_entries = |from: &Path, to: &Path| {
            let mut names = self.entries().into_iter().filter(|name| from.join(name).exists());
            names.try_for_each(|name| (self.before_step)().and_then(|()| fs::rename(from.join(&name), to.join(&name))))
        };
        let has_old_histories = self.folder.join(HISTORIES_FOLDER).exists() && self.new.join(HISTORIES_FOLDER).exists();
        if self.folder.join(REPORT_FILE).exists() || has_old_histories {
            move_entries(self.folder, &self.old)?;
        }
        move_entries(&self.new, self.folder)
    }

    /// Moves the user's files from the earlier folder of histories to the present one.
    fn return_files_of_user(&self) -> io::Result<()> {
        let earlier = self.old.join(HISTORIES_FOLDER);
        if earlier.is_symlink() || !earlier.exists() {
            return Ok(());
        }
        for entry in fs::read_dir(earlier)? {
            let entry = entry?;
            if !is_named_after_seed(&entry.path()) {
                (self.before_step)()?;
                fs::create_dir_all(self.folder.join(HISTORIES_FOLDER))?;
                fs::rename(entry.path(), self.folder.join(HISTORIES_FOLDER).join(entry.file_name()))?;
            }
        }
        Ok(())
    }
}

fn link_text(name: &str) -> PathBuf {
    [PENDING, "current", name].iter().collect()
}

#[cfg(any(target_os = "linux", target_os = "macos"))]
fn symlink(text: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(text, link)
}

#[cfg(any(target_os = "linux", target_os = "macos"))]
fn exchange(left: &Path, right: &Path) -> io::Result<()> {
    use rustix::fs::{CWD, RenameFlags, renameat_with};
    Ok(renameat_with(CWD, left, CWD, right, RenameFlags::EXCHANGE)?)
}

#[cfg(not(any(target_os = "linux", target_os = "macos")))]
fn symlink(_: &Path, _: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(any(target_os = "linux", target_os = "macos")))]
use symlink as exchange;

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    const ONE: &[&str] = &["history.jsonl", "report.json", "scenario.toml"];
    const MANY: &[&str] = &["histories/1.jsonl", "report.json", "runs.jsonl", "scenario.toml"];
    const OTHER_SEEDS: &[&str] = &["histories/2.jsonl", "report.json", "runs.jsonl"];
    const USER_FILE: &str = "histories/notes.txt";

    fn fill(folder: &Path, names: &[&str], content: &str) -> io::Result<()> {
        fs::create_dir_all(folder.join(HISTORIES_FOLDER))?;
        names.iter().try_for_each(|name| fs::write(folder.join(name), content))
    }

    /// Whether a reader finds exactly these files of a result, with this content.
    fn holds(folder: &Path, names: &[&str], content: &str) -> bool {
        let is_as_expected =
            |name: &&str| fs::read_to_string(folder.join(name)).ok().as_deref() == names.contains(name).then_some(content);
        [ONE, MANY, OTHER_SEEDS].concat().iter().all(is_as_expected)
    }

    /// Stops a switch before each of its steps in turn, as if the process were killed there.
    fn check_every_interruption(old: &[&str], new: &[&str], by_links: bool) {
        for steps in 0.. {
            let temporary = tempfile::tempdir().unwrap();
            let folder = temporary.path();
            fill(folder, &[old, &[USER_FILE]].concat(), "old").unwrap();
            let steps_left = Cell::new(steps);
            let before_step = || {
                steps_left.set(steps_left.get() - 1);
                if steps_left.get() < 0 { Err(io::Error::other("killed")) } else { Ok(()) }
            };
            let switch = Switch { before_step: &before_step, ..Switch::of(folder) };
            let further = ["scenario.toml".to_string()];
            let result = match by_links {
                true => switch.replace(&further, |staged| fill(staged, new, "new")),
                false => switch
                    .prepare(&further)
                    .and_then(|()| fill(&switch.new, new, "new"))
                    .and_then(|()| fs::create_dir(&switch.old))
                    .and_then(|()| switch.settle()),
            };
            let was_new = holds(folder, new, "new");
            assert!(!by_links || was_new || holds(folder, old, "old"), "{old:?} to {new:?}, killed after {steps} steps");
            Switch::of(folder).settle().unwrap();
            let is_whole = if was_new || !by_links { holds(folder, new, "new") } else { holds(folder, old, "old") };
            assert!(is_whole && folder.join(USER_FILE).is_file(), "{old:?} to {new:?}, settled after {steps} steps");
            assert!(!folder.join(PENDING).exists() && !ENTRIES.iter().any(|name| folder.join(name).is_symlink()));
            if result.is_ok() {
                assert!(was_new && steps > 3, "{old:?} to {new:?} took {steps} steps");
                return;
            }
        }
    }

    #[test]
    fn an_interrupted_switch_leaves_one_whole_result() {
        for old in [&[], ONE, MANY] {
            for new in [ONE, MANY, OTHER_SEEDS] {
                check_every_interruption(old, new, false);
                if cfg!(target_os = "linux") {
                    check_every_interruption(old, new, true);
                }
            }
        }
    }
}
