//! Detects symbolic links that git has checked out as plain files, as it does on Windows. Such a
//! file holds the path of its target, which a program would take for code or configuration.

use std::fs;
use std::path::{Path, PathBuf};

const TARGET_BYTES_MAX: u64 = 256;

/// The first such file in `folder`, by name.
pub(super) fn first_plain_link(folder: &Path) -> Option<PathBuf> {
    // The path of the working directory may be empty.
    let entries = fs::read_dir(folder.join(".")).ok()?.flatten();
    entries.map(|entry| folder.join(entry.file_name())).filter(|path| is_plain_link(path)).min()
}

/// To avoid false alarms, the target must be an existing file of the same name.
fn is_plain_link(path: &Path) -> bool {
    let is_short = path.metadata().is_ok_and(|file| file.is_file() && file.len() <= TARGET_BYTES_MAX);
    let is_target = |text: String| {
        let target = path.with_file_name(&text);
        text.starts_with("../") && target.file_name() == path.file_name() && target.is_file()
    };
    is_short && fs::read_to_string(path).is_ok_and(is_target)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_link_holds_only_the_path_of_its_target() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("etcd");
        fs::create_dir(&folder).unwrap();
        for name in ["loop.py", "other.py"] {
            fs::write(root.path().join(name), "pass").unwrap();
        }
        for (text, is_link) in [
            ("../loop.py", true),
            ("../loop.py\n", false),
            ("../other.py", false),
            ("../missing/loop.py", false),
            ("loop.py", false),
            ("", false),
        ] {
            let file = folder.join("loop.py");
            fs::write(&file, text).unwrap();
            assert_eq!(first_plain_link(&folder), is_link.then_some(file), "{text:?}");
        }
    }
}
