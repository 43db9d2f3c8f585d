//! The options that say what a machine's disk covers and how it fails, and the check that programs stay on that disk.

use crate::abort::{Abort, machine_error};
use crate::cluster::Shared;
use crate::judge::format_time;
use crate::logging::print_note_once;
use crate::options::invalid;
use crate::roles::FILES;
use quorate_check::visible::one_line;
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkMap;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::Outcome;
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::REAL_TIME;
use quorate_harness::judge::Finding;
use quorate_harness::options::conditions::{Scope, custom, is_off};
use quorate_harness::options::{Choice, OptionError, OptionRules, Values};
use quorate_host::storage::{DiskSettings, FailedSync, Storage};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

pub(crate) const PATHS: &str = "paths";
pub(crate) const FILE_SYSTEM: &str = "file-system";
pub(crate) const CRASH: &str = "crash";
pub(crate) const FAILED_SYNC: &str = "failed-sync";
pub(crate) const CORRUPT_FILES: &str = "corrupt-files";

pub(crate) const FILE_SYSTEMS: &[Choice] = &[
    Choice { name: "strict", doc: "Only a sync, or 30 s of time, makes a change durable." },
    Choice { name: "ext4", doc: "A journal also commits names within 5 s, and the content of a file that replaces another." },
];

pub(crate) const CRASHES: &[Choice] = &[
    Choice { name: "power-failure", doc: "Unsynced changes may be lost, and the machine is silent." },
    Choice { name: "kill", doc: "The processes are killed. The machine keeps its unsynced changes, and closes its connections." },
    Choice { name: "by-tail", doc: "A crash with tail = \"torn\" is a power failure, and any other a kill." },
];

pub(crate) const FAILED_SYNCS: &[Choice] = &[
    Choice { name: "no-space", doc: "It fails with ENOSPC, and a later sync saves its changes." },
    Choice { name: "io-error", doc: "It fails with EIO, and a later sync succeeds without its changes, as in Linux." },
    Choice { name: "lie", doc: "It reports success, and makes nothing durable." },
];

const OWN_DISK: CheckInfo = CheckInfo::new("own-disk", "programs change files only on their node's disk");
const NAMED_PATHS_MAX: usize = 3;

pub(crate) struct DiskOptions {
    paths: Vec<String>,
    is_ext4: bool,
    /// Whether a crash only kills the processes. `None` if its tail decides.
    pub(crate) crash_kills: Option<bool>,
    pub(crate) failed_sync: FailedSync,
    pub(crate) corrupt_files: Vec<String>,
}

pub(crate) fn declare_rules(rules: &mut OptionRules) {
    for option in [PATHS, FILE_SYSTEM, CRASH] {
        rules.require(option, is_off(REAL_TIME));
    }
    rules.require(FAILED_SYNC, custom("the fault full-disk", |scope| has_fault(scope, "full-disk")));
    rules.require(CORRUPT_FILES, custom("the fault corrupt", |scope| has_fault(scope, "corrupt")));
}

/// A condition does not see the faults of a reactive nemesis.
fn has_fault(scope: &Scope<'_>, name: &str) -> bool {
    let setup = scope.job.setup;
    setup.settings.nemesis.is_some() || setup.faults.iter().any(|planned| planned.fault.name() == name)
}

impl DiskOptions {
    pub(crate) fn of_values(values: &Values) -> Result<DiskOptions, OptionError> {
        let [paths, corrupt_files] = [(PATHS, "/var/lib/NAME"), (CORRUPT_FILES, "*.log")].map(|(option, example)| {
            let words = values.words(option);
            match words.iter().find(|word| word.is_empty() || word.starts_with('~') || word.contains('\0')) {
                Some(word) => Err(invalid(option, format!("{word:?} is no path; write one such as {example:?}"))),
                None => Ok(words),
            }
        });
        Ok(DiskOptions {
            paths: paths?,
            is_ext4: values.choice(FILE_SYSTEM) == "ext4",
            crash_kills: Some(values.choice(CRASH)).filter(|crash| *crash != "by-tail").map(|crash| crash == "kill"),
            failed_sync: match values.choice(FAILED_SYNC) {
                "io-error" => FailedSync::IoError,
                "lie" => FailedSync::Lie,
                _ => FailedSync::NoSpace,
            },
            corrupt_files: corrupt_files?,
        })
    }
}

impl Shared {
    pub(crate) fn disk_settings(&self, node: NodeId) -> DiskSettings {
        let DiskOptions { paths, is_ext4, failed_sync, .. } = &self.options.disks;
        DiskSettings {
            paths: paths.iter().map(|path| self.expand(path, node).into()).collect(),
            scenario_folder: self.options.folder.clone().into(),
            is_ext4: *is_ext4,
            failed_sync: *failed_sync,
        }
    }

    /// Call this before any program of the machine runs.
    pub(crate) fn set_up_storage(&self, node: NodeId, storage: &mut dyn Storage) -> Result<(), Abort> {
        storage.set_up(&self.disk_settings(node)).map_err(|error| match error.kind() {
            ErrorKind::InvalidInput => invalid(PATHS, error.to_string()).into(),
            _ => machine_error(node, &error),
        })
    }

    /// Whether the fault `corrupt` may change a file. By default it spares the node's copies of `files`, such as its configuration.
    pub(crate) fn may_corrupt(&self, node: NodeId, path: &Path) -> bool {
        let patterns = &self.options.disks.corrupt_files;
        if patterns.is_empty() {
            return !self.options.duties[node.index()].files.words.iter().any(|file| path.starts_with(file));
        }
        patterns.iter().any(|pattern| names_file(&self.expand(pattern, node), path))
    }

    /// A check that only a run with changes outside the disks has. Such a change is not wrong, so it fails no run.
    pub(crate) fn judge_outside_paths(&self, paths: &[(NodeId, PathBuf)]) -> Option<(&'static str, Finding)> {
        let (first_node, _) = paths.first()?;
        let names: Vec<_> = paths.iter().take(NAMED_PATHS_MAX).map(|(_, path)| path.to_string_lossy()).collect();
        let rest = if paths.len() > NAMED_PATHS_MAX { " and more" } else { "" };
        let folder = Path::new(&self.options.folder).canonicalize().ok();
        let remedy = if paths.iter().any(|(_, path)| path.parent().is_some_and(|parent| Some(parent) == folder.as_deref())) {
            format!("your own files beside the scenario may have changed, so name them in {FILES}, which gives each node a copy")
        } else {
            format!("add the folder to {PATHS}")
        };
        let reason = format!(
            "crashes do not affect {}{rest}, and other nodes and seeds see the changes; {remedy}",
            one_line(&names.join(", "))
        );
        let evidence = format!("{} changes files outside its disk", self.name(*first_node));
        Some((OWN_DISK.name, Finding::violated(evidence).on(*first_node).unless(Some(reason))))
    }

    /// Call this after the run.
    pub(crate) fn tell_of_unseen_damage(&self, outcome: &Outcome) {
        let mut unseen = ChunkMap::new();
        for (at, fault) in outcome.faults().changes().iter().filter(|_| self.options.has_disks()) {
            match fault {
                Fault::Wipe(nodes) => unseen.extend(nodes.iter().map(|node| (node, ("wipe", *at)))),
                Fault::Corrupt(nodes, _) => unseen.extend(nodes.iter().map(|node| (node, ("corrupt", *at)))),
                Fault::Restart(nodes) | Fault::Join(nodes) => unseen.retain(|node, _| !nodes.contains(*node)),
                _ => {}
            }
        }
        if let Some((node, (fault, at))) = unseen.iter().next() {
            let (seed, name, at) = (self.seed, self.name(*node), format_time(*at));
            let note = format!(
                "note: in seed {seed}, the fault {fault} at {at} has no effect on {name}: it takes effect at the next start, and none follows\n"
            );
            print_note_once("unseen damage", &note);
        }
    }
}

/// A machine's records only count its syncs, so their losses say nothing about its files.
pub(crate) fn count_losses(outcome: &mut Outcome, lost_change_count: u64, torn_write_count: u64) {
    outcome.strikes.iter_mut().for_each(|record| record.records_lost = 0);
    (outcome.disks.records_lost, outcome.disks.torn) = (lost_change_count, torn_write_count);
    outcome.disks.corrupt = 0;
}

/// Whether the pattern matches the end of the path, or of one of its folders. With a leading slash, it must match from the start.
fn names_file(pattern: &str, path: &Path) -> bool {
    let parts = |path: &Path| path.iter().filter(|part| *part != ".").map(|part| part.to_string_lossy().into_owned()).collect();
    let (wanted, actual): (Vec<String>, Vec<String>) = (parts(Path::new(pattern)), parts(path));
    wanted.is_empty()
        || actual.windows(wanted.len()).any(|names| wanted.iter().zip(names).all(|(pattern, name)| matches_name(pattern, name)))
}

/// A star stands for any characters.
fn matches_name(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    (0..=name.len()).filter_map(|index| name.get(index..)).any(|end| matches_name(rest, end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_names_files_and_folders_at_any_depth() {
        for (pattern, path, expected) in [
            ("*.blk", "streams/s/msgs/1.blk", true),
            ("*.blk", "1.blk.new", false),
            ("msgs/*.blk", "streams/s/msgs/1.blk", true),
            ("s/*.blk", "streams/s/msgs/1.blk", false),
            ("./wal/", "/var/lib/db/wal/0001", true),
            ("/var/lib/db", "/var/lib/db/wal/0001", true),
            ("/db", "/var/lib/db/wal/0001", false),
            ("a*é*c", "abébéc", true),
        ] {
            assert_eq!(names_file(pattern, Path::new(path)), expected, "{pattern} {path}");
        }
    }
}
