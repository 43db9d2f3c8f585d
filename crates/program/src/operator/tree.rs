//! Reads and copies a folder with all that it holds. Sockets and named pipes are left out.

use memchr::memmem;
use sha2::{Digest, Sha256};
use std::fs::{self, Metadata};
use std::io;
use std::path::{Path, PathBuf};
use walkdir::WalkDir;

/// The entries of a folder, with relative paths. A folder precedes its content, and the root is the first.
pub(super) struct Tree {
    root: PathBuf,
    entries: Vec<(PathBuf, Metadata)>,
}

impl Tree {
    pub(super) fn of(root: &Path) -> io::Result<Tree> {
        let mut entries = Vec::new();
        // The digests depend on this order.
        for entry in WalkDir::new(root).sort_by(|one, other| other.file_name().cmp(one.file_name())) {
            let path = entry?.relative_path().to_path_buf();
            let metadata = root.join(&path).symlink_metadata()?;
            if metadata.is_dir() || metadata.is_file() || metadata.is_symlink() {
                entries.push((path, metadata));
            }
        }
        Ok(Tree { root: root.to_path_buf(), entries })
    }

    /// The bytes of a file, or the target of a link.
    fn content(&self, (path, metadata): &(PathBuf, Metadata)) -> io::Result<Vec<u8>> {
        match metadata.file_type() {
            kind if kind.is_file() => fs::read(self.root.join(path)),
            kind if kind.is_symlink() => Ok(fs::read_link(self.root.join(path))?.into_os_string().into_encoded_bytes()),
            _ => Ok(Vec::new()),
        }
    }

    /// A digest of the names, permissions and sizes.
    pub(super) fn outline(&self) -> String {
        let describe = |(path, metadata): &(PathBuf, Metadata)| {
            format!("{path:?} {:?} {:?}", metadata.permissions(), metadata.is_file().then_some(metadata.len()))
        };
        digest(self.entries.iter().map(describe).collect::<String>().as_bytes())
    }

    /// A digest of everything.
    pub(super) fn digest(&self) -> io::Result<String> {
        let contents = self.entries.iter().map(|entry| Ok(digest(&self.content(entry)?))).collect::<io::Result<String>>()?;
        Ok(digest((self.outline() + &contents).as_bytes()))
    }

    /// The first entry whose content has the text.
    pub(super) fn find(&self, text: &str) -> io::Result<Option<&Path>> {
        for entry in &self.entries {
            if memmem::find(&self.content(entry)?, text.as_bytes()).is_some() {
                return Ok(Some(&entry.0));
            }
        }
        Ok(None)
    }

    /// Replaces `target`, if it exists, by a copy.
    pub(super) fn copy_to(&self, target: &Path) -> io::Result<()> {
        remove(target)?;
        for (path, metadata) in &self.entries {
            let (original, copy) = (self.root.join(path), target.join(path));
            match metadata.file_type() {
                kind if kind.is_dir() => fs::create_dir(&copy)?,
                #[cfg(unix)]
                kind if kind.is_symlink() => std::os::unix::fs::symlink(fs::read_link(original)?, &copy)?,
                _ => drop(fs::copy(original, &copy)?),
            }
            #[cfg(unix)]
            keep_owner(metadata, &copy)?;
        }
        // A folder may forbid writing, so it gets its permissions last.
        let mut folders = self.entries.iter().rev().filter(|(_, metadata)| metadata.is_dir());
        folders.try_for_each(|(path, metadata)| fs::set_permissions(target.join(path), metadata.permissions()))
    }
}

/// A setup that runs as root may give its files to the user that the server becomes.
#[cfg(unix)]
fn keep_owner(original: &Metadata, copy: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, lchown};
    let is_same = copy.symlink_metadata()?.uid() == original.uid();
    if is_same { Ok(()) } else { lchown(copy, Some(original.uid()), Some(original.gid())) }
}

/// Removes a folder if it exists.
pub(super) fn remove(folder: &Path) -> io::Result<()> {
    let Ok(tree) = Tree::of(folder) else { return Ok(()) };
    for (path, _) in tree.entries.iter().filter(|(_, metadata)| metadata.is_dir() && metadata.permissions().readonly()) {
        make_private(&folder.join(path))?;
    }
    fs::remove_dir_all(folder)
}

/// Gives the owner of a folder all permissions, and others none.
#[cfg_attr(not(unix), expect(unused_variables, reason = "only Unix has modes"))]
pub(super) fn make_private(folder: &Path) -> io::Result<()> {
    #[cfg(unix)]
    fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    Ok(())
}

pub(super) fn digest(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().take(16).map(|byte| format!("{byte:02x}")).collect()
}
