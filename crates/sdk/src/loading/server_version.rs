//! Compares the installed server with the one that an entry of the museum needs.

use crate::built_in::museum::Entry;
use crate::terminal::{append_wrapped, print_to_stderr};
use quorate_engine::collections::ChunkSet;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// Warns once for each entry. It does not refuse, because a control may be another version. The run reports a missing server.
pub(super) fn warn_of_other_version(name: &str) {
    static COMPARED: Mutex<ChunkSet<String>> = Mutex::new(ChunkSet::new());
    if !COMPARED.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_string()) {
        return;
    }
    let entry = Entry::named(name);
    let Some(installed) = installed_version(&entry.server.command).filter(|version| *version != entry.server.version) else {
        return;
    };
    let (server, needed) = (&entry.server.name, &entry.server.version);
    let problem = format!("{server} {installed} is installed, but {} was recorded with {needed}", entry.argument());
    let mut text = String::new();
    append_wrapped(&mut text, "warning: ", &format!("{problem}, so it may hold, or fail for another reason. It needs:"));
    print_to_stderr(&(text + &entry.install_lines()));
}

fn installed_version(command: &[String]) -> Option<String> {
    let (program, arguments) = command.split_first()?;
    let output =
        Command::new(program).args(arguments).stdin(Stdio::null()).output().ok().filter(|output| output.status.success())?;
    first_version(&String::from_utf8_lossy(&output.stdout)).map(String::from)
}

fn first_version(text: &str) -> Option<&str> {
    let numbers = text.split(|c: char| !c.is_ascii_digit() && c != '.');
    numbers.map(|number| number.trim_matches('.')).find(|number| number.contains('.'))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_the_first_number_with_a_point() {
        for (text, version) in [
            ("etcd Version: 3.4.23\nGo Version: go1.19.8", Some("3.4.23")),
            ("nats-server: v2.9.10", Some("2.9.10")),
            ("mariadbd  Ver 10.11.19-MariaDB-0+deb12u1", Some("10.11.19")),
            ("postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)", Some("15.18")),
            ("no such flag in version 2.", None),
        ] {
            assert_eq!(super::first_version(text), version);
        }
    }
}
