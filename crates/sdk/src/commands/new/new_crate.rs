//! `quorate new --crate`: creates a Cargo package with an example protocol, copied from `examples/flooding`.

mod dependency;

use crate::built_in::starters::Files;
use crate::files::write_new_file;
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use dependency::{Dependency, Origin};
use quorate_harness::registry::Registry;
use std::fs;
use std::path::Path;

/// The files to copy, as (path in the new package, contents).
const FILES: [(&str, &str); 3] = [
    ("src/main.rs", include_str!(concat!(env!("QUORATE_EXAMPLE"), "/src/main.rs"))),
    ("src/protocol.rs", include_str!(concat!(env!("QUORATE_EXAMPLE"), "/src/protocol.rs"))),
    ("scenario.toml", include_str!(concat!(env!("QUORATE_EXAMPLE"), "/scenario.toml"))),
];

/// The name of the example protocol, which is replaced by the user's name in all files.
const EXAMPLE_NAME: &str = "flooding";

/// Creates the crate in a new folder called `name`.
pub(crate) fn new_crate(registry: &Registry, name: &str) -> Result<(), CliError> {
    check_name(name, "crate")?;
    if registry.find(name).is_some() {
        return Err(CliError::Input(format!("a protocol named {name} already exists; choose another name")));
    }
    let folder = Path::new(name);
    fs::create_dir(folder)
        .and_then(|()| fs::create_dir(folder.join("src")))
        .map_err(|error| CliError::io("create", folder, &error))?;
    let dependency = origin().dependency();
    write_new_file(&folder.join("Cargo.toml"), &cargo_manifest(name, &dependency))?;
    for (path, text) in FILES {
        write_new_file(&folder.join(path), &text.replace(EXAMPLE_NAME, name))?;
    }
    warn_of_dependency(name, &dependency);
    let commands = command_sequence(&[&format!("cd {name}"), "cargo test"]);
    print_to_stderr(&format!("wrote {name}/; test it with: {commands}\n"));
    Ok(())
}

/// Writes a starter that tests a library. A file whose name ends in `.in` has placeholders, and loses that ending.
pub(super) fn new_library_crate(name: &str, files: Files) -> Result<(), CliError> {
    check_name(name, "crate")?;
    let folder = Path::new(name);
    fs::create_dir(folder)
        .and_then(|()| fs::create_dir(folder.join("src")))
        .map_err(|error| CliError::io("create", folder, &error))?;
    let sdk = origin().dependency();
    let test_folder = origin().folder.map(|folder| Path::new(folder).with_file_name("test").to_string_lossy().into_owned());
    let test = Origin { folder: test_folder.as_deref(), ..origin() }.dependency();
    for (path, text) in files {
        let text = text.replace("%NAME%", name).replace("%SDK%", &sdk.source).replace("%TEST%", &test.source);
        write_new_file(&folder.join(path.trim_end_matches(".in")), &text)?;
    }
    let is_program = files.iter().all(|(_, text)| !text.contains("%TEST%"));
    let (enter, check) = (format!("cd {name}"), format!("{} check scenario.toml --allow-programs", program()));
    let commands =
        if is_program { command_sequence(&[&enter, "cargo build", &check]) } else { command_sequence(&[&enter, "cargo test"]) };
    if !is_program {
        warn_of_dependency(name, &sdk);
    }
    print_to_stderr(&format!("wrote {name}/; test the library with:\n  {commands}\n"));
    Ok(())
}

/// The keys of a dependency on exactly this version of the crate in `crates/FOLDER`.
pub(super) fn pinned_source(folder: &str) -> String {
    let folder = origin().folder.map(|sdk| Path::new(sdk).with_file_name(folder).to_string_lossy().into_owned());
    Origin { folder: folder.as_deref(), ..origin() }.pinned_source()
}

pub(super) fn warn_of_origin(name: &str) {
    warn_of_dependency(name, &origin().dependency());
}

fn warn_of_dependency(name: &str, dependency: &Dependency) {
    if !dependency.warning.is_empty() {
        print_to_stderr(&format!("warning: {name}/Cargo.toml: {}\n", dependency.warning.join("\n  ")));
    }
}

/// `noun` says what the name is for.
pub(crate) fn check_name(name: &str, noun: &str) -> Result<(), CliError> {
    if !name.chars().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-') {
        return Err(CliError::Input(format!("{name:?} is not a valid {noun} name; use a-z, 0-9 and -, such as my-protocol")));
    }
    if !name.starts_with(|first: char| first.is_ascii_lowercase()) {
        let example = format!("my-{}", name.trim_start_matches('-'));
        return Err(CliError::Input(format!(
            "{name:?} is not a valid {noun} name; it must begin with a letter, such as {example}"
        )));
    }
    Ok(())
}

/// The origin of this program's source, as the build scripts recorded it.
fn origin() -> Origin<'static> {
    let folder = env!("CARGO_MANIFEST_DIR");
    let is_cached = !env!("QUORATE_CACHE").is_empty();
    Origin {
        version: env!("CARGO_PKG_VERSION"),
        is_from_registry: matches!(env!("QUORATE_CACHE"), "registry"),
        commit: crate::built_in::version::commit(),
        repository: if is_cached { env!("QUORATE_REPOSITORY") } else { crate::built_in::bundle::get().repository },
        folder: Some(folder).filter(|folder| !is_cached && Path::new(folder).is_dir()),
    }
}

fn cargo_manifest(name: &str, Dependency { source, warning }: &Dependency) -> String {
    let comment: String = warning.iter().map(|line| format!("# {line}\n")).collect();
    format!(
        "\
[package]
name = \"{name}\"
version = \"0.1.0\"
edition = \"2024\"
rust-version = \"1.100\"

# Optional features, which compile slowly: add features = [\"parquet\"] for `sweep` and `merge`, or \"protocols\" for the
# built-in protocols, scenarios and tables.
[dependencies]
{comment}quorate = {{ package = \"quorate-sdk\", {source} }}

{PROFILE}"
    )
}

pub(super) const PROFILE: &str = "\
# Tests simulate hundreds of runs, so the simulator is optimised. Other dependencies are not, so that they compile faster.
[profile.dev]
opt-level = 1
debug = false
lto = \"off\"
package.\"*\".opt-level = 0
package.quorate-check.opt-level = 1
package.quorate-collections.opt-level = 1
package.quorate-engine.opt-level = 1
";
