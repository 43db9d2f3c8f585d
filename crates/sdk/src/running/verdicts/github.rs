//! Integration with GitHub Actions: writes the job summary and annotates the lines of failed expectations.

use super::{CheckedCase, CheckedFile, VerdictCounts, print};
use crate::terminal::{CliError, PathText, print_workflow_commands};
use quorate_scenario::expect::VerdictStatus;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};

/// GitHub shows at most this many annotations per step.
const ANNOTATIONS_MAX: usize = 10;

/// GitHub drops the summary of a step if it exceeds 1 MiB.
const SUMMARY_BYTES_MAX: usize = 1 << 20;

/// Appends the job summary and prints annotations. Does nothing unless `GITHUB_STEP_SUMMARY` names the summary file.
pub(crate) fn report(checked: &[CheckedFile], counts: &VerdictCounts) -> Result<(), CliError> {
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty()).map(PathBuf::from) else {
        return Ok(());
    };
    let summary_file = OpenOptions::new().append(true).create(true).open(&path);
    let write_result = summary_file.and_then(|mut file| {
        // Earlier commands in the same step may have used part of the size limit.
        let bytes_left = SUMMARY_BYTES_MAX.saturating_sub(usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX));
        file.write_all(print::markdown(checked, counts, bytes_left).as_bytes())
    });
    write_result.map_err(|error| CliError::io("write", &path, &error))?;
    let cases = checked.iter().flat_map(|file| file.cases.iter().map(move |checked_case| (file, checked_case)));
    let not_held = cases.filter(|(_, checked_case)| checked_case.case.standing != VerdictStatus::Held);
    let mut annotations: Vec<String> =
        not_held.take(ANNOTATIONS_MAX).map(|(file, checked_case)| annotation(file, checked_case)).collect();
    let warnings = checked.iter().flat_map(|file| file.warnings.iter().map(move |text| command("warning", file, None, text)));
    annotations.extend(warnings.take(ANNOTATIONS_MAX));
    print_workflow_commands(&annotations.concat());
    Ok(())
}

/// Formats the workflow command that annotates the source line of a failed or undecided case.
fn annotation(file: &CheckedFile, checked_case: &CheckedCase) -> String {
    command("error", file, checked_case.line, &print::line(file, checked_case))
}

fn command(level: &str, file: &CheckedFile, line: Option<usize>, text: &str) -> String {
    let line = line.map_or_else(String::new, |line| format!(",line={line}"));
    let path = escape_command_text(&relative_to_repository(&file.file).to_text()).replace(':', "%3A").replace(',', "%2C");
    format!("::{level} file={path}{line}::{}\n", escape_command_text(&print::at_point(file, text)))
}

/// Makes a path relative to the repository root, as annotations require.
fn relative_to_repository(file: &Path) -> PathBuf {
    let repository = std::env::var_os("GITHUB_WORKSPACE").map(PathBuf::from).and_then(|root| root.canonicalize().ok());
    let relative = repository.and_then(|root| Some(file.canonicalize().ok()?.strip_prefix(root).ok()?.to_path_buf()));
    relative.unwrap_or_else(|| file.to_path_buf())
}

fn escape_command_text(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}
