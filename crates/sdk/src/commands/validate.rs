//! `quorate validate`: checks scenario and table files without running them.

use super::figures::warn_of_unfit_figures;
use crate::files::scenario_files;
use crate::flags::ValidateFlags;
use crate::loading::table_plan::{self, TableChanges};
use crate::loading::{Loader, ScenarioInput};
use crate::sweeps::request::SweepRequest;
use crate::sweeps::sets_of_points;
use crate::terminal::{CliError, Format, PathText, SourceTexts, Status, print, print_json, print_to_stderr};
use quorate_lab_core::table::parse::is_table;
use quorate_run::report::data_files::{data_files_json, describe_data_files};
use quorate_run::report::workload::{describe_workload, workload_json};
use quorate_run::run::{self, RunFailure};
use quorate_scenario::escape::one_line;
use quorate_scenario::text::{Errors, Problem, line_column};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// Checks all files, and prints the name of each valid one and the errors of the others.
pub(crate) fn validate_files(loader: &Loader, flags: &ValidateFlags) -> Result<Status, CliError> {
    let mut results = Vec::new();
    for path in &flags.paths {
        match scenario_files(path) {
            Ok(files) => {
                for path in files {
                    let validity = validate(loader, &path, &flags.set)?;
                    results.push(FileResult { path, validity });
                }
            }
            Err(error) => {
                let validity = Validity::Unreadable(CliError::io("read", path, &error));
                results.push(FileResult { path: path.clone(), validity });
            }
        }
    }
    let status = results.iter().map(|result| result.validity.status()).max().unwrap_or(Status::Held);
    match flags.format {
        Format::Json => print_json(&results.iter().map(FileResult::to_json).collect::<Vec<Value>>().into())?,
        Format::Text => print_text(results)?,
    }
    Ok(status)
}

struct FileResult {
    path: PathBuf,
    validity: Validity,
}

#[derive(Default)]
struct ValidFile {
    /// The name of the scenario or table.
    name: String,
    /// What was understood of each data file, as a line and as JSON.
    data_files: Vec<(String, Value)>,
    /// The same for the workload of each point that has another.
    workloads: Vec<(String, Value)>,
}

enum Validity {
    Valid(ValidFile),
    /// The file, or a file that it references, is invalid.
    Invalid(Errors, Box<SourceTexts>),
    /// Each value is valid, but the protocol rejects their combination.
    RejectedByProtocol(RunFailure),
    Unreadable(CliError),
}

/// Checks a file as a table or as a scenario.
fn validate(loader: &Loader, path: &Path, sets: &[String]) -> Result<Validity, CliError> {
    let is_table = path != Path::new("-") && SourceTexts::read(path).is_ok_and(|texts| is_table(&texts.source()));
    let validity = if is_table {
        table_plan::load_plan(loader, path, TableChanges { set: sets, ..TableChanges::default() })
            .map(|plan| Validity::Valid(ValidFile { name: plan.name().to_string(), ..ValidFile::default() }))
    } else {
        validate_points(loader, path, sets)
    };
    match validity {
        Err(CliError::InvalidFile(errors, texts)) => Ok(Validity::Invalid(errors, texts)),
        Err(error @ CliError::System(_)) => Ok(Validity::Unreadable(error)),
        // Other errors, such as an invalid flag, apply to all files. Propagate them, so that they are reported once.
        validity => validity,
    }
}

/// Checks each case at each value of the keys that the file varies.
fn validate_points(loader: &Loader, path: &Path, sets: &[String]) -> Result<Validity, CliError> {
    let request = SweepRequest::read(path, sets, &[], &[])?;
    let mut valid = ValidFile::default();
    for sets in sets_of_points(&request)? {
        let scenario = ScenarioInput::new(loader, path, &sets).with_texts(&request.texts);
        // What is idle at one point may matter at another.
        let plan = if request.vary.is_empty() { scenario.load() } else { scenario.load_without_warnings() }?;
        if let Err(failure) = run::check_with_protocol(&plan) {
            return scenario.locate_failure(&failure).map_or(Ok(Validity::RejectedByProtocol(failure)), Err);
        }
        for file in describe_data_files(&plan).into_iter().zip(data_files_json(&plan)) {
            if !valid.data_files.contains(&file) {
                valid.data_files.push(file);
            }
        }
        let workload = describe_workload(&plan).map(|line| format!("workload: {line}")).zip(workload_json(&plan));
        valid.workloads.extend(workload.filter(|workload| !valid.workloads.contains(workload)));
        valid.name = plan.name;
    }
    warn_of_unfit_figures(loader, request)?;
    Ok(Validity::Valid(valid))
}

/// Prints valid files to standard output and errors to standard error.
fn print_text(results: Vec<FileResult>) -> Result<(), CliError> {
    let file_count = results.len();
    let name_lengths = results.iter().filter_map(|result| match &result.validity {
        Validity::Valid(valid) => Some(valid.name.len()),
        _ => None,
    });
    let width = name_lengths.max().unwrap_or(0);
    let mut invalid_count = 0;
    for FileResult { path, validity } in results {
        invalid_count += usize::from(!matches!(validity, Validity::Valid(_)));
        match validity {
            Validity::Valid(ValidFile { name, data_files, workloads }) => {
                let lines: String = workloads.iter().chain(&data_files).map(|(line, _)| format!("    {line}\n")).collect();
                print(&format!("ok  {name:width$}  {}\n{lines}", one_line(&path.to_text())))?
            }
            Validity::Invalid(errors, texts) => print_to_stderr(&CliError::InvalidFile(errors, texts).text()),
            Validity::RejectedByProtocol(failure) => {
                print_to_stderr(&(one_line(&format!("{}: error: {failure}", path.to_text())) + "\n"))
            }
            Validity::Unreadable(error) => print_to_stderr(&error.text()),
        }
    }
    if invalid_count > 0 && file_count > 1 {
        print_to_stderr(&format!("{invalid_count} of {file_count} files are invalid\n"));
    }
    Ok(())
}

impl Validity {
    fn status(&self) -> Status {
        match self {
            Validity::Valid(_) => Status::Held,
            Validity::Invalid(..) | Validity::RejectedByProtocol(_) => Status::InvalidInput,
            Validity::Unreadable(_) => Status::Unreadable,
        }
    }
}

impl FileResult {
    fn to_json(&self) -> Value {
        let (name, problems) = match &self.validity {
            Validity::Valid(valid) => (Some(&valid.name), Vec::new()),
            Validity::Invalid(errors, texts) => {
                (None, errors.problems.iter().map(|problem| problem_json(problem, texts)).collect())
            }
            Validity::RejectedByProtocol(failure) => (None, vec![self.problem_without_position(&failure.path, &failure.message)]),
            Validity::Unreadable(error) => (None, vec![self.problem_without_position("", &error.reason())]),
        };
        let mut result = json!({ "path": self.path.to_text(), "name": name, "ok": name.is_some(), "problems": problems });
        if let Validity::Valid(valid) = &self.validity {
            let lists = [("workloads", &valid.workloads), ("data_files", &valid.data_files)];
            for (field, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
                result[field] = list.iter().map(|(_, json)| json.clone()).collect();
            }
        }
        result
    }

    /// Formats a problem that has no line or column. `path` is the path of the key at fault, or empty.
    fn problem_without_position(&self, path: &str, message: &str) -> Value {
        json!({ "file": self.path.to_text(), "line": null, "column": null, "path": path, "message": message, "help": null })
    }
}

fn problem_json(problem: &Problem, texts: &SourceTexts) -> Value {
    let (file, bytes) = texts.source_of_problem(problem);
    let (line, column) = problem.span.as_ref().map(|span| line_column(bytes, span.start)).unzip();
    let path = &problem.path;
    // A problem's message normally starts with its key path. Omit that here, because the path has its own JSON field.
    let message = Problem { path: String::new(), ..problem.clone() }.to_string();
    json!({ "file": file, "line": line, "column": column, "path": path, "message": message, "help": problem.help })
}
