//! Finds the submissions in a folder, and the overrides with which a scenario runs their class instead of its own.

use crate::experiment::subjects::Subject;
use crate::files::{files_below, protect_input};
use crate::terminal::{CliError, PathText, print_to_stderr};
use quorate_engine::collections::CompactSort;
use quorate_harness::hosted::{FOLDER, INVARIANTS, PYTHON};
use quorate_harness::options::OptionValue;
use quorate_scenario::plan::Plan;
use serde_json::Value;
use std::path::{Component, Path, PathBuf, absolute};
use std::{fs, io};

/// Folders that Python and the archiver of macOS add.
const BY_PRODUCTS: [&str; 2] = ["__pycache__", "__MACOSX"];
const NAMED_FILES_MAX: usize = 5;

fn is_python(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("py"))
}

fn is_by_product(path: &Path) -> bool {
    BY_PRODUCTS.iter().any(|name| path.ends_with(name))
}

/// The Python files of a submission, at any depth. One that cannot be read has none.
fn python_files(submission: &Path) -> Vec<PathBuf> {
    let mut files = files_below(submission, is_python).unwrap_or_default();
    files.retain(|file| !file.ancestors().take_while(|folder| *folder != submission).any(is_by_product));
    files
}

fn source_of(file: &Path) -> String {
    String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned()
}

/// Whether the source has a class of this name at its top level, or any class if the name is empty.
fn defines_class(source: &str, name: &str) -> bool {
    let mut headers = source.trim_start_matches('\u{feff}').lines().filter_map(|line| line.strip_prefix("class "));
    headers.any(|header| name.is_empty() || header.trim_start().split(['(', ':', ' ']).next() == Some(name))
}

fn list_briefly(files: &[PathBuf]) -> String {
    let names: Vec<String> = files.iter().take(NAMED_FILES_MAX).map(|file| file.to_text()).collect();
    names.join(", ") + if files.len() > NAMED_FILES_MAX { " and more" } else { "" }
}

pub(super) fn name_of(submission: &Path) -> String {
    submission.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The subfolders and the Python files of `folder`, sorted.
pub(super) fn list(folder: &Path) -> Result<Vec<PathBuf>, CliError> {
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let entries = entries.map_err(|error| CliError::io("read", folder, &error))?;
    let mut paths: Vec<PathBuf> = entries.iter().map(fs::DirEntry::path).collect();
    paths.retain(|path| !name_of(path).starts_with('.') && !is_by_product(path));
    paths.compact_sort();
    let (submissions, others): (Vec<_>, Vec<_>) = paths.into_iter().partition(|path| path.is_dir() || is_python(path));
    for path in others {
        print_to_stderr(&format!("warning: {} is not graded: it is neither a folder nor a Python file\n", path.to_text()));
    }
    if submissions.is_empty() {
        let advice = "put a folder or a Python file for each student there";
        return Err(CliError::Input(format!("--submissions {}: the folder has no submission; {advice}", folder.to_text())));
    }
    for file in submissions.iter().flat_map(|path| python_files(path)) {
        protect_input(&file)?;
    }
    Ok(submissions)
}

/// The class of a scenario, which each submission replaces.
#[derive(PartialEq)]
pub(super) struct GradedClass {
    protocol: &'static str,
    /// Relative to the folder of the class.
    file: PathBuf,
    /// `:CLASS`, or empty.
    selector: String,
    /// Absolute, so that a submission's file of that name does not take its place.
    invariants: Option<PathBuf>,
}

impl GradedClass {
    pub(super) fn of(subject: &Subject) -> Result<GradedClass, CliError> {
        let error = |problem: &str| CliError::Input(format!("{} cannot grade submissions: {problem}", subject.file().to_text()));
        let mut classes = subject.plans().iter().filter_map(GradedClass::of_plan);
        let class = classes.next().ok_or_else(|| error("it runs no class from a Python file"))?;
        if classes.any(|other| other != class) {
            return Err(error("its cases differ in their classes or invariants; give each a file of its own"));
        }
        if !class.file.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            return Err(error(
                "the path of its class leads out of a submission; write python = \"FILE.py:CLASS\" and folder = \"PATH\"",
            ));
        }
        Ok(class)
    }

    fn of_plan(plan: &Plan) -> Option<GradedClass> {
        let text = |option: &str| match plan.options.get(option) {
            Some(OptionValue::Text(text)) if !text.is_empty() => Some(text),
            _ => None,
        };
        let class = text(PYTHON)?;
        let (stem, selector) = class.rsplit_once(".py")?;
        let folder = absolute(text(FOLDER)?).ok()?;
        Some(GradedClass {
            protocol: plan.protocol.name,
            file: format!("{stem}.py").into(),
            selector: selector.to_string(),
            invariants: text(INVARIANTS).map(|file| folder.join(file)),
        })
    }

    /// The submission's file with the class, or the reason why there is none.
    pub(super) fn find_in(&self, submission: &Path) -> Result<PathBuf, String> {
        if !submission.is_dir() {
            return Ok(submission.to_path_buf());
        }
        let (expected, class) = (submission.join(&self.file), self.selector.trim_start_matches(':'));
        // That file may also import the class.
        if expected.is_file() && source_of(&expected).contains(class) {
            return Ok(expected);
        }
        let files = python_files(submission);
        let mut candidates: Vec<PathBuf> = files.iter().filter(|file| defines_class(&source_of(file), class)).cloned().collect();
        if candidates.iter().any(|file| file.ends_with(&self.file)) {
            candidates.retain(|file| file.ends_with(&self.file));
        }
        match &candidates[..] {
            [only] => Ok(only.clone()),
            [] if expected.is_file() => Ok(expected),
            [] if files.is_empty() => Err(format!("there is no file {}", expected.to_text())),
            [] => Err(format!("there is no file {}, and no class {class} in {}", expected.to_text(), list_briefly(&files))),
            _ => {
                Err(format!("there is no file {}, and several could be meant: {}", expected.to_text(), list_briefly(&candidates)))
            }
        }
    }

    /// Whether a file of the submission is where the scenario expects it.
    pub(super) fn is_in_place(&self, submission: &Path, file: &Path) -> bool {
        file == submission || file == submission.join(&self.file)
    }

    /// The values of `--set` that select a file of the submission.
    pub(super) fn overrides(&self, submission: &Path, file: &Path) -> Vec<String> {
        let set = |option: &str, text: String| format!("protocol.{}.{option}={}", self.protocol, Value::from(text));
        let mut sets = if file == submission.join(&self.file) {
            vec![set(FOLDER, submission.to_text())]
        } else {
            let folder = file.parent().unwrap_or(Path::new("."));
            vec![set(FOLDER, folder.to_text()), set(PYTHON, name_of(file) + &self.selector)]
        };
        sets.extend(self.invariants.iter().map(|file| set(INVARIANTS, file.to_text())));
        sets
    }
}
