//! The option `install`, which turns a missing program or library into an error with the scenario's advice. Without it, a client
//! that cannot import its library violates a check, and that looks like a finding.

use crate::options::{Options, invalid};
use crate::roles::Words;
use quorate_harness::options::OptionError;
use std::path::Path;

/// The option. A run's error concerns it only if something is missing.
pub const INSTALL: &str = "install";

/// What Python, Node.js, Java, the dynamic linker and bash print.
const SIGNS: [&str; 6] = [
    "MODULE_NOT_FOUND",
    "No module named ",
    "ImportError: ",
    "Could not find or load main class ",
    "error while loading shared libraries",
    ": command not found",
];

impl Options {
    /// The error for a program that cannot be located.
    pub(crate) fn locating_error(&self, program: &Words, reason: String) -> OptionError {
        let is_missing = !self.install.is_empty() && !Path::new(&self.folder).join(&program.words[0]).exists();
        if is_missing {
            self.advise(&format!("{} is not installed, or not on the PATH", program.words[0]))
        } else {
            invalid(program.option, reason)
        }
    }

    /// Fails if the last output of a program that has failed, which `failure` quotes, says that something is missing.
    pub(crate) fn refuse_missing(&self, failure: &str) -> Result<(), OptionError> {
        match failure.lines().find(|line| !self.install.is_empty() && says_missing(line)) {
            Some(line) => Err(self.advise(&format!("a program lacks something: {}", line.trim_start_matches([' ', '|'])))),
            None => Ok(()),
        }
    }

    fn advise(&self, problem: &str) -> OptionError {
        invalid(INSTALL, format!("{problem}\nThis scenario needs:\n  {}", self.install.join("\n  ")))
    }
}

fn says_missing(line: &str) -> bool {
    // dash prints "sh: 1: curl: not found".
    let has_line_number = line.split(": ").nth(1).is_some_and(|part| part.parse::<u32>().is_ok());
    SIGNS.iter().any(|sign| line.contains(sign)) || has_line_number && line.ends_with(": not found")
}
