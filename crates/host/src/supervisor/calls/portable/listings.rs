//! Lists folders in the order of their names, with virtual inodes. The real position of a descriptor counts the entries that it has
//! passed, so that `rewinddir` and `seekdir` need no stop.

use std::ffi::OsString;
use std::fs::{self, FileType};
use std::mem::offset_of;
use std::os::unix::fs::{DirEntryExt, FileTypeExt};
use std::path::Path;

use libc::*;
use quorate_collections::CompactSort;

use crate::hosting::BYTECODE_FOLDER;
use crate::supervisor::Errno;
use crate::supervisor::aliases::Area;
use crate::supervisor::calls::Answer;
use crate::supervisor::calls::metadata::link;
use crate::supervisor::descriptors::Kind;
use crate::supervisor::files::{FileId, Files};
use crate::supervisor::machine::disk::file_id;
use crate::supervisor::node::Node;
use crate::supervisor::task::Outcome;
use crate::supervisor::tracee::numbers;

/// A folder as it was at the first call. A program that removes entries while it reads must not miss others.
pub(in crate::supervisor) struct Listing {
    folder: FileId,
    /// Each is a `struct linux_dirent64` of getdents(2).
    records: Vec<Vec<u8>>,
}

impl Listing {
    fn of(path: &Path, folder: FileId, files: &mut Files, has_fixed_paths: bool) -> Result<Listing, Errno> {
        let mut entries: Vec<(OsString, FileId, u8)> = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            // On an overlay file system, only `stat` has the inode by which the supervisor knows a file.
            let file = if files.area == Area::Node { file_id(&entry.metadata()?) } else { (folder.0, entry.ino()) };
            entries.push((entry.file_name(), file, entry.file_type().map_or(DT_UNKNOWN, type_number)));
        }
        entries.retain(|(name, ..)| files.area != Area::Scenario || name != BYTECODE_FOLDER);
        if has_fixed_paths && files.area == Area::Scenario {
            entries.retain(|(name, ..)| !is_left_over(&path.join(name)));
        }
        entries.compact_sort();
        let parent = path.join("..").metadata().map_or(folder, |parent| file_id(&parent));
        let dots = [(".".into(), folder, DT_DIR), ("..".into(), parent, DT_DIR)];
        let record = |(next, (name, file, kind)): (u64, (OsString, FileId, u8))| {
            let size = (offset_of!(dirent64, d_name) + name.len() + 1).next_multiple_of(8);
            let numbers = [files.virtual_inode(file), next].map(u64::to_ne_bytes);
            let mut record = [numbers.as_flattened(), &(size as u16).to_ne_bytes(), &[kind], name.as_encoded_bytes()].concat();
            record.resize(size, 0);
            record
        };
        Ok(Listing { folder, records: (1..).zip(dots.into_iter().chain(entries)).map(record).collect() })
    }
}

/// Whether this is an empty folder, a stored run or its diagram. Python lists the folder of its script, and a further name there
/// would move its objects in memory. So a recording beside the scenario would change the run that it records.
fn is_left_over(path: &Path) -> bool {
    let lists_inputs = |text: String| text.lines().any(|line| line == "[inputs]") && text.contains("\n\"quorate\" = ");
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("toml" | "svg") => fs::read_to_string(path.with_extension("toml")).is_ok_and(lists_inputs),
        _ => path.read_dir().is_ok_and(|mut entries| entries.next().is_none()),
    }
}

fn type_number(kind: FileType) -> u8 {
    match () {
        () if kind.is_file() => DT_REG,
        () if kind.is_dir() => DT_DIR,
        () if kind.is_symlink() => DT_LNK,
        () if kind.is_socket() => DT_SOCK,
        () if kind.is_fifo() => DT_FIFO,
        () if kind.is_char_device() => DT_CHR,
        () => DT_BLK,
    }
}

pub(super) fn read(node: &mut Node, thread: usize) -> Answer {
    let (tracee, [descriptor, address, room, ..]) = node.call(thread);
    let Kind::File(folder) = node.descriptor(thread, descriptor)?.kind else { return Err(Errno(ENOTDIR)) };
    let number = descriptor as c_int;
    let start = numbers(&tracee.describe(&format!("fdinfo/{number}")), "pos:", 10).next().unwrap_or(0) as usize;
    if start == 0 || node.task(thread).listings.get(&number).is_none_or(|listing| listing.folder != folder) {
        let has_fixed_paths = node.aliases.as_ref().is_some_and(|aliases| aliases.installations.is_some());
        let listing = Listing::of(&link(tracee, descriptor), folder, &mut node.files, has_fixed_paths)?;
        node.task(thread).listings.insert(number, listing);
    }
    let rest = node.task(thread).listings[&number].records.get(start..).unwrap_or_default();
    let (mut bytes, mut end) = (Vec::<u8>::new(), start);
    for record in rest {
        if bytes.len() + record.len() > room as u32 as usize {
            break;
        }
        bytes.extend(record);
        end += 1;
    }
    if bytes.is_empty() {
        return if rest.is_empty() { Ok(Outcome::Return(0)) } else { Err(Errno(EINVAL)) };
    }
    tracee.write_all(address, &bytes)?;
    node.inject(thread, SYS_lseek, &[descriptor, end as u64, SEEK_SET as u64])?;
    Ok(Outcome::Return(bytes.len() as i64))
}
