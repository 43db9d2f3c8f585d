//! Embeds the repository's scenarios and tables in the binary, so that they are available after installation. Also records the
//! source commit, so that every result can name it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// Writes `library.rs`, a list of (name, contents), and sets the variables `QUORATE_{EXAMPLE,COMMIT,VERSION}`.
fn main() -> io::Result<()> {
    let package_folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let scenarios_folder = linked_folder(&package_folder, "scenarios", "../../scenarios")?;
    let example_folder = linked_folder(&package_folder, "flooding", "../../examples/flooding")?;
    println!("cargo::rustc-env=QUORATE_EXAMPLE={}", example_folder.display());
    let commit = source_commit(&package_folder).unwrap_or_default();
    let version = env::var("CARGO_PKG_VERSION").expect("cargo sets CARGO_PKG_VERSION");
    let version_text = if commit.is_empty() { version } else { format!("{version} (commit {commit})") };
    println!("cargo::rustc-env=QUORATE_COMMIT={commit}");
    println!("cargo::rustc-env=QUORATE_VERSION={version_text}");
    let mut files = Vec::new();
    if env::var_os("CARGO_FEATURE_PROTOCOLS").is_some() {
        collect_files(&scenarios_folder, &mut files)?;
        files.sort();
    }
    let entry = |file: &PathBuf| {
        let name = file.strip_prefix(&scenarios_folder).expect("the file is in the folder").to_str().expect("the name is UTF-8");
        format!("    ({:?}, include_bytes!({:?})),\n", name.replace('\\', "/"), file.display().to_string())
    };
    let code = format!("&[\n{}]\n", files.iter().map(entry).collect::<String>());
    fs::write(PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join("library.rs"), code)
}

/// Resolves a symbolic link to a folder. Falls back to `target`, because git checks a link out as a plain file on some systems.
fn linked_folder(package_folder: &Path, link: &str, target: &str) -> io::Result<PathBuf> {
    let candidates = [package_folder.join(link), package_folder.join(target)];
    let folder = candidates.iter().find(|folder| folder.is_dir()).expect("the link or its target exists").canonicalize()?;
    println!("cargo::rerun-if-changed={}", folder.display());
    Ok(folder)
}

/// The commit that this package is built from: as recorded by cargo in a published package, or else from git. It ends in
/// `-modified` if files differ from the commit.
fn source_commit(package_folder: &Path) -> Option<String> {
    if let Ok(published) = fs::read_to_string(package_folder.join(".cargo_vcs_info.json")) {
        let hash = published.split("\"sha1\"").nth(1)?.split('"').nth(1)?;
        return Some(hash.to_string());
    }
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
