//! Finds the files below a folder that the user has named.

use quorate_engine::collections::{ChunkSet, CompactSort};
use std::io;
use std::path::{Path, PathBuf};
use walkdir::{DirEntry, WalkDir};

/// Returns `path` if it is a file, or otherwise all files under it that satisfy `is_wanted`, sorted. Follows symbolic links, and
/// fails if they form a cycle. Skips hidden files, installed packages, and folders tagged as caches, such as cargo's `target`
/// (<https://bford.info/cachedir/>).
pub(crate) fn files_below(path: &Path, is_wanted: impl Fn(&Path) -> bool) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_path_buf()]);
    }
    let mut files = Vec::new();
    for entry in WalkDir::new(path).follow_links(true).into_iter().filter_entry(|entry| entry.depth() == 0 || !is_skipped(entry))
    {
        let file = match entry {
            Ok(entry) => Some(entry).filter(|entry| !entry.file_type().is_dir()).map(DirEntry::into_path),
            // Whoever wants the target of a dangling link reports that it is missing.
            Err(error) => match error.path().filter(|link| link.is_symlink() && !link.exists()) {
                Some(link) => Some(link.to_path_buf()).filter(|link| !is_hidden(link)),
                None => return Err(error.into()),
            },
        };
        files.extend(file.filter(|file| is_wanted(file)));
    }
    without_repeats(path, files)
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

fn is_skipped(entry: &DirEntry) -> bool {
    let is_of_tool = || entry.file_name() == "node_modules" || entry.path().join("CACHEDIR.TAG").exists();
    is_hidden(entry.path()) || entry.file_type().is_dir() && is_of_tool()
}

/// Keeps one path to each file of a folder that links lead to, such as Jepsen's `latest`: the one with the fewest links. A link to a
/// file stays, because the paths in a scenario start at the link.
fn without_repeats(root: &Path, files: Vec<PathBuf>) -> io::Result<Vec<PathBuf>> {
    let link_count = |file: &Path| file.ancestors().take_while(|folder| *folder != root).filter(|path| path.is_symlink()).count();
    let mut ranked = Vec::from_iter(files.into_iter().map(|file| (link_count(&file), file)));
    ranked.compact_sort();
    let (mut places, mut kept) = (ChunkSet::new(), Vec::new());
    for (_, file) in ranked {
        let (folder, name) = file.parent().zip(file.file_name()).expect("the file lies below the root");
        if places.insert(folder.canonicalize()?.join(name)) {
            kept.push(file);
        }
    }
    kept.compact_sort();
    Ok(kept)
}
