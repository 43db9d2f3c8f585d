//! Starts a test in a folder of its own, with copies of its files. Runs thus share no file that a test writes, and a new file beside
//! the scenario does not change a run.

use super::{CLIENT, Test, tables};
use crate::abort::{Abort, machine_error};
use crate::cluster::Shared;
use crate::command::Command;
use crate::folders::PREFIX;
use crate::options::invalid;
use crate::roles::{FILES, Words};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkSet;
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_harness::options::Values;
use quorate_host::{Launch, TestLaunch};
use std::path::{Component, Path, PathBuf};
use std::{fs, io};
use walkdir::{DirEntry, WalkDir};

/// The lanes above this one seed a node's other programs.
const FIRST_LANE: u32 = u32::MAX - 16;

pub(crate) fn is_inside(path: &str) -> bool {
    !path.is_empty() && Path::new(path).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// The arguments that name something within `folder`. A dot is no reason to copy all of it.
fn named_paths<'w>(client: &'w [String], folder: &Path) -> impl Iterator<Item = &'w String> {
    let is_named = move |word: &&String| is_inside(word) && Path::new(word).file_name().is_some() && folder.join(word).exists();
    client.iter().skip(1).filter(is_named)
}

/// Adds a path within `folder`, and everything below it.
pub(crate) fn list(folder: &Path, path: &Path, found: &mut ChunkSet<PathBuf>) -> io::Result<()> {
    let root = folder.join(path);
    // The scenario's folder may contain those of the runs.
    let is_of_run = |entry: &DirEntry| entry.depth() > 0 && entry.file_name().to_string_lossy().starts_with(PREFIX);
    for entry in WalkDir::new(&root).follow_links(true).into_iter().filter_entry(|entry| !is_of_run(entry)) {
        match entry {
            Ok(entry) if entry.file_type().is_dir() || entry.file_type().is_file() => {
                found.insert(path.iter().chain(entry.relative_path()).collect());
            }
            // A link within the folder may dangle, or lead back to a folder above it.
            Err(error) if error.depth() == 0 || !error.path().is_some_and(Path::is_symlink) => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}

/// The files in `folder` of which the tests among the options get copies.
pub fn files_of_tests(options: &Values, folder: &Path) -> Vec<PathBuf> {
    let mut found = ChunkSet::new();
    for (_, table) in tables(options) {
        let (client, files) = (table.words(CLIENT), table.words(FILES));
        for path in named_paths(&client, folder).chain(files.iter().filter(|file| is_inside(file))) {
            // The run reports a path that cannot be read.
            drop(list(folder, Path::new(path), &mut found));
        }
    }
    found.iter().map(|path| folder.join(path)).filter(|path| path.is_file()).collect()
}

impl Shared {
    pub(crate) fn test_folder(&self, id: usize) -> Result<PathBuf, Abort> {
        Ok(self.folder(NodeId(0))?.with_file_name(format!("test-{id}")))
    }

    /// The tests that the node has yet to start.
    pub(crate) fn launch_tests(&self, tests: &[Test], node: NodeId) -> Result<Vec<TestLaunch>, Abort> {
        let is_due = |(_, test): &(usize, &Test)| test.node == node && test.progress.started.is_none();
        tests.iter().enumerate().filter(is_due).map(|(id, test)| self.launch_test(id, test)).collect()
    }

    fn launch_test(&self, id: usize, test: &Test) -> Result<TestLaunch, Abort> {
        let expanded = |list: &Words| list.words.iter().map(|word| self.expand(word, test.node)).collect::<Vec<_>>();
        let (client, source) = (expanded(&test.client), Path::new(&self.options.folder));
        let copied: Vec<String> = named_paths(&client, source).chain(&test.files.words).cloned().collect();
        let folder = self.test_folder(id)?;
        let files = self.copy_files(test, &copied, &folder)?;
        self.note_inputs(files.clone());
        let Command { program, mut arguments, environment } =
            Command::resolve_with(&client, &self.options.folder, &expanded(&test.environment), files)
                .map_err(|reason| self.options.locating_error(&test.client, reason))?;
        for (argument, word) in arguments.iter_mut().zip(&client[1..]).filter(|(_, word)| is_inside(word)) {
            *argument = word.into();
        }
        let seed = RandomStreams::from_seed(self.seed).stream(Purpose::Actor).draw_lane(0, id as u32, FIRST_LANE);
        let launch = Launch { program, arguments, environment, folder, seed, compute_limit: self.options.compute_limit };
        Ok(TestLaunch { id, launch: self.finish_launch(launch, &test.environment), start: test.start, timeout: test.timeout })
    }

    /// Returns the originals.
    fn copy_files(&self, test: &Test, paths: &[String], folder: &Path) -> Result<Vec<PathBuf>, Abort> {
        let (source, mut found) = (Path::new(&self.options.folder), ChunkSet::new());
        for path in paths {
            list(source, Path::new(path), &mut found).map_err(|error| {
                let option = if test.files.words.contains(path) { test.files.option } else { test.client.option };
                invalid(option, format!("cannot read {}: {error}; name files beside the scenario", source.join(path).display()))
            })?;
        }
        found.retain(|path| self.is_copied(path));
        let copy = |path: &PathBuf| {
            let (original, copy) = (source.join(path), folder.join(path));
            if original.is_dir() {
                return fs::create_dir_all(copy);
            }
            fs::create_dir_all(copy.parent().unwrap_or(folder))?;
            // An earlier life of the node has made the copy, which may be read-only.
            if copy.exists() { Ok(()) } else { fs::copy(original, copy).map(drop) }
        };
        let copied = fs::create_dir_all(folder).and_then(|()| found.iter().try_for_each(copy));
        copied.map_err(|error| machine_error(test.node, &error))?;
        Ok(found.iter().map(|path| source.join(path)).collect())
    }
}
