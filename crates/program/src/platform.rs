//! How systems differ in naming programs and environment variables.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Platform {
    Unix,
    Windows,
}

pub(crate) const PLATFORM: Platform = if cfg!(windows) { Platform::Windows } else { Platform::Unix };

/// `PATHEXT` also lists `.js`, with which the command `node node.js` would find its own script.
/// The bare name is last, because tools such as npm install a shell script under it.
const WINDOWS_SUFFIXES: [&str; 5] = [".exe", ".com", ".bat", ".cmd", ""];

/// The installer from python.org has no `python3`, and by default puts only `py` on the `PATH`.
const WINDOWS_PYTHONS: [&str; 3] = ["python3", "python", "py"];

impl Platform {
    pub(crate) fn has_separator(self, word: &str) -> bool {
        word.contains('/') || self == Platform::Windows && word.contains('\\')
    }

    /// The files in `folders` that the program `name` may mean, in order of preference.
    pub(crate) fn program_files(self, name: &str, folders: &[PathBuf]) -> Vec<PathBuf> {
        if self == Platform::Unix {
            return folders.iter().map(|folder| folder.join(name)).collect();
        }
        let names: &[&str] = if name == "python3" { &WINDOWS_PYTHONS } else { &[name] };
        let mut files = Vec::new();
        for folder in folders {
            for name in names {
                files.extend(WINDOWS_SUFFIXES.map(|suffix| folder.join(format!("{name}{suffix}"))));
            }
        }
        // This folder has placeholders that only advertise the Microsoft Store.
        let is_alias = |folder: &Path| folder.ends_with("WindowsApps");
        let (aliases, others): (Vec<_>, Vec<_>) = files.into_iter().partition(|file| file.parent().is_some_and(is_alias));
        [others, aliases].concat()
    }

    /// One spelling for all names of the same variable. Windows ignores their case.
    pub(crate) fn variable_key(self, name: impl Into<OsString>) -> OsString {
        match self {
            Platform::Unix => name.into(),
            Platform::Windows => name.into().to_ascii_uppercase(),
        }
    }

    /// `names` are in upper case. One that ends in `_` is a prefix.
    pub(crate) fn is_among(self, name: &str, names: &[&str]) -> bool {
        let key = self.variable_key(name);
        let key = key.to_string_lossy();
        names.iter().any(|other| key == *other || other.ends_with('_') && key.starts_with(other))
    }
}

#[cfg(test)]
mod tests {
    use super::Platform::{Unix, Windows};
    use super::*;

    #[test]
    fn programs_are_found_under_the_names_of_the_platform() {
        let folders = ["here", "WindowsApps", "bin"].map(PathBuf::from);
        for (platform, name, existing, expected) in [
            (Unix, "node", "here/node.exe bin/node", Some("bin/node")),
            (Unix, "python3", "bin/python", None),
            (Windows, "node", "here/node.js bin/node.exe", Some("bin/node.exe")),
            (Windows, "node.exe", "here/node.exe bin/node.exe", Some("here/node.exe")),
            (Windows, "target/a.b", "here/target/a.b.exe", Some("here/target/a.b.exe")),
            (Windows, "npx", "bin/npx bin/npx.cmd", Some("bin/npx.cmd")),
            (Windows, "python3", "WindowsApps/python3.exe bin/py.exe", Some("bin/py.exe")),
            (Windows, "python3", "WindowsApps/python3.exe", Some("WindowsApps/python3.exe")),
        ] {
            let exists = |file: &PathBuf| existing.split(' ').any(|other| file == Path::new(other));
            let found = platform.program_files(name, &folders).into_iter().find(exists);
            assert_eq!(found, expected.map(PathBuf::from), "{name} among {existing}");
        }
    }

    #[test]
    fn only_windows_separates_with_a_backslash() {
        for (word, expected) in [("a", [false, false]), ("a/b", [true, true]), (r"a\b", [false, true])] {
            assert_eq!([Unix, Windows].map(|platform| platform.has_separator(word)), expected, "{word}");
        }
    }

    #[test]
    fn only_windows_ignores_the_case_of_variables() {
        for (name, expected) in
            [("PATH", [true, true]), ("Path", [false, true]), ("Pyenv_Root", [false, true]), ("PATHS", [false, false])]
        {
            let is_passed = |platform: Platform| platform.is_among(name, &["PATH", "PYENV_"]);
            assert_eq!([Unix, Windows].map(is_passed), expected, "{name}");
        }
    }
}
