//! Spells paths alike on all systems.

use std::path::Path;

pub(crate) trait PathText {
    /// The path for messages, reports and stored files. Windows also accepts slashes, and unlike
    /// backslashes they need no escaping in shells or TOML, and stay valid on other systems.
    fn to_text(&self) -> String;
}

impl PathText for Path {
    fn to_text(&self) -> String {
        with_slashes(&self.to_string_lossy(), cfg!(windows))
    }
}

fn with_slashes(path: &str, is_windows: bool) -> String {
    // After this prefix, a slash is no separator.
    let is_verbatim = path.starts_with(r"\\?\");
    if is_windows && !is_verbatim { path.replace('\\', "/") } else { path.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_separators_become_slashes() {
        for (path, on_windows) in [
            (r"in\samples.txt", "in/samples.txt"),
            (r"C:\a/b\c", "C:/a/b/c"),
            (r"\\host\share\a", "//host/share/a"),
            (r"\\?\C:\a", r"\\?\C:\a"),
        ] {
            assert_eq!(with_slashes(path, true), on_windows);
            assert_eq!(with_slashes(path, false), path);
        }
    }
}
