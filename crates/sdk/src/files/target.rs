//! Finds out what a path refers to, whatever its spelling.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

/// Linux follows this many symbolic links in a path.
const LINKS_MAX: usize = 40;

pub(crate) enum Target {
    /// A regular file or a folder, which need not exist. The path is absolute and has no symbolic links.
    Stored(PathBuf),
    /// A pipe, a device, or an open descriptor such as `/dev/fd/3`.
    Stream,
    StandardOutput,
    StandardError,
}

impl Target {
    /// Follows symbolic links, including a last one whose file does not exist yet.
    pub(crate) fn of(path: &Path) -> io::Result<Target> {
        let mut path = std::path::absolute(path)?;
        for _ in 0..LINKS_MAX {
            let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else {
                return Ok(Target::Stored(canonical(&path)));
            };
            let folder = canonical(folder);
            // A descriptor may lead to a regular file, but the shell opened that file, perhaps to append to it.
            if folder == Path::new("/dev/fd") || folder.starts_with("/proc") && folder.ends_with("fd") {
                return Ok(match name.to_str() {
                    Some("1") => Target::StandardOutput,
                    Some("2") => Target::StandardError,
                    _ => Target::Stream,
                });
            }
            path = folder.join(name);
            match fs::symlink_metadata(&path) {
                Ok(metadata) if metadata.is_symlink() => path = folder.join(fs::read_link(&path)?),
                Ok(metadata) if !metadata.is_file() && !metadata.is_dir() => return Ok(Target::Stream),
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => return Ok(Target::Stored(path)),
            }
        }
        Err(io::Error::other("too many levels of symbolic links"))
    }
}

/// Like [`fs::canonicalize`] for an absolute path, of which only the beginning needs to exist.
fn canonical(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| {
        let Some(folder) = path.parent() else { return path.to_path_buf() };
        let mut path_so_far = canonical(folder);
        match path.components().next_back() {
            Some(Component::ParentDir) => drop(path_so_far.pop()),
            last => path_so_far.extend(last),
        }
        path_so_far
    })
}

/// Two paths have the same identity if they name the same file or folder.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Identity {
    #[cfg(unix)]
    Inode { device: u64, number: u64 },
    /// The canonical path of a file that does not exist yet, or of any file on systems without inodes.
    Path(PathBuf),
}

impl Identity {
    /// Returns `None` for pipes and devices: writing to them destroys nothing.
    pub(super) fn of(path: &Path) -> Option<Identity> {
        let inode = fs::metadata(path).ok().and_then(|metadata| Identity::of_inode(&metadata));
        inode.or_else(|| match Target::of(path) {
            Ok(Target::Stored(path)) => Some(Identity::Path(path)),
            _ => None,
        })
    }

    #[cfg(unix)]
    fn of_inode(metadata: &Metadata) -> Option<Identity> {
        use std::os::unix::fs::MetadataExt;
        (metadata.is_file() || metadata.is_dir()).then(|| Identity::Inode { device: metadata.dev(), number: metadata.ino() })
    }

    #[cfg(not(unix))]
    fn of_inode(_: &Metadata) -> Option<Identity> {
        None
    }
}
