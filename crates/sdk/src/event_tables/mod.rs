//! Writes the events of a run as a folder of tables.
//!
//! A CSV file cannot say who wrote it, so a hidden file lists the checksums of the tables. It is also the lock of the folder.

#[cfg(feature = "parquet")]
mod to_parquet;

use crate::files::reservation::reserve;
use crate::files::{Overwrite, create_folder, foreign_file, write_atomically};
use crate::terminal::{CliError, PathText};
use quorate_run::event_tables::{EVENT_TABLES, EventTable};
use sha2::{Digest, Sha256};
use std::fs::{self, File, TryLockError};
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};

const CHECKSUMS: &str = ".quorate-events";
const EXTENSIONS: [&str; 2] = ["csv", "parquet"];

#[derive(Clone, Copy)]
pub(crate) struct Encoding {
    extension: &'static str,
    encode: fn(&EventTable) -> Result<Vec<u8>, CliError>,
}

impl Encoding {
    /// `None` if the format is not one of tables.
    pub(crate) fn of(format: Option<crate::flags::TraceFormat>) -> Result<Option<Encoding>, CliError> {
        use crate::flags::TraceFormat::{Csv, Parquet};
        match format {
            Some(Csv) => Ok(Some(Encoding { extension: "csv", encode: |table| Ok(table.to_csv().into_bytes()) })),
            #[cfg(feature = "parquet")]
            Some(Parquet) => Ok(Some(Encoding { extension: "parquet", encode: to_parquet::encode })),
            #[cfg(not(feature = "parquet"))]
            Some(Parquet) => Err(CliError::Input(format!("use --to csv, or {}", crate::built_in::features::advice("parquet")))),
            _ => Ok(None),
        }
    }
}

fn paths(folder: &Path, extension: &str) -> [PathBuf; EVENT_TABLES.len()] {
    EVENT_TABLES.map(|name| folder.join(name).with_extension(extension))
}

fn checksum_line(content: &[u8]) -> String {
    Sha256::digest(content).iter().fold(String::new(), |text, byte| format!("{text}{byte:02x}")) + "\n"
}

/// The tables of an earlier run, in either format. Fails if another file is in the way of the new tables.
fn earlier_tables(folder: &Path, encoding: Encoding, checksums: &str) -> Result<Vec<PathBuf>, CliError> {
    let mut tables = Vec::new();
    for extension in EXTENSIONS {
        for path in paths(folder, extension) {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            if metadata.is_file() && fs::read(&path).is_ok_and(|content| checksums.contains(&checksum_line(&content))) {
                tables.push(path);
            } else if extension == encoding.extension {
                return Err(foreign_file(&path));
            }
        }
    }
    Ok(tables)
}

/// Checks the folder before the run, and reserves the files that [`write_tables`] will remove, so that none is an input.
pub(crate) fn reserve_tables(folder: &Path, encoding: Encoding) -> Result<(), CliError> {
    let list = folder.join(CHECKSUMS);
    let checksums = match list.symlink_metadata() {
        Ok(metadata) if !metadata.is_file() => return Err(foreign_file(&list)),
        Ok(_) => fs::read_to_string(&list).map_err(|error| CliError::io("read", &list, &error))?,
        Err(_) => String::new(),
    };
    if !checksums.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'\n') {
        return Err(foreign_file(&list));
    }
    earlier_tables(folder, encoding, &checksums)?
        .iter()
        .try_for_each(|path| reserve(format!("the table {}", path.to_text()), path))
}

/// Replaces the tables in the folder. The table `run` goes first and comes last, so a folder that has it is complete.
pub(crate) fn write_tables(
    folder: &Path,
    encoding: Encoding,
    tables: impl IntoIterator<Item = EventTable>,
) -> Result<(), CliError> {
    let contents = tables.into_iter().map(|table| (encoding.encode)(&table)).collect::<Result<Vec<_>, _>>()?;
    create_folder(folder)?;
    let list_path = folder.join(CHECKSUMS);
    let list_error = |error| CliError::io("write", &list_path, &error);
    let mut list = File::options().read(true).write(true).create(true).truncate(false).open(&list_path).map_err(list_error)?;
    // Other errors come from file systems without locks.
    if matches!(list.try_lock(), Err(TryLockError::WouldBlock)) {
        return Err(CliError::System(format!("another command is writing tables to {}; write elsewhere", folder.to_text())));
    }
    let mut checksums = String::new();
    list.read_to_string(&mut checksums).map_err(list_error)?;
    for path in earlier_tables(folder, encoding, &checksums)?.iter().rev() {
        fs::remove_file(path).map_err(|error| CliError::io("replace", path, &error))?;
    }
    // Every list has the same length, so the new one covers the old one.
    let checksums: String = contents.iter().map(|content| checksum_line(content)).collect();
    list.rewind().and_then(|()| list.write_all(checksums.as_bytes())).map_err(list_error)?;
    for (path, content) in paths(folder, encoding.extension).iter().zip(&contents) {
        write_atomically(path, content, Overwrite::Never).map_err(|error| CliError::io("write", path, &error))?;
    }
    Ok(())
}
