//! Gives a file its name only when it is complete, and leaves nothing else behind if the process is interrupted.
//!
//! On Linux, a file has no name while it is written, so the kernel removes it with the process. A hidden name is needed for the
//! instant before a file replaces another, and throughout on other systems and on NFS. That name contains the host and the
//! process, so that the next command that writes to the folder can remove the files of dead processes.

use super::write::{Overwrite, copy_permissions};
use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tempfile::NamedTempFile;

/// A temporary name is `.quorate-HOST-PID-RANDOM.tmp`.
const PREFIX: &str = ".quorate-";
const SUFFIX: &str = ".tmp";
const RANDOM_LENGTH: usize = 6;
/// Temporary files of other hosts are removed if they have not been modified for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(3_600);

/// Writes a file so that `path` has either its earlier content or all of the new one.
pub(crate) fn write_atomically(path: &Path, content: &[u8], overwrite: Overwrite) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if is_first_visit(folder) {
        remove_leftovers(folder);
    }
    #[cfg(target_os = "linux")]
    if write_unnamed(folder, path, content, overwrite)? {
        return Ok(());
    }
    write_named(folder, path, content, overwrite)
}

/// Returns false if the file system has no files without names, or cannot link them.
#[cfg(target_os = "linux")]
fn write_unnamed(folder: &Path, path: &Path, content: &[u8], overwrite: Overwrite) -> io::Result<bool> {
    use rustix::fs::{AtFlags, CWD, Mode, OFlags, linkat, open};
    use std::os::fd::AsRawFd;
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    let Ok(file) = open(folder, flags, Mode::from_raw_mode(0o666)).map(File::from) else { return Ok(false) };
    let descriptor = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
    if !descriptor.exists() {
        return Ok(false);
    }
    copy_permissions(path, &descriptor)?;
    fill(&file, content)?;
    let link = |name: &Path| linkat(CWD, &descriptor, CWD, name, AtFlags::SYMLINK_FOLLOW).map_err(io::Error::from);
    match link(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => match overwrite {
            Overwrite::Always => with_temporary_name(folder, link)?.persist(path).map(|()| true).map_err(|error| error.error),
            Overwrite::Never => Err(error),
        },
        linked => Ok(linked.is_ok()),
    }
}

fn write_named(folder: &Path, path: &Path, content: &[u8], overwrite: Overwrite) -> io::Result<()> {
    let file = create_named(folder)?;
    copy_permissions(path, file.path())?;
    // Write through the inner `File`, so that error messages do not mention the temporary name.
    fill(file.as_file(), content)?;
    let renamed = match overwrite {
        Overwrite::Always => file.persist(path),
        Overwrite::Never => file.persist_noclobber(path),
    };
    renamed.map(drop).map_err(|error| error.error)
}

/// The lock lasts until the file is closed. It protects the file from a command that cannot see this process, such as one in
/// another container.
fn fill(mut file: &File, content: &[u8]) -> io::Result<()> {
    drop(file.try_lock());
    file.write_all(content)?;
    file.sync_all()
}

/// Fails unless a file can be created in the folder.
pub(crate) fn probe_folder(folder: &Path) -> io::Result<()> {
    // A kill cannot leave a file without a name behind. The second attempt words the error.
    tempfile::tempfile_in(folder).map(drop).or_else(|_| create_named(folder).map(drop))
}

/// Creates a temporary file with the permissions of the user's umask. An error does not mention the temporary name.
fn create_named(folder: &Path) -> io::Result<NamedTempFile> {
    with_temporary_name(folder, |path| File::create_new(path))
}

fn with_temporary_name<F>(folder: &Path, create: impl FnMut(&Path) -> io::Result<F>) -> io::Result<NamedTempFile<F>> {
    let prefix = format!("{PREFIX}{}-{}-", host(), std::process::id());
    tempfile::Builder::new().prefix(&prefix).rand_bytes(RANDOM_LENGTH).suffix(SUFFIX).make_in(folder, create)
}

/// A sweep writes thousands of files to one folder, and must not list it for each.
fn is_first_visit(folder: &Path) -> bool {
    static VISITED: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());
    let mut visited = VISITED.lock().unwrap_or_else(PoisonError::into_inner);
    let is_first = visited.iter().all(|earlier| earlier != folder);
    visited.extend(is_first.then(|| folder.to_path_buf()));
    is_first
}

/// Removes the temporary files of dead processes, as far as the user may.
pub(crate) fn remove_leftovers(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if is_left_over(&entry) == Some(true) {
            drop(fs::remove_file(entry.path()));
        }
    }
}

fn is_left_over(entry: &fs::DirEntry) -> Option<bool> {
    let name = entry.file_name();
    let (writer_host, pid) = writer_of(name.to_str()?)?;
    let metadata = entry.metadata().ok().filter(fs::Metadata::is_file)?;
    let has_ended = match writer_host == host() {
        true => !is_alive(pid),
        false => metadata.modified().ok()?.elapsed().ok()? > ABANDONED_AFTER,
    };
    // Other errors come from file systems without locks.
    Some(has_ended && !matches!(File::open(entry.path()).ok()?.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// The host and the process that a temporary name contains. Returns `None` for any other name.
fn writer_of(name: &str) -> Option<(&str, i32)> {
    let words: Vec<&str> = name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.split('-').collect();
    let [host, pid, random] = words[..] else { return None };
    let is_plain = words.iter().all(|word| word.bytes().all(|byte| byte.is_ascii_alphanumeric()));
    (is_plain && random.len() == RANDOM_LENGTH).then_some((host, pid.parse().ok()?))
}

/// The host name, reduced to characters that are safe in file names.
fn host() -> String {
    #[cfg(unix)]
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    #[cfg(not(unix))]
    let name = std::env::var("COMPUTERNAME").unwrap_or_default();
    name.chars().filter(char::is_ascii_alphanumeric).take(40).collect()
}

/// Whether a process on this host is alive. Assumes that it is if the system does not say.
#[cfg(unix)]
fn is_alive(pid: i32) -> bool {
    let pid = rustix::process::Pid::from_raw(pid);
    pid.is_some_and(|pid| rustix::process::test_kill_process(pid) != Err(rustix::io::Errno::SRCH))
}

#[cfg(not(unix))]
fn is_alive(pid: i32) -> bool {
    pid == std::process::id() as i32
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::SystemTime;

    /// No system has so many processes.
    const DEAD_PID: i32 = i32::MAX;

    #[test]
    fn a_write_removes_only_the_temporary_files_of_dead_processes() {
        let folder = tempfile::tempdir().unwrap();
        let (host, own_pid) = (host(), std::process::id());
        // Each file has its name, its age in hours, whether it is locked, and whether it must stay.
        let files = [
            (format!(".quorate-{host}-{DEAD_PID}-aB3dE6.tmp"), 0, false, false),
            (format!(".quorate-{host}-{DEAD_PID}-locked.tmp"), 2, true, true),
            (format!(".quorate-{host}-{own_pid}-aB3dE6.tmp"), 2, false, true),
            (format!(".quorate-other{host}-7-aB3dE6.tmp"), 2, false, false),
            (format!(".quorate-other{host}-8-aB3dE6.tmp"), 0, false, true),
            (format!(".quorate-{host}-{DEAD_PID}-my-notes.tmp"), 2, false, true),
            (".quorate-backup.tmp".to_string(), 2, false, true),
            (".quorate-run-2-notes.tmp".to_string(), 2, false, true),
        ];
        let mut open_files = Vec::new();
        for (name, hours, is_locked, _) in &files {
            let file = File::create(folder.path().join(name)).unwrap();
            let created: SystemTime = file.metadata().unwrap().modified().unwrap();
            file.set_modified(created - ABANDONED_AFTER * *hours).unwrap();
            if *is_locked {
                file.lock().unwrap();
            }
            open_files.push(file);
        }
        write_atomically(&folder.path().join("out"), b"new", Overwrite::Always).unwrap();
        for (name, .., stays) in &files {
            assert_eq!(folder.path().join(name).exists(), *stays, "{name}");
        }
    }

    #[test]
    fn both_ways_of_writing_leave_only_the_file() {
        type Writer = fn(&Path, &[u8], Overwrite) -> io::Result<()>;
        let named: Writer = |path, content, overwrite| write_named(path.parent().unwrap(), path, content, overwrite);
        for write in [write_atomically, named] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("out");
            write(&path, b"first", Overwrite::Never).unwrap();
            assert_eq!(write(&path, b"second", Overwrite::Never).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
            assert_eq!(fs::read(&path).unwrap(), b"first");
            write(&path, b"third", Overwrite::Always).unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"third");
            assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        }
    }

    #[test]
    fn a_temporary_name_names_its_writer() {
        let folder = tempfile::tempdir().unwrap();
        let file = create_named(folder.path()).unwrap();
        let name = file.path().file_name().unwrap().to_str().unwrap();
        assert_eq!(writer_of(name), Some((&*host(), std::process::id() as i32)));
    }
}
