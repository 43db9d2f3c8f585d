//! `quorate new --protocol-in python` and `--exercise`: creates a folder with a class, its scenario and a test, copied from
//! `examples/python`.

use super::new_crate::check_name;
use crate::files::write_new_file;
use crate::flags::Exercise;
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

pub(crate) fn new_python(name: &str, exercise: Option<Exercise>) -> Result<(), CliError> {
    check_name(name, "protocol")?;
    let (example, class, scenario) = match exercise {
        None => ("gossip", example!("gossip.py"), example!("gossip.toml")),
        Some(Exercise::Broadcast) => ("broadcast", example!("starters/broadcast.py"), example!("broadcast.toml")),
        Some(Exercise::Register) => ("register", example!("starters/register.py"), example!("register.toml")),
        Some(Exercise::Election) => ("election", example!("starters/election.py"), example!("election.toml")),
    };
    let rename =
        |scenario: &str| scenario.replace(&format!("my-{example}"), name).replace(&format!("{example}.py"), "protocol.py");
    let folder = Path::new(name);
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    let test = format!("test_{}.py", name.replace('-', "_"));
    for (file, text) in [("protocol.py", class), ("scenario.toml", &rename(scenario)), (&test, TEST)] {
        write_new_file(&folder.join(file), text)?;
    }
    if exercise == Some(Exercise::Register) {
        write_new_file(
            &folder.join("search.toml"),
            &rename(example!("register-search.toml")).replace("register-search", "search"),
        )?;
    }
    let (task, subcommand) =
        if exercise.is_some() { ("complete protocol.py until this passes", "check") } else { ("run it with", "run") };
    let commands =
        command_sequence(&[&format!("cd {name}"), &format!("{} {subcommand} scenario.toml --allow-programs", program())]);
    print_to_stderr(&format!("wrote {name}/; {task}:\n  {commands}\n"));
    Ok(())
}
