//! `quorate history convert`: writes a history in another format.

use super::input::{LoadError, history_files, is_jepsen_test_folder, read_history};
use super::path_text;
use crate::files::{protect_input, write_file};
use crate::flags::{ConvertFlags, HistoryFormat};
use crate::terminal::{CliError, PathText, Status, print_raw, print_to_stderr};
use quorate_check::history::read::{Malformed, ReadError, Reader};
use quorate_check::history::{EventFormat, HistoryReader, Recording};
use quorate_scenario::escape::{self, one_line};
use std::path::Path;

/// Converts a history, and warns about information that the target format cannot express.
pub(crate) fn convert_history(flags: &ConvertFlags) -> Result<Status, CliError> {
    let path = match flags.path.is_dir() {
        true if !is_jepsen_test_folder(&flags.path) => {
            return Err(CliError::Input(format!(
                "{} is not a Jepsen test folder; name a single history file",
                path_text(&flags.path)
            )));
        }
        true => &history_files(&flags.path)?[0],
        false => &flags.path,
    };
    protect_input(path)?;
    let reader = HistoryReader::new(flags.model, u64::MAX).with_init(flags.init.clone());
    let mut recording = read_history(path, reader, &|| false).map_err(|load_error| match load_error {
        LoadError::Malformed(Malformed { line, column, message }) => {
            CliError::Input(format!("{}:{line}:{column}: {}", path_text(path), one_line(&message)))
        }
        LoadError::Limit(reason) => CliError::System(reason),
        LoadError::Unreadable(error) => error,
    })?;
    if recording.is_event_log && recording.history.operations.is_empty() && flags.model.is_none() {
        return Err(CliError::Input(format!(
            "{}: the test recorded no operations; name its model with --model",
            path_text(path)
        )));
    }
    for note in &recording.notes {
        print_to_stderr(&format!("warning: {note}\n"));
    }
    if recording.history.source.is_empty() && path != Path::new("-") {
        recording.history.source = path.to_text();
    }
    let text = match flags.to {
        HistoryFormat::Quorate => format_as_quorate(&recording),
        HistoryFormat::Edn => format_as_events(&recording, EventFormat::Edn),
        HistoryFormat::Json => format_as_events(&recording, EventFormat::Json),
        HistoryFormat::Text => format_as_events(&recording, EventFormat::Text),
        HistoryFormat::Log => format_as_events(&recording, EventFormat::Log),
    };
    let text = text.map_err(|reason| CliError::Input(format!("{}: {}", path_text(path), one_line(&reason))))?;
    // EDN and JSON share their escapes, and hidden characters occur only within strings, so the values stay the same.
    let text = escape::json(&text);
    match &flags.out {
        Some(out) => write_file(out, &text)?,
        None => print_raw(&text)?,
    }
    Ok(Status::Held)
}

fn format_as_events(recording: &Recording, format: EventFormat) -> Result<String, String> {
    let events = recording.events(format)?;
    for loss in &events.losses {
        print_to_stderr(&format!("warning: an event log cannot express {}\n", one_line(loss)));
    }
    Ok(events.text)
}

/// Formats the history as quorate/1, and parses the result to validate it. Event logs allow histories that quorate/1 rejects,
/// such as a mix of integers and strings.
fn format_as_quorate(recording: &Recording) -> Result<String, String> {
    let text = recording.text();
    let mut reader = Reader::new(None, u64::MAX);
    let result = text.split_inclusive('\n').try_for_each(|line| reader.line(line.as_bytes()));
    match result {
        Err(ReadError::Malformed(malformed)) => Err(format!("quorate/1 cannot express this history: {}", malformed.message)),
        _ => Ok(text),
    }
}
