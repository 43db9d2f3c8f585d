//! The scenarios and tables embedded in the binary. They have virtual paths that begin with `built-in:`, so that relative paths
//! inside them resolve as they do on disk.

use super::museum;
use super::starters::SCENARIO_FILE;
use crate::terminal::{PathText, shell_quoted};
use quorate_scenario::scenario::BUILT_IN_PREFIX;
use std::path::{Component, Path, PathBuf};

const TABLES_FOLDER: &str = "tables/";
/// Each file here is an experiment with a case for each protocol, and not one scenario.
const CLASSIC_FOLDER: &str = "classic/";

/// Resolves a path from the command line. A file on disk takes precedence over a built-in file, whose name may omit `scenarios/`
/// and `.toml`. The folder of an entry of the museum of servers stands for its scenario.
pub(crate) fn resolve(argument: PathBuf) -> PathBuf {
    if argument.exists() {
        return argument;
    }
    let name = argument.to_string_lossy().replace('\\', "/");
    let name = name.strip_prefix("scenarios/").unwrap_or(&name);
    if let Some(entry) = museum::without_folder(name).filter(|entry| museum::files(entry).is_some()) {
        return entry_path(entry);
    }
    let name = if name.ends_with(".toml") { name.to_string() } else { format!("{name}.toml") };
    if contents(&name).is_some() { PathBuf::from(format!("{BUILT_IN_PREFIX}{name}")) } else { argument }
}

/// The scenario of an entry of the museum of servers.
pub(crate) fn entry_path(entry: &str) -> PathBuf {
    PathBuf::from(format!("{BUILT_IN_PREFIX}{}/{entry}/{SCENARIO_FILE}", museum::NAME))
}

/// Reads a built-in file. Returns `None` if the path lacks the `built-in:` prefix, and an error if there is no such file.
pub(crate) fn read(path: &Path) -> Option<Result<&'static [u8], String>> {
    let name = built_in_name(path)?;
    Some(contents(&name).ok_or_else(|| format!("no built-in file is named {name}")))
}

/// Resolves `path` relative to `folder`, unless it is a built-in path.
pub(crate) fn join(folder: &Path, path: &str) -> PathBuf {
    if path.starts_with(BUILT_IN_PREFIX) { PathBuf::from(path) } else { folder.join(path) }
}

/// The path as a user types it, such as `gossip/push` for a built-in scenario.
pub(crate) fn display_name(path: &Path) -> String {
    match built_in_name(path) {
        Some(name) => name.trim_end_matches(".toml").trim_end_matches("/scenario").to_string(),
        None => path.to_text(),
    }
}

/// The path of a built-in file without `..`, or `None` if the path is not built in.
pub(crate) fn canonical(path: &Path) -> Option<String> {
    built_in_name(path).map(|name| format!("{BUILT_IN_PREFIX}{name}"))
}

pub(crate) fn is_built_in(path: &Path) -> bool {
    built_in_name(path).is_some()
}

pub(crate) fn scenarios() -> impl Iterator<Item = PathBuf> {
    paths(|name| !name.starts_with(TABLES_FOLDER) && !name.starts_with(CLASSIC_FOLDER))
}

pub(crate) fn tables() -> impl Iterator<Item = PathBuf> {
    paths(|name| name.starts_with(TABLES_FOLDER))
}

fn paths(is_selected: fn(&str) -> bool) -> impl Iterator<Item = PathBuf> {
    let names = crate::built_in::bundle::get()
        .files
        .iter()
        .map(|(name, _)| *name)
        .filter(move |name| name.ends_with(".toml") && is_selected(name));
    names.map(|name| PathBuf::from(format!("{BUILT_IN_PREFIX}{name}")))
}

/// Strips the `built-in:` prefix and resolves `..`. Returns `None` if the path is not built in.
fn built_in_name(path: &Path) -> Option<String> {
    let rest = path.to_str()?.strip_prefix(BUILT_IN_PREFIX)?;
    let mut parts: Vec<&str> = Vec::new();
    for part in Path::new(rest).components() {
        match part {
            Component::ParentDir => drop(parts.pop()),
            Component::Normal(part) => parts.push(part.to_str()?),
            _ => {}
        }
    }
    Some(parts.join("/"))
}

fn contents(name: &str) -> Option<&'static [u8]> {
    crate::built_in::bundle::get().file(name).or_else(|| museum::file(name).map(str::as_bytes))
}

/// Formats a path or the name of a built-in scenario as an argument that names the same file again.
pub(crate) fn file_argument(file: &Path) -> String {
    let name = display_name(file);
    match name.as_str() {
        // A file or folder of the short name would take precedence.
        _ if is_built_in(file) && Path::new(&name).exists() => shell_quoted(&file.to_text()),
        _ if name.starts_with('-') && name != "-" => shell_quoted(&format!("./{name}")),
        _ => shell_quoted(&name),
    }
}

/// Spells a path so that a scenario in any folder finds the file.
pub(crate) fn portable_path(path: &Path) -> String {
    canonical(path).unwrap_or_else(|| std::path::absolute(path).as_deref().unwrap_or(path).to_text())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_lab_core::bundle::Bundle;

    static BUNDLE: Bundle = Bundle { files: &[("data/ec2-2021-02-13.csv", b""), ("gossip/push.toml", b"")], ..Bundle::EMPTY };

    #[test]
    fn built_in_files_are_found_with_and_without_extension() {
        crate::install_bundle(&BUNDLE);
        let path = PathBuf::from("built-in:gossip/push.toml");
        // Omit the `scenarios/` prefix, with which the path would match a file on disk.
        for argument in ["gossip/push", "gossip/push.toml"] {
            assert_eq!(resolve(PathBuf::from(argument)), path);
        }
        assert_eq!(display_name(&path), "gossip/push");
        assert_eq!(resolve(PathBuf::from("gossip/pusch")), PathBuf::from("gossip/pusch"));
        assert_eq!(resolve(PathBuf::from("Cargo.toml")), PathBuf::from("Cargo.toml"));
    }

    #[test]
    fn built_in_files_can_include_built_in_files() {
        crate::install_bundle(&BUNDLE);
        let included_file = Path::new("built-in:raft/regions.toml").parent().unwrap().join("../data/ec2-2021-02-13.csv");
        assert!(read(&included_file).unwrap().is_ok());
        assert!(read(Path::new("built-in:../../data/none.csv")).unwrap().is_err());
        assert!(read(Path::new("scenarios/gossip/push.toml")).is_none());
    }
}
