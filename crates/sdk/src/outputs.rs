//! Lists the outputs of each command, and checks them before the command starts.

use crate::event_tables::{Encoding, reserve_tables};
use crate::files::reservation::{release_all, reserve};
use crate::files::target::Target;
use crate::files::{diagram_beside, probe_folder, refuse_foreign, result_folder};
use crate::flags::{Command, HistoryCommand, HistoryFormat, TraceFlags, TraceFormat};
use crate::replacement::{CSV, EDN, FileFormat, HTML, JSON, JSON_LINES, MARKDOWN, RUN, SVG, TEXT, XML, refuse_other_content};
use crate::terminal::{CliError, PathText};
use std::fs::OpenOptions;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Folder,
    File(FileFormat),
    /// The command itself refuses any existing file.
    NewFile,
}

/// The flags that name outputs. A folder precedes the files, because they may lie in it.
fn outputs(command: &Command) -> Vec<(&'static str, Option<&PathBuf>, Kind)> {
    use Kind::{File, Folder, NewFile};
    match command {
        Command::Run(flags) => vec![
            ("--out", flags.out.as_ref(), Folder),
            ("--record", flags.record.as_ref(), File(RUN)),
            ("--junit", flags.junit.as_ref(), File(XML)),
        ],
        Command::Check(flags) => vec![
            ("--report", flags.report.as_ref(), Folder),
            ("--junit", flags.junit.as_ref(), File(XML)),
            ("--summary", flags.summary.as_ref(), File(MARKDOWN)),
        ],
        Command::Test(flags) => vec![("--out", flags.out.as_ref(), Folder), ("--junit", flags.junit.as_ref(), File(XML))],
        Command::Report(flags) => vec![("--out", Some(&flags.out), File(HTML))],
        Command::Trace(TraceFlags { to: Some(TraceFormat::Parquet | TraceFormat::Csv), out, .. }) => {
            vec![("--out", out.as_ref(), Folder)]
        }
        Command::Trace(flags) => vec![("--out", flags.out.as_ref(), File(format_of_trace(flags)))],
        Command::Certify(flags) => {
            vec![("--out", Some(&flags.out), File(JSON)), ("--events", flags.events.as_ref(), File(JSON_LINES))]
        }
        Command::Verify(flags) => {
            vec![("--out", flags.out.as_ref(), File(JSON)), ("--events", flags.events.as_ref(), File(JSON_LINES))]
        }
        Command::Shrink(flags) => vec![("--out", flags.out.as_ref(), File(RUN))],
        Command::Explore(flags) => vec![("--out", flags.out.as_ref(), if flags.outcomes.is_some() { Folder } else { File(RUN) })],
        Command::Why(flags) => vec![("--plot", flags.plot.as_ref(), File(SVG))],
        Command::Sweep(flags) => vec![("--out", flags.out.as_ref().filter(|_| flags.missing.is_none()), Folder)],
        Command::Plot(flags) => vec![("--out", flags.out.as_ref(), File(SVG)), ("--data", flags.data.as_ref(), File(CSV))],
        Command::Table(flags) => vec![("--plot", flags.plot.as_ref(), File(SVG))],
        Command::New(flags) => vec![("--out", flags.out.as_ref(), NewFile)],
        Command::History { command: HistoryCommand::Check(flags) } => vec![("--html", flags.html.as_ref(), File(HTML))],
        Command::History { command: HistoryCommand::Convert(flags) } => {
            vec![("--out", flags.out.as_ref(), File(format_of_history(flags.to)))]
        }
        Command::Replay(_)
        | Command::Playground(_)
        | Command::Merge(_)
        | Command::Search(_)
        | Command::Diff(_)
        | Command::Advise(_)
        | Command::Validate(_)
        | Command::Show(_)
        | Command::Describe(_)
        | Command::List(_)
        | Command::Bench(_)
        | Command::Schema(_)
        | Command::Completions { .. }
        | Command::Man => Vec::new(),
    }
}

fn format_of_trace(flags: &TraceFlags) -> FileFormat {
    match flags.output_format() {
        TraceFormat::Svg | TraceFormat::Blocks => SVG,
        TraceFormat::Html => HTML,
        TraceFormat::Chrome => JSON,
        TraceFormat::Jsonl | TraceFormat::Otlp => JSON_LINES,
        TraceFormat::Text | TraceFormat::Shiviz | TraceFormat::Logs => TEXT,
        TraceFormat::Parquet | TraceFormat::Csv => unreachable!("tables go to a folder"),
    }
}

fn format_of_history(format: HistoryFormat) -> FileFormat {
    match format {
        HistoryFormat::Quorate | HistoryFormat::Json => JSON_LINES,
        HistoryFormat::Edn => EDN,
        HistoryFormat::Text | HistoryFormat::Log => TEXT,
    }
}

/// Checks that every output of the command can be written without harm, and reserves its path. Creates nothing.
pub(crate) fn reserve_outputs(command: &Command) -> Result<(), CliError> {
    release_all();
    reserve("standard output".to_string(), Path::new("/dev/stdout"))?;
    let mut planned_folder = None;
    for (flag, path, kind) in outputs(command) {
        let Some(path) = path else { continue };
        let label = format!("{flag} {}", path.to_text());
        let action = match kind {
            Kind::Folder if path.is_dir() => "write to the folder",
            Kind::Folder => "create the folder",
            _ => "write",
        };
        let io_error = |error| CliError::io(action, path, &error);
        match (Target::of(path).map_err(io_error)?, kind) {
            (Target::Stored(folder), Kind::Folder) => {
                check_folder(&folder).map_err(io_error)?;
                planned_folder = Some(folder);
            }
            (_, Kind::Folder) => return Err(io_error(ErrorKind::NotADirectory.into())),
            (Target::Stored(file), _) => {
                check_file(path, &file, planned_folder.as_deref()).map_err(io_error)?;
                let is_run = matches!(command, Command::Run(_) | Command::Test(_));
                refuse_part_of_result(&label, &file, planned_folder.as_deref().filter(|_| is_run))?;
                if let Kind::File(format) = kind {
                    refuse_other_content(&label, &file, format)?;
                }
            }
            (Target::Stream, _) => {}
            (Target::StandardOutput | Target::StandardError, _) => continue,
        }
        reserve(label, path)?;
    }
    match command {
        Command::Shrink(flags) => flags.out.as_deref().and_then(diagram_beside).map_or(Ok(()), |file| reserve_diagram(&file)),
        Command::Trace(TraceFlags { to, out: Some(folder), .. }) => {
            Encoding::of(*to)?.map_or(Ok(()), |encoding| reserve_tables(folder, encoding))
        }
        _ => Ok(()),
    }
}

/// The user did not name this file, so it may replace only an earlier diagram.
fn reserve_diagram(path: &Path) -> Result<(), CliError> {
    reserve(format!("the diagram {}", path.to_text()), path)?;
    refuse_foreign(path, 4_096, |text| text.contains(r#"font-family="Inter, "#) && text.contains(r#"<desc id="desc">"#))
}

/// Fails unless the folder can be written to, or created with its missing ancestors.
fn check_folder(folder: &Path) -> io::Result<()> {
    probe_folder(folder.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(folder))
}

/// Fails unless the file can be written. `path` is its spelling on the command line.
fn check_file(path: &Path, file: &Path, planned_folder: Option<&Path>) -> io::Result<()> {
    if path.to_string_lossy().ends_with(std::path::is_separator) {
        return Err(io::Error::other("the path names a folder; name a file instead"));
    }
    match file.parent().filter(|_| !file.exists()) {
        Some(folder) if planned_folder.is_some_and(|planned| planned.starts_with(folder)) && !folder.exists() => Ok(()),
        Some(folder) => probe_folder(folder),
        None => OpenOptions::new().write(true).open(file).map(drop),
    }
}

/// Fails if the file belongs to a result or a sweep, or will belong to the result in `planned_result`.
fn refuse_part_of_result(label: &str, file: &Path, planned_result: Option<&Path>) -> Result<(), CliError> {
    let is_part = result_folder::owns(file, planned_result) || crate::sweeps::folder::owns(file);
    match is_part {
        true => Err(CliError::Input(format!("{label} would overwrite a part of a stored result; write to another file"))),
        false => Ok(()),
    }
}
