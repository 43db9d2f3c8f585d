//! Runs a command that judges the history. It is an ordinary process, outside the simulation.

use crate::abort::Abort;
use crate::cluster::Shared;
use crate::command::Command;
use crate::envelope::shorten;
use quorate_harness::hosted::{CHECK, COMMAND};
use quorate_harness::job::JobError;
use quorate_harness::judge::Finding;
use quorate_harness::options::OptionError;
use serde_json::Value;
use std::fs::File;
use std::io::{self, BufWriter, Read, Seek, SeekFrom, Write};
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

/// The exit status with which quorate itself says "undecided".
const UNDECIDED: i32 = 3;
const TIME_LIMIT: Duration = Duration::from_secs(300);
const QUOTED_LINES_MAX: usize = 12;
const LINE_LENGTH_MAX: usize = 1_000;
const READ_BYTES_MAX: u64 = 1 << 16;

pub(super) fn run(shared: &Shared, name: &str, words: &[String], entries: &[Value]) -> Result<Finding, Abort> {
    let options = &shared.options;
    let command =
        Command::resolve(words, &options.folder, &options.environment, &[]).map_err(|reason| cannot_start(name, reason))?;
    shared.note_inputs(
        command.arguments.iter().map(std::path::PathBuf::from).filter(|path| path.is_absolute()).chain([command.program.clone()]),
    );
    execute(command, name, words, entries)
}

/// For a protocol that is no program.
///
/// # Errors
/// Fails if the command cannot run.
pub fn judge_by_command(folder: &str, name: &str, words: &[String], entries: &[Value]) -> Result<Finding, JobError> {
    let command = Command::resolve(words, folder, &[], &[]).map_err(|reason| JobError::Options(cannot_start(name, reason)))?;
    execute(command, name, words, entries).map_err(|abort| match abort {
        Abort::Job(error) => error,
        Abort::Machine(message) => JobError::Machine(message),
        _ => unreachable!("a check does not restart a run"),
    })
}

fn cannot_start(name: &str, reason: String) -> OptionError {
    OptionError::at(&format!("{CHECK}.{name}.{COMMAND}"), reason)
}

fn execute(command: Command, name: &str, words: &[String], entries: &[Value]) -> Result<Finding, Abort> {
    let machine = |error: io::Error| Abort::Machine(format!("cannot run the check {name}: {error}"));
    let folder = tempfile::tempdir().map_err(machine)?;
    let (input, mut output) = (write_lines(entries).map_err(machine)?, tempfile::tempfile().map_err(machine)?);
    let child = std::process::Command::new(&command.program)
        .args(&command.arguments)
        .env_clear()
        // Otherwise the order of Python's sets, and so the message, could differ between two runs of a seed.
        .env("PYTHONHASHSEED", "0")
        .envs(command.environment)
        .current_dir(folder.path())
        .stdin(input)
        .stdout(output.try_clone().map_err(machine)?)
        .stderr(output.try_clone().map_err(machine)?)
        .spawn()
        .map_err(|error| cannot_start(name, format!("cannot start {}: {error}", words[0])))?;
    let (status, message) = (wait(child).map_err(machine)?, last_lines(&mut output).map_err(machine)?);
    let or_else = |ending: String| if message.is_empty() { format!("{} {ending}", words.join(" ")) } else { message.clone() };
    let finding = match status.map(|status| status.code()) {
        Some(Some(0)) => Finding::default(),
        Some(Some(UNDECIDED)) => Finding::undecided(or_else(format!("ended with status {UNDECIDED}"))),
        Some(Some(code)) => Finding::violated(or_else(format!("ended with status {code}, and printed nothing"))),
        Some(None) => Finding::undecided(format!("a signal ended {}\n{message}", words.join(" ")).trim_end()),
        None => Finding::undecided(format!("{} did not end within {} s", words.join(" "), TIME_LIMIT.as_secs())),
    };
    Ok(finding.with_cases(entries.iter().filter(|entry| entry["outcome"] != super::history::UNKNOWN).count()))
}

fn write_lines(entries: &[Value]) -> io::Result<File> {
    let mut writer = BufWriter::new(tempfile::tempfile()?);
    entries.iter().try_for_each(|entry| writeln!(writer, "{entry}"))?;
    let mut file = writer.into_inner()?;
    file.rewind()?;
    Ok(file)
}

/// `None` if the time limit has ended the process.
fn wait(mut child: Child) -> io::Result<Option<ExitStatus>> {
    let start = Instant::now();
    while start.elapsed() < TIME_LIMIT {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        std::thread::sleep(Duration::from_millis(1) + start.elapsed() / 20);
    }
    child.kill()?;
    child.wait().map(|_| None)
}

/// The end of the output. Lines after the first are indented.
fn last_lines(output: &mut File) -> io::Result<String> {
    let (length, mut bytes) = (output.seek(SeekFrom::End(0))?, Vec::new());
    output.seek(SeekFrom::Start(length.saturating_sub(READ_BYTES_MAX)))?;
    output.take(READ_BYTES_MAX).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<String> =
        text.lines().filter(|line| !line.trim().is_empty()).map(|line| shorten(line, LINE_LENGTH_MAX)).collect();
    Ok(lines[lines.len().saturating_sub(QUOTED_LINES_MAX)..].join("\n  "))
}
