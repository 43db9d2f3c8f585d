//! `quorate history convert`: writes a history in another format.

use super::input::{LoadError, history_files, is_jepsen_test_folder, read_history};
use crate::files::{protect_input, write_file};
use crate::flags::{ConvertFlags, HistoryFormat};
use crate::output::{CliError, Status, print_raw, print_to_stderr};
use quorate_check::history::read::{Malformed, ReadError, Reader};
use quorate_check::history::{EventFormat, History, HistoryReader, events, write};
use std::path::Path;

/// Converts a history, and warns about information that the target format cannot express.
pub(crate) fn convert_history(flags: &ConvertFlags) -> Result<Status, CliError> {
    let path = match flags.path.is_dir() {
        true if !is_jepsen_test_folder(&flags.path) => {
            return Err(CliError::Input(format!(
                "{} is not a Jepsen test folder; name a single history file",
                flags.path.display()
            )));
        }
        true => &history_files(&flags.path)?[0],
        false => &flags.path,
    };
    protect_input(path)?;
    let reader = HistoryReader::new(flags.model, u64::MAX).with_init(flags.init.clone());
    let (mut history, _) = read_history(path, reader, &|| false).map_err(|load_error| match load_error {
        LoadError::Malformed(Malformed { line, column, message }) => {
            CliError::Input(format!("{}:{line}:{column}: {message}", path.display()))
        }
        LoadError::Limit(reason) => CliError::System(reason),
        LoadError::Unreadable(error) => error,
    })?;
    if history.source.is_empty() && path != Path::new("-") {
        history.source = path.display().to_string();
    }
    let text = match flags.to {
        HistoryFormat::Quorate => format_as_quorate(&history),
        HistoryFormat::Edn => format_as_events(&history, EventFormat::Edn),
        HistoryFormat::Json => format_as_events(&history, EventFormat::Json),
        HistoryFormat::Text => format_as_events(&history, EventFormat::Text),
        HistoryFormat::Log => format_as_events(&history, EventFormat::Log),
    };
    let text = text.map_err(|reason| CliError::Input(format!("{}: {reason}", path.display())))?;
    match &flags.out {
        Some(out) => write_file(out, &text)?,
        None => print_raw(&text)?,
    }
    Ok(Status::Held)
}

fn format_as_events(history: &History, format: EventFormat) -> Result<String, String> {
    let events = events(history, format)?;
    for loss in &events.losses {
        print_to_stderr(&format!("warning: an event log cannot express {loss}\n"));
    }
    Ok(events.text)
}

/// Formats the history as quorate/1, and parses the result to validate it. Event logs allow histories that quorate/1 rejects,
/// such as a mix of integers and strings.
fn format_as_quorate(history: &History) -> Result<String, String> {
    let text = write::text(history);
    let mut reader = Reader::new(None, u64::MAX);
    let result = text.split_inclusive('\n').try_for_each(|line| reader.line(line.as_bytes()));
    match result {
        Err(ReadError::Malformed(malformed)) => Err(format!("quorate/1 cannot express this history: {}", malformed.message)),
        _ => Ok(text),
    }
}
