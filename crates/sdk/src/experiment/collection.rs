//! Matches scenarios and their bases in a *collection*: a folder that `--against` names, with scenarios or results at any depth.

use super::coverage::{Removal, stem};
use crate::built_in::library;
use crate::files::scenario_files;
use crate::loading::written_keys::written_keys;
use crate::sweeps::stored_result::{StoredResult, read_report};
use crate::terminal::{PathText, SourceTexts};
use quorate_engine::collections::ChunkSet;
use quorate_lab_core::table::parse::is_table;
use quorate_scenario::text::experiment::Design;
use std::path::{Component, Path, PathBuf};
use walkdir::{DirEntry, WalkDir};

/// Bounds the search, also in a cycle of links.
const DEPTH_MAX: usize = 12;
const FOLDERS_OF_TOOLS: [&str; 3] = [".git", "node_modules", "target"];

/// A base that cannot be compared with.
pub(super) struct UnfitBase {
    pub(super) path: PathBuf,
    pub(super) reason: String,
}

pub(super) fn is_collection(against: &Path) -> bool {
    against.is_dir() && !StoredResult::is_at(against)
}

/// `argument` names the file, or a folder above it.
pub(super) fn find_base(collection: &Path, argument: &Path, file: &Path) -> Result<Option<PathBuf>, UnfitBase> {
    let places = Vec::from_iter(endings(argument, file).map(|ending| collection.join(ending)));
    let base_at = |scenario: &PathBuf| {
        let exact = (scenario.is_file() || StoredResult::is_at(scenario)).then(|| scenario.clone());
        Some(scenario.with_extension("")).filter(|result| StoredResult::is_at(result)).or(exact)
    };
    if let Some(base) = places.iter().find_map(base_at) {
        return Ok(Some(base));
    }
    let entries = entries_below(collection, false);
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
            let reason = format!("both {} and {} may be the base; name the folder of one", one.to_text(), other.to_text());
            Err(UnfitBase { path: one.clone(), reason })
        }
        [] => {
            let is_void = |folder: &PathBuf| folder.is_dir() && !entries.iter().any(|entry| entry.starts_with(folder));
            let void = places.iter().map(|place| place.with_extension("")).find(is_void);
            void.map_or(Ok(None), |path| Err(UnfitBase { reason: format!("{} holds no result", path.to_text()), path }))
        }
    }
}

/// The scenarios that the collection has for a checked folder, and that are gone from it or skipped. `bases` has each checked file
/// that has a base, with that base.
pub(super) fn removed_scenarios(collection: &Path, folder: &Path, bases: &[(&Path, &Path)]) -> Vec<Removal> {
    // The bases of the other files show which part of the collection stands for the folder.
    let root_of = |(file, base): &(&Path, &Path)| {
        let below = stem(file.strip_prefix(folder).ok()?);
        let depth = if stem(base).ends_with(&below) { below.iter().count() } else { 1 };
        base.ancestors().nth(depth).filter(|root| root.starts_with(collection)).map(Path::to_path_buf)
    };
    let by_path = endings(folder, folder).take(1).map(|ending| collection.join(ending)).filter(|root| root.is_dir());
    let mut roots = ChunkSet::from_iter(bases.iter().filter_map(root_of).chain(by_path));
    if roots.is_empty() && bases.is_empty() {
        roots.insert(collection.to_path_buf());
    }
    let mut known = ChunkSet::from_iter(bases.iter().map(|(_, base)| stem(base)));
    let mut removals = Vec::new();
    for root in &roots {
        let entries = entries_below(root, StoredResult::is_at(root));
        let scenarios = ChunkSet::from_iter(scenario_files(root).unwrap_or_default());
        for entry in entries.iter().filter(|entry| entry.is_dir() || scenarios.contains(*entry)) {
            let below = entry.strip_prefix(root).expect("the entry lies below its root");
            let owner = owner(entry.strip_prefix(collection).unwrap_or(entry), [Path::new(""), folder]);
            let is_foreign = owner.is_some_and(|owner| !is_below(&owner, folder)) || StoredResult::is_at(&folder.join(below));
            if !is_foreign && was_checked(entry) && known.insert(stem(entry)) {
                let name = stem(below);
                let spellings = [folder.join(&name), name, stem(entry)].map(|path| path.to_text());
                let names =
                    ["", ".toml", ".json"].iter().flat_map(|suffix| spellings.iter().map(move |name| format!("{name}{suffix}")));
                removals.push(Removal { kind: "scenario", names: names.collect() });
            }
        }
    }
    removals
}

/// Whether a check of the entry's folder would not have skipped its scenario.
fn was_checked(entry: &Path) -> bool {
    let is_runnable = |texts: SourceTexts| {
        !is_table(&texts.source()) && !Design::of(&texts.source(), &[]).is_ok_and(|design| design.is_skipped)
    };
    let mut files = [entry.to_path_buf(), entry.join("scenario.toml"), entry.join("scenario.json")].into_iter();
    match files.find(|file| file.is_file()) {
        Some(file) => SourceTexts::read(&file).is_ok_and(is_runnable),
        None => read_report(&entry.join("report.json")).is_none_or(|report| report["scenario"]["ci"]["skip"] != true),
    }
}

fn is_below(file: &Path, folder: &Path) -> bool {
    file.canonicalize().is_ok_and(|file| folder.canonicalize().is_ok_and(|folder| file.starts_with(folder)))
}

/// The paths that the base of a file usually has in a collection.
fn endings(argument: &Path, file: &Path) -> impl Iterator<Item = PathBuf> {
    let below = file.strip_prefix(argument).ok().filter(|below| !below.as_os_str().is_empty());
    let relative = std::env::current_dir().ok().and_then(|working| file.strip_prefix(working).ok());
    let whole = PathBuf::from(library::display_name(relative.unwrap_or(file)));
    let is_downwards = whole.is_relative() && whole.components().all(|part| part != Component::ParentDir);
    is_downwards.then_some(whole).into_iter().chain(below.or(file.file_name().map(Path::new)).map(Path::to_path_buf))
}

/// The folders of results, and the files that may be scenarios, in the order of their names. No file below a result is a scenario.
fn entries_below(root: &Path, is_root_a_result: bool) -> Vec<PathBuf> {
    let is_of_tool =
        |entry: &DirEntry| FOLDERS_OF_TOOLS.iter().any(|name| entry.path().parent().is_some_and(|folder| folder.ends_with(name)));
    let walk = WalkDir::new(root).follow_links(true).min_depth(1).max_depth(DEPTH_MAX + 1).sort_by_file_name();
    // The outermost result that the walk is in. The result of `a.toml` may hold that of `a/b.toml`.
    let mut result = is_root_a_result.then(|| root.to_path_buf());
    let mut entries = Vec::new();
    for path in walk.into_iter().filter_entry(|entry| entry.depth() == 1 || !is_of_tool(entry)).flatten().map(DirEntry::into_path)
    {
        result.take_if(|result| !path.starts_with(result));
        if path.is_dir() && StoredResult::is_at(&path) {
            result.get_or_insert_with(|| path.clone());
            entries.push(path);
        } else if path.is_file() && result.is_none() && stem(&path) != path {
            entries.push(path);
        }
    }
    entries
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
    let name_in = |file: &str, pointer: &str| Some(read_report(&entry.join(file))?.pointer(pointer)?.as_str()?.to_string());
    name_in("report.json", "/scenario/name").or_else(|| name_in("sweep.json", "/scenario"))
}
