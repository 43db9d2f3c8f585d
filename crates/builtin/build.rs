//! Embeds the repository's scenarios and tables in the binary, so that they are available after installation. Also records the
//! source commit, so that every result can name it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// Writes `files.rs`, a list of (name, contents), and sets the variable `QUORATE_COMMIT`.
fn main() -> io::Result<()> {
    let package_folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    println!("cargo::rustc-env=QUORATE_COMMIT={}", working_tree_commit(&package_folder).unwrap_or_default());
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

/// The commit of the repository that contains this package. It ends in `-modified` if files differ from the commit.
fn working_tree_commit(package_folder: &Path) -> Option<String> {
    let git = |arguments: &[&str]| {
        let output = Command::new("git")
            .arg("-C")
            .arg(package_folder)
            .args(arguments)
            .output()
            .ok()
            .filter(|output| output.status.success())?;
        String::from_utf8(output.stdout).ok().map(|text| text.trim().to_string())
    };
    // If this package was copied into another repository, the commit of that repository says nothing about it.
    let repository = package_folder.join("../..").canonicalize().ok()?;
    if Path::new(&git(&["rev-parse", "--show-toplevel"])?).canonicalize().ok()? != repository {
        return None;
    }
    let head_log = package_folder.join(git(&["rev-parse", "--git-path", "logs/HEAD"])?);
    // Cargo runs the script at every build if one of these files does not exist.
    for path in [head_log, repository.join("crates"), repository.join("Cargo.lock")].iter().filter(|path| path.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    let suffix = if git(&["status", "--porcelain", "--untracked-files=no"])?.is_empty() { "" } else { "-modified" };
    Some(git(&["rev-parse", "HEAD"])? + suffix)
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
