//! The folder of `quorate run --out`. It holds a single result, and any files of the user. A new result is collected in files
//! without names, so an interrupted command leaves nothing behind, and then replaces the earlier result at one instant.

mod own_copies;
mod switch;

use super::hash::Hash;
use super::sources::{self, Copies, INPUTS_FOLDER, first_name};
use super::{beginning, copy_permissions, create_folder, foreign_file, refuse_foreign};
use crate::terminal::{CliError, PathText, print_to_stderr};
use own_copies::OwnCopies;
use serde_json::Value;
use std::fs::{self, File, TryLockError};
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use switch::Switch;

pub(crate) const REPORT_FILE: &str = "report.json";
/// One line per seed of a multi-seed run.
pub(crate) const RUNS_FILE: &str = "runs.jsonl";
/// The history of a single run.
pub(crate) const HISTORY_FILE: &str = "history.jsonl";
/// One history per seed of a multi-seed run, such as 17.jsonl for seed 17.
pub(crate) const HISTORIES_FOLDER: &str = "histories";
/// Everything that a result may consist of, besides the copies of its scenario and inputs. Every result has the last entry.
const ENTRIES: [&str; 4] = [HISTORIES_FOLDER, HISTORY_FILE, RUNS_FILE, REPORT_FILE];

/// A result that is being collected.
pub(crate) struct NewResult {
    folder: PathBuf,
    /// Keeps other processes from writing a result to the folder, where the file system has locks.
    _lock: Option<File>,
    run_lines: Mutex<BufWriter<File>>,
    /// For each history, a line with its seed and its length in bytes, and then its text.
    histories: Mutex<BufWriter<File>>,
}

impl NewResult {
    /// Creates the folder if necessary. Fails if a result would replace a file that quorate did not write.
    pub(crate) fn begin(folder: &Path) -> Result<NewResult, CliError> {
        create_folder(folder)?;
        let io_error = |error| CliError::io("write", folder, &error);
        let lock = File::open(folder).ok();
        if let Some(Err(TryLockError::WouldBlock)) = lock.as_ref().map(File::try_lock) {
            return Err(CliError::System(format!("another command is writing a result to {}", folder.to_text())));
        }
        Switch::of(folder).settle().map_err(io_error)?;
        refuse_foreign_files(folder)?;
        let buffer = || tempfile::tempfile_in(folder).map(|file| Mutex::new(BufWriter::with_capacity(64 << 10, file)));
        let (run_lines, histories) = (buffer().map_err(io_error)?, buffer().map_err(io_error)?);
        Ok(NewResult { folder: folder.to_path_buf(), _lock: lock, run_lines, histories })
    }

    /// The name for the folder of inputs, which replaces nothing of the user's.
    pub(crate) fn name_inputs(&self) -> String {
        let earlier = OwnCopies::of(&self.folder);
        first_name(INPUTS_FOLDER, "", |name| earlier.may_replace(name))
    }

    /// Likewise for the copy of the scenario.
    pub(crate) fn name_scenario(&self, copies: &mut Copies) {
        let earlier = OwnCopies::of(&self.folder);
        copies.name_scenario(|name, _| earlier.may_replace(name));
    }

    /// The hash of the lines of `runs.jsonl` so far.
    pub(crate) fn hash_runs(&self) -> Result<Hash, CliError> {
        read_back(&self.run_lines).and_then(Hash::of_stream).map_err(|error| CliError::io("write", &self.folder, &error))
    }

    /// Adds a line to `runs.jsonl`.
    pub(crate) fn add_run(&self, line: &Value) -> Result<(), CliError> {
        self.append(&self.run_lines, &format!("{line}\n"))
    }

    /// Adds the history of one of many seeds.
    pub(crate) fn add_history(&self, seed: u64, history: &str) -> Result<(), CliError> {
        self.append(&self.histories, &format!("{seed} {}\n{history}", history.len()))
    }

    fn append(&self, buffer: &Mutex<BufWriter<File>>, text: &str) -> Result<(), CliError> {
        let mut buffer = buffer.lock().unwrap_or_else(PoisonError::into_inner);
        buffer.write_all(text.as_bytes()).map_err(|error| CliError::io("write", &self.folder, &error))
    }

    /// Stores the result of a single run.
    pub(crate) fn finish_one(&self, report: &str, copies: &Copies, history: Option<&str>) -> Result<(), CliError> {
        self.finish(report, copies, |new| {
            history.map_or(Ok(()), |text| self.store(new, HISTORY_FILE, text.as_bytes())?.sync_all())
        })
    }

    /// Stores the result of many seeds.
    pub(crate) fn finish_many(&self, report: &str, copies: &Copies) -> Result<(), CliError> {
        self.finish(report, copies, |new| {
            self.store(new, RUNS_FILE, read_back(&self.run_lines)?)?.sync_all()?;
            fs::create_dir_all(new.join(HISTORIES_FOLDER))?;
            self.store_histories(new)
        })
    }

    /// `fill` writes the files other than the report into the folder that it gets.
    fn finish(&self, report: &str, copies: &Copies, fill: impl FnOnce(&Path) -> io::Result<()>) -> Result<(), CliError> {
        // The user may have added a file during the runs.
        refuse_foreign_files(&self.folder)?;
        let further_entries = OwnCopies::of(&self.folder).entries_with(&copies.sources)?;
        if self.folder.join(REPORT_FILE).exists() {
            print_to_stderr(&format!("replacing the earlier result in {}\n", self.folder.to_text()));
        }
        let replaced = Switch::of(&self.folder).replace(&further_entries, |new| {
            // An existing folder of histories stays, because it may hold files of the user.
            if self.folder.join(HISTORIES_FOLDER).exists() {
                fs::create_dir(new.join(HISTORIES_FOLDER))?;
                copy_permissions(&self.folder.join(HISTORIES_FOLDER), &new.join(HISTORIES_FOLDER))?;
            }
            fill(new)?;
            for (copy, content) in copies.files() {
                fs::create_dir_all(new.join(&copy.name).parent().unwrap_or(new))?;
                self.store(new, &copy.name, content)?.sync_all()?;
            }
            self.store(new, REPORT_FILE, report.as_bytes())?.sync_all()
        });
        replaced.map_err(|error| CliError::io("write", &self.folder, &error))
    }

    fn store_histories(&self, new: &Path) -> io::Result<()> {
        // Forcing a file to disk takes longer than a short run. Linux can force all further files with one call.
        const FORCED_ONE_BY_ONE: usize = if cfg!(target_os = "linux") { 64 } else { usize::MAX };
        let mut histories = read_back(&self.histories)?;
        let (mut header, mut count) = (String::new(), 0);
        while histories.read_line(&mut header)? > 0 {
            let (seed, length) = header.trim_end().split_once(' ').ok_or(io::ErrorKind::InvalidData)?;
            let history = histories.by_ref().take(length.parse().map_err(io::Error::other)?);
            let file = self.store(new, &format!("{HISTORIES_FOLDER}/{seed}.jsonl"), history)?;
            count += 1;
            if count <= FORCED_ONE_BY_ONE {
                file.sync_all()?;
            }
            header.clear();
        }
        #[cfg(target_os = "linux")]
        if count > FORCED_ONE_BY_ONE {
            rustix::fs::syncfs(histories.get_ref())?;
        }
        Ok(())
    }

    /// Writes a file of the new result, with the mode of the file that it will replace.
    fn store(&self, new: &Path, name: &str, mut content: impl Read) -> io::Result<File> {
        let mut file = File::create_new(new.join(name))?;
        copy_permissions(&self.folder.join(name), &new.join(name))?;
        io::copy(&mut content, &mut file)?;
        Ok(file)
    }
}

fn read_back(buffer: &Mutex<BufWriter<File>>) -> io::Result<BufReader<File>> {
    let mut buffer = buffer.lock().unwrap_or_else(PoisonError::into_inner);
    // Seeking also flushes the buffer.
    buffer.rewind()?;
    Ok(BufReader::with_capacity(64 << 10, buffer.get_ref().try_clone()?))
}

/// Whether the file is an entry of a stored result, or would be one of a result in the folder `planned`.
pub(crate) fn owns(file: &Path, planned: Option<&Path>) -> bool {
    let entry = file.parent().filter(|folder| folder.ends_with(HISTORIES_FOLDER) && is_named_after_seed(file)).unwrap_or(file);
    let folder = entry.parent().filter(|_| ENTRIES.iter().any(|name| entry.ends_with(name)));
    folder.is_some_and(|folder| Some(folder) == planned || has_report(folder)) || sources::is_copy(file, REPORT_FILE, |_| true)
}

fn has_report(folder: &Path) -> bool {
    let report = beginning(&folder.join(REPORT_FILE), u64::MAX).and_then(|text| serde_json::from_str::<Value>(&text).ok());
    report.is_some_and(|report| report["quorate"].is_string() && report["digest"].is_string() && report["scenario"].is_object())
}

fn is_named_after_seed(file: &Path) -> bool {
    let seed = file.file_name().and_then(|name| name.to_str()?.strip_suffix(".jsonl"));
    seed.is_some_and(|seed| seed.parse::<u64>().is_ok())
}

/// Fails if a file has the name of a part of a result, but not its content, or no report of quorate beside it. Files are
/// recognised by content because the folders of earlier versions have no list of their files.
fn refuse_foreign_files(folder: &Path) -> Result<(), CliError> {
    const HEADER_BYTES: u64 = 1 << 16;
    let has_report = has_report(folder);
    let refuse_unless = |path: &Path, is_own: fn(&Value) -> bool| {
        let first_line = |text: &str| serde_json::from_str(text.lines().next().unwrap_or_default()).unwrap_or_default();
        refuse_foreign(path, HEADER_BYTES, |text| has_report && is_own(&first_line(text)))
    };
    let is_history = |header: &Value| header["source"].as_str().is_some_and(|source| source.starts_with("quorate, "));
    if let Some(link) = ENTRIES.iter().map(|name| folder.join(name)).find(|path| path.is_symlink()) {
        return Err(foreign_file(&link));
    }
    refuse_unless(&folder.join(REPORT_FILE), |_| true)?;
    refuse_unless(&folder.join(RUNS_FILE), |run| {
        run["seed"].is_u64() && run["digest"].is_string() && run["metrics"].is_object()
    })?;
    refuse_unless(&folder.join(HISTORY_FILE), is_history)?;
    let histories = folder.join(HISTORIES_FOLDER);
    if !histories.is_dir() {
        return refuse_unless(&histories, |_| false);
    }
    let io_error = |error| CliError::io("read the folder", &histories, &error);
    for entry in fs::read_dir(&histories).map_err(io_error)? {
        let path = entry.map_err(io_error)?.path();
        if is_named_after_seed(&path) {
            refuse_unless(&path, is_history)?;
        }
    }
    Ok(())
}
