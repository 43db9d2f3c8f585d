//! Finds the base of a scenario in a *collection*: a folder that `--against` names, with scenarios or results at any depth.

use crate::built_in::library;
use crate::loading::written_keys::written_keys;
use crate::sweeps::stored_result::StoredResult;
use crate::terminal::PathText;
use serde_json::Value;
use std::path::{Component, Path, PathBuf};

/// Bounds the search, also in a cycle of links.
const DEPTH_MAX: usize = 12;
const FOLDERS_OF_TOOLS: [&str; 3] = [".git", "node_modules", "target"];

pub(super) fn is_collection(against: &Path) -> bool {
    against.is_dir() && !StoredResult::is_at(against)
}

/// `argument` names the file, or a folder above it. The error says why the collection's base for the file is of no use.
pub(super) fn find_base(collection: &Path, argument: &Path, file: &Path) -> Result<Option<PathBuf>, String> {
    let places = Vec::from_iter(endings(argument, file).map(|ending| collection.join(ending)));
    let base_at = |scenario: &PathBuf| {
        let result = scenario.with_extension("");
        if StoredResult::is_at(&result) { Some(result) } else { scenario.is_file().then(|| scenario.clone()) }
    };
    if let Some(base) = places.iter().find_map(base_at) {
        return Ok(Some(base));
    }
    let mut entries = Vec::new();
    collect_entries(collection, DEPTH_MAX, &mut entries);
    let roots = [Path::new(""), if argument.is_dir() { argument } else { file.parent().unwrap_or(argument) }];
    let owner_of = |entry: &PathBuf| owner(entry.strip_prefix(collection).ok()?, roots);
    let mut found =
        Vec::from_iter(entries.iter().filter(|entry| owner_of(entry).is_some_and(|owner| is_same_file(&owner, file))));
    found.retain(|entry| !is_same_file(entry, file));
    if found.is_empty() {
        let name = written_keys(file).ok().and_then(|keys| Some(keys.get("name")?.as_str()?.to_string()));
        found.extend(entries.iter().filter(|entry| name.is_some() && scenario_name(entry) == name && owner_of(entry).is_none()));
    }
    match found[..] {
        [only] => Ok(Some(only.clone())),
        [one, other, ..] => {
            Err(format!("both {} and {} may be the base; name the folder of one", one.to_text(), other.to_text()))
        }
        [] => {
            let is_void = |folder: &PathBuf| folder.is_dir() && !entries.iter().any(|entry| entry.starts_with(folder));
            let void = places.iter().map(|place| place.with_extension("")).find(is_void);
            void.map_or(Ok(None), |folder| Err(format!("{} holds no result", folder.to_text())))
        }
    }
}

/// The paths that the base of a file usually has in a collection.
fn endings(argument: &Path, file: &Path) -> impl Iterator<Item = PathBuf> {
    let below = file.strip_prefix(argument).ok().filter(|below| !below.as_os_str().is_empty());
    let relative = std::env::current_dir().ok().and_then(|working| file.strip_prefix(working).ok());
    let whole = PathBuf::from(library::display_name(relative.unwrap_or(file)));
    let is_downwards = whole.is_relative() && whole.components().all(|part| part != Component::ParentDir);
    is_downwards.then_some(whole).into_iter().chain(below.or(file.file_name().map(Path::new)).map(Path::to_path_buf))
}

/// Adds the folders of results, and the files that may be scenarios, in the order of their names.
fn collect_entries(folder: &Path, depth: usize, entries: &mut Vec<PathBuf>) {
    let children = std::fs::read_dir(folder).into_iter().flatten().flatten();
    for path in quorate_engine::collections::ChunkSet::from_iter(children.map(|child| child.path())) {
        if path.is_dir() && !StoredResult::is_at(&path) {
            if depth > 0 && !FOLDERS_OF_TOOLS.iter().any(|name| path.ends_with(name)) {
                collect_entries(&path, depth - 1, entries);
            }
        } else if path.is_dir() || path.extension().is_some_and(|extension| extension == "toml" || extension == "json") {
            entries.push(path);
        }
    }
}

/// The scenario below one of the `roots` whose path is the longest ending of the entry's.
fn owner(entry: &Path, roots: [&Path; 2]) -> Option<PathBuf> {
    let endings = (0..entry.iter().count()).map(|skipped| PathBuf::from_iter(entry.iter().skip(skipped)));
    let names = endings.flat_map(|ending| ["", ".toml", ".json"].map(|suffix| format!("{}{suffix}", ending.display())));
    names.flat_map(|name| roots.map(|root| root.join(&name))).find(|path| path.is_file())
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

/// `None` unless the entry is a result.
fn scenario_name(entry: &Path) -> Option<String> {
    let name_in = |file: &str, pointer: &str| {
        let document: Value = serde_json::from_slice(&std::fs::read(entry.join(file)).ok()?).ok()?;
        Some(document.pointer(pointer)?.as_str()?.to_string())
    };
    name_in("report.json", "/scenario/name").or_else(|| name_in("sweep.json", "/scenario"))
}
