//! Embeds the repository's scenarios and tables in the binary, so that they are available after installation. Also records the
//! source commit and its repository, so that results and generated crates can name them.

mod working_tree;

use std::path::{Path, PathBuf};
use std::{env, fs, io};
use working_tree::WorkingTree;

/// Writes `files.rs`, a list of (name, contents), and sets the variables `QUORATE_COMMIT` and `QUORATE_REPOSITORY`.
fn main() -> io::Result<()> {
    let package_folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let tree = WorkingTree::at(&package_folder.join("../.."));
    for path in tree.iter().flat_map(WorkingTree::watched_paths) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    println!("cargo::rustc-env=QUORATE_COMMIT={}", tree.as_ref().and_then(WorkingTree::commit).unwrap_or_default());
    println!("cargo::rustc-env=QUORATE_REPOSITORY={}", tree.as_ref().and_then(WorkingTree::repository).unwrap_or_default());
    // On some systems, git checks the symbolic link out as a plain file.
    let link = package_folder.join("scenarios");
    let scenarios_folder = if link.is_dir() { link } else { package_folder.join("../../scenarios") }.canonicalize()?;
    println!("cargo::rerun-if-changed={}", scenarios_folder.display());
    let mut files = Vec::new();
    collect_files(&scenarios_folder, &mut files)?;
    // As the command's binary search compares them: paths are sorted by their components instead.
    files.sort_by_key(|file| file.to_string_lossy().replace('\\', "/"));
    let entry = |file: &PathBuf| {
        let name = file.strip_prefix(&scenarios_folder).expect("the file is in the folder").to_str().expect("the name is UTF-8");
        format!("    ({:?}, include_bytes!({:?})),\n", name.replace('\\', "/"), file.display().to_string())
    };
    let code = format!("&[\n{}]\n", files.iter().map(entry).collect::<String>());
    fs::write(PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join("files.rs"), code)
}

/// Collects all files below a folder except the schemas, which the command generates itself.
fn collect_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            collect_files(&path, files)?;
        } else if !path.to_string_lossy().ends_with(".schema.json") {
            files.push(path);
        }
    }
    Ok(())
}
