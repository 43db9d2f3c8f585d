//! `quorate new --language`: creates a folder with a small node and a scenario that tests it.

use super::new_crate::check_name;
use crate::built_in::starters::PYTHON_NODE;
use crate::files::{create_folder, write_new_file};
use crate::flags::Language;
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use std::fs;
use std::path::Path;

const SCENARIO: &str = include_str!("../../../template/programs/scenario.toml.in");

pub(crate) fn new_program(name: &str, language: Language) -> Result<(), CliError> {
    check_name(name, "project")?;
    let file = |path: &'static str, text: &str| (path, text.to_string());
    let manifest = format!(
        "[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\nrust-version = \"1.100\"\n\n\
         [dependencies]\nserde_json = \"1\"\n\n[workspace]\n"
    );
    let (mut files, command, build) = match language {
        Language::Python => (vec![file("node.py", PYTHON_NODE)], r#""python3", "node.py""#.into(), ""),
        Language::Javascript => (
            vec![
                file("node.js", include_str!("../../../template/programs/node.js")),
                file("package.json", "{ \"private\": true, \"engines\": { \"node\": \">=26\" } }\n"),
            ],
            r#""node", "node.js""#.into(),
            "",
        ),
        Language::Go => (
            vec![
                file("node.go", include_str!("../../../template/programs/node.go")),
                file("go.mod", &format!("module {name}\n\ngo 1.22\n")),
            ],
            r#""./node""#.into(),
            if cfg!(windows) { "go build -o node.exe" } else { "go build -o node" },
        ),
        Language::Rust => (
            vec![file("src/main.rs", include_str!("../../../template/programs/node.rs")), file("Cargo.toml", &manifest)],
            format!("\"target/release/{name}\""),
            "cargo build --release",
        ),
    };
    files.push(file("scenario.toml", &SCENARIO.replace("%NAME%", name).replace("%COMMAND%", &command)));
    let folder = Path::new(name);
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    for (path, text) in files {
        let path = folder.join(path);
        create_folder(path.parent().unwrap_or(folder))?;
        write_new_file(&path, &text)?;
    }
    let commands =
        command_sequence(&[&format!("cd {name}"), build, &format!("{} run scenario.toml --allow-programs", program())]);
    print_to_stderr(&format!("wrote {name}/; test it with:\n  {commands}\n"));
    Ok(())
}
