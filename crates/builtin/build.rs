//! Embeds the repository's scenarios, tables and lessons, and the families that `new --from` copies. Also records the
//! source commit and its repository, so that results and generated crates can name them.

mod working_tree;

use std::path::{Path, PathBuf};
use std::{env, fs, io};
use walkdir::{DirEntry, WalkDir};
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
    let mut files = Vec::new();
    for (link, target, prefix) in [("scenarios", "../../scenarios", ""), ("lessons", "../../docs/course", "lessons/")] {
        // On some systems, git checks the symbolic link out as a plain file.
        let folder = package_folder.join(if package_folder.join(link).is_dir() { link } else { target }).canonicalize()?;
        println!("cargo::rerun-if-changed={}", folder.display());
        for path in files_below(&folder)? {
            let name = path.strip_prefix(&folder).expect("the file is in the folder").to_str().expect("the name is UTF-8");
            // The lessons are the numbered pages of the course.
            if prefix.is_empty() || name.starts_with(|letter: char| letter.is_ascii_digit()) {
                files.push((format!("{prefix}{}", name.replace('\\', "/")), path.display().to_string()));
            }
        }
    }
    for link in fs::read_dir(package_folder.join("sources"))? {
        files.extend(family_files(&link?.path())?);
    }
    // The command finds a file by binary search.
    files.sort();
    let entry = |(name, path): &(String, String)| format!("    ({name:?}, include_bytes!({path:?})),\n");
    let code = format!("&[\n{}]\n", files.iter().map(entry).collect::<String>());
    fs::write(PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join("files.rs"), code)
}

/// The names end in `.in`, so that none is taken for a scenario.
fn family_files(link: &Path) -> io::Result<Vec<(String, String)>> {
    let family = link.file_name().expect("the link is in a folder").to_string_lossy();
    // A link that git has checked out as a plain file contains the path of its target.
    let folder = if link.is_dir() { link.to_path_buf() } else { link.with_file_name(fs::read_to_string(link)?) };
    let folder = folder.canonicalize()?;
    println!("cargo::rerun-if-changed={}", folder.display());
    let entry = |path: &PathBuf| {
        let name = path.strip_prefix(&folder).expect("the file is in the folder").to_string_lossy().replace('\\', "/");
        (format!("sources/{family}/{name}.in"), path.display().to_string())
    };
    Ok(files_below(&folder)?.iter().map(entry).collect())
}

/// All files below a folder except the schemas, which the command generates itself.
fn files_below(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = WalkDir::new(folder).follow_links(true).into_iter().collect::<Result<Vec<_>, _>>()?;
    let files = entries.into_iter().filter(|entry| entry.file_type().is_file()).map(DirEntry::into_path);
    Ok(files.filter(|path| !path.to_string_lossy().ends_with(".schema.json")).collect())
}
