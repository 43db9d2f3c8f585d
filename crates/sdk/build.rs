//! Finds the template of `quorate new --crate`, and records the commit of a source that cannot change. The commit of a working tree
//! comes from `quorate-builtin`, so that this crate is not built again after every edit.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// Sets the variables `QUORATE_EXAMPLE` and `QUORATE_COMMIT`.
fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let package_folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    // On some systems, git checks the symbolic links in `template` out as plain files.
    let example = if package_folder.join("template/src").is_dir() { "template" } else { "../../examples/flooding" };
    println!("cargo::rustc-env=QUORATE_EXAMPLE={}", package_folder.join(example).display());
    let commit = packaged_commit(&package_folder).or_else(|| checked_out_commit(&package_folder));
    println!("cargo::rustc-env=QUORATE_COMMIT={}", commit.unwrap_or_default());
}

/// The commit that `cargo package` recorded. It ends in `-modified` if files differed from the commit.
fn packaged_commit(package_folder: &Path) -> Option<String> {
    let recorded = fs::read_to_string(package_folder.join(".cargo_vcs_info.json")).ok()?;
    let hash = recorded.split("\"sha1\"").nth(1)?.split('"').nth(1)?;
    Some(format!("{hash}{}", if recorded.contains("\"dirty\": true") { "-modified" } else { "" }))
}

/// The commit of a git dependency. Cargo marks its own checkouts with the file `.cargo-ok`.
fn checked_out_commit(package_folder: &Path) -> Option<String> {
    let repository = Some(package_folder.join("../..")).filter(|folder| folder.join(".cargo-ok").exists())?;
    let output = Command::new("git").current_dir(repository).args(["rev-parse", "HEAD"]).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
}
