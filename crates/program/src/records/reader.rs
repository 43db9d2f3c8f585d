//! Splits what the processes of one life of a node write into records.

use crate::envelope::excerpt;
use quorate_engine::collections::ChunkMap;
use serde_json::value::RawValue;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::PathBuf;

/// A process may write this much without completing a record.
const UNFINISHED_BYTES_MAX: usize = 16 << 20;
/// The Python SDK prints this, a path and an empty line to standard output.
const PYTHON_NOTICE: &str = "Assertion output will be sent to: \"";

#[derive(Default)]
pub(crate) struct Reader {
    /// By process.
    unfinished: ChunkMap<i32, Vec<u8>>,
    /// In real time, records go to a real file.
    real_file: Option<File>,
    follows_notice: bool,
}

impl Reader {
    /// Returns the records that a write completes. A record needs no newline, so none is overlooked for lack of one. The error
    /// quotes a line that is not JSON.
    pub(crate) fn add(&mut self, process: i32, bytes: &[u8]) -> Result<Vec<String>, String> {
        let mut buffer = self.unfinished.remove(&process).unwrap_or_default();
        buffer.extend_from_slice(bytes);
        let mut records = Vec::new();
        let mut values = serde_json::Deserializer::from_slice(&buffer).into_iter::<&RawValue>();
        loop {
            let rest = buffer[values.byte_offset()..].trim_ascii_start();
            match values.next() {
                None => return Ok(records),
                Some(Ok(record)) => records.push(record.get().to_string()),
                Some(Err(error)) if error.is_eof() && !rest.contains(&b'\n') && rest.len() <= UNFINISHED_BYTES_MAX => {
                    self.unfinished.insert(process, rest.to_vec());
                    return Ok(records);
                }
                Some(Err(_)) => return Err(excerpt(String::from_utf8_lossy(rest).lines().next().unwrap_or_default())),
            }
        }
    }

    /// Reads what has been added to the real file since the last call.
    pub(crate) fn read_real_file(&mut self, path: impl FnOnce() -> io::Result<PathBuf>) -> io::Result<Vec<u8>> {
        let file = match &mut self.real_file {
            Some(file) => file,
            none => none.insert(File::open(path()?)?),
        };
        // Some SDKs truncate the file when a process starts.
        if file.metadata()?.len() < file.stream_position()? {
            file.rewind()?;
            self.unfinished.clear();
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Must see each line of standard output, in order.
    pub(crate) fn is_notice(&mut self, line: &str) -> bool {
        let follows_notice = std::mem::replace(&mut self.follows_notice, line.starts_with(PYTHON_NOTICE));
        self.follows_notice || follows_notice && line.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_process_completes_its_own_records() {
        let mut reader = Reader::default();
        let mut add = |process, text: &str| reader.add(process, text.as_bytes()).map(|records| records.join(" "));
        assert_eq!(add(1, r#"{"a":"#), Ok(String::new()));
        assert_eq!(add(2, "{\"b\":2}{\"c\":3}\n\n{"), Ok(r#"{"b":2} {"c":3}"#.to_string()));
        assert_eq!(add(1, "1}"), Ok(r#"{"a":1}"#.to_string()));
        assert_eq!(add(1, "\n"), Ok(String::new()));
        assert_eq!(add(2, "\"d\":\n"), Err(r#"{"d":"#.to_string()));
        assert_eq!(add(3, "done\n{}\n"), Err("done".to_string()));
    }
}
