//! `quorate new --protocol-in python` and `--exercise`: creates a folder with a class, its scenario and a test, copied from
//! `examples/python` or `examples/exercises`.

use super::new_crate::check_name;
use crate::built_in::starters::{EXERCISES, SCENARIO_FILE};
use crate::files::{create_folder, write_new_file};
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use std::fs;
use std::path::Path;

macro_rules! example {
    ($file:literal) => {
        include_str!(concat!(env!("QUORATE_PYTHON_EXAMPLES"), "/", $file))
    };
}

const TEST: &str = "\
\"\"\"Run this with pytest. It needs the package quorate; without it, use `quorate check scenario.toml --allow-programs`.\"\"\"

from pathlib import Path

import quorate


def test_the_scenario_holds() -> None:
    quorate.assert_holds(Path(__file__).with_name(\"scenario.toml\"), allow_programs=True)
";

/// The folder of an exercise's scenarios with points.
const LADDER: &str = "ladder";

pub(crate) fn new_python(name: &str) -> Result<(), CliError> {
    let scenario = example!("gossip.toml").replace("gossip.py", "protocol.py");
    write_folder(name, "gossip", &[("protocol.py", example!("gossip.py")), (SCENARIO_FILE, &scenario)])?;
    print_next_step(name, "run it with", &format!("run {SCENARIO_FILE}"));
    Ok(())
}

/// The scenario for the student's own experiments is a copy of the hardest one, without its points.
pub(crate) fn new_exercise(name: &str, exercise: &str) -> Result<(), CliError> {
    let (_, files) = EXERCISES.iter().find(|(known, _)| *known == exercise).expect("clap accepts only these");
    let (_, hardest) = files.iter().find(|(file, _)| file.ends_with("all-faults.toml")).expect("each exercise has a ladder");
    let is_copied = |line: &&str| !line.starts_with("folder = ") && !line.starts_with("points = ");
    let scenario: String = hardest.split_inclusive('\n').filter(is_copied).collect();
    let mut files: Vec<(&str, &str)> = files.to_vec();
    files.push((SCENARIO_FILE, &scenario));
    write_folder(name, exercise, &files)?;
    print_next_step(name, "complete protocol.py until this awards all points", &format!("check {LADDER}"));
    Ok(())
}

/// Adds a test to the files, and renames their protocol `my-EXAMPLE`.
fn write_folder(name: &str, example: &str, files: &[(&str, &str)]) -> Result<(), CliError> {
    check_name(name, "protocol")?;
    let folder = Path::new(name);
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    for (file, text) in files {
        let path = folder.join(file);
        create_folder(path.parent().unwrap_or(folder))?;
        write_new_file(&path, &text.replace(&format!("my-{example}"), name))?;
    }
    write_new_file(&folder.join(format!("test_{}.py", name.replace('-', "_"))), TEST)
}

fn print_next_step(name: &str, task: &str, arguments: &str) {
    let commands = command_sequence(&[&format!("cd {name}"), &format!("{} {arguments} --allow-programs", program())]);
    print_to_stderr(&format!("wrote {name}/; {task}:\n  {commands}\n"));
}
