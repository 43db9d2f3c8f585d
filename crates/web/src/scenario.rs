//! Parses the scenario of a request, and words its errors and commands as the command line does.

use crate::request::Request;
use quorate_lab::describe::plan_to_toml;
use quorate_lab::plan::Plan;
use quorate_lab::report::escape::shell_quoted;
use quorate_lab::run::RunFailure;
use quorate_lab::text::{self, Errors, Files, Origin, Override, PathBase, Source, line_column};
use quorate_protocols::registry;
use serde_json::{Value, json};

/// Errors for the page: each has its `text`, and a `line` if it lies in the scenario.
pub(crate) struct Problems(pub(crate) Vec<Value>);

impl Problems {
    pub(crate) fn unlocated(text: String) -> Problems {
        Problems(vec![json!({ "text": text })])
    }

    // Not inlined, so that `scripts/web-split.py` can keep it out of the first download.
    #[inline(never)]
    fn of(errors: &Errors, source: &Source<'_>, files: &Files) -> Problems {
        let problems = errors.problems.iter().enumerate().map(|(index, problem)| {
            let unlisted = if index + 1 == errors.problems.len() { errors.unlisted } else { 0 };
            let alone = Errors { source: errors.source.clone(), problems: vec![problem.clone()], unlisted };
            let span = problem.span.as_ref().filter(|_| problem.origin == Origin::File);
            let line = span.map(|span| line_column(source.bytes, span.start).0);
            json!({ "text": alone.plain(source, files).trim_end(), "line": line })
        });
        Problems(problems.collect())
    }
}

pub(crate) struct Scenario<'r> {
    pub(crate) request: &'r Request,
    pub(crate) overrides: Vec<Override>,
    pub(crate) plan: Plan,
}

impl Scenario<'_> {
    pub(crate) fn load(request: &Request) -> Result<Scenario<'_>, Problems> {
        let overrides = request.overrides()?;
        let mut files = Files::default();
        let plan = parse_with_files(request, &overrides, &mut files);
        Ok(Scenario { request, plan: plan.map_err(|errors| Problems::of(&errors, &source(request), &files))?, overrides })
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        text::warnings(&self.plan, &source(self.request), &self.overrides)
    }

    /// Points a failed run at the key that caused it, if there is one.
    // Not inlined, like `Problems::of`.
    #[inline(never)]
    pub(crate) fn locate(&self, seed: u64, failure: &RunFailure) -> Problems {
        let source = source(self.request);
        let errors = text::locate_error(&source, &self.overrides, &failure.path, &failure.message);
        match errors.filter(|_| !failure.path.is_empty()) {
            Some(errors) => Problems::of(&errors, &source, &Files::default()),
            None => Problems::unlocated(format!("{}, seed {seed}: {failure}", source.name)),
        }
    }

    /// The file that [`Scenario::command`] needs, or null for a built-in scenario.
    pub(crate) fn file_to_save(&self) -> Value {
        if self.request.built_in_name().is_some() {
            return Value::Null;
        }
        let text = if self.is_saved_resolved() { plan_to_toml(&self.plan) } else { self.request.text().to_string() };
        json!({ "name": self.file_name(), "text": text })
    }

    /// The command line for the same scenario, seed and overrides.
    pub(crate) fn command(&self, subcommand: &str, seed: u64) -> String {
        let file = self.request.built_in_name().map_or_else(|| self.file_name(), String::from);
        let overrides = if self.is_saved_resolved() { &[] } else { &self.overrides[..] };
        let flag = |set: &Override| format!(" --set {}", shell_quoted(&format!("{}={}", set.key, set.value)));
        format!("quorate {subcommand} {} --seed {seed}{}", shell_quoted(&file), overrides.iter().map(flag).collect::<String>())
    }

    fn file_name(&self) -> String {
        format!("{}.toml", self.plan.name)
    }

    /// An edited scenario that names data files would not find them in the user's folder. It is saved in resolved form, which
    /// includes their contents and the overrides.
    fn is_saved_resolved(&self) -> bool {
        let names_files = || text::required_files(&source(self.request), &self.overrides).is_ok_and(|files| !files.is_empty());
        self.request.built_in_name().is_none() && names_files()
    }
}

fn source(request: &Request) -> Source<'_> {
    Source { name: format!("{}.toml", request.scenario().unwrap_or("scenario")), bytes: request.text().as_bytes() }
}

/// Parses the request's text with these overrides. It words no errors, because the page loads the code for that only on demand.
pub(crate) fn parse(request: &Request, overrides: &[Override]) -> Option<Plan> {
    parse_with_files(request, overrides, &mut Files::default()).ok()
}

/// Adds the files that the scenario names to `files`.
fn parse_with_files(request: &Request, overrides: &[Override], files: &mut Files) -> Result<Plan, Errors> {
    let source = source(request);
    text::required_files(&source, overrides).and_then(|required| {
        for file in required {
            let path = match file.base {
                PathBase::Scenario => resolve(&source.name, &file.path),
                // On the command line, such a path is relative to the working directory, usually the repository.
                PathBase::Working => file.path.trim_start_matches("scenarios/").to_string(),
            };
            let content = request.file(&path).map(|content| content.as_bytes().to_vec());
            files.add(file, path, content.ok_or_else(|| "the playground has only the built-in data files".to_string()));
        }
        text::parse_with(&registry::builtin(), &source, overrides, files)
    })
}

/// Resolves `path` against the folder of `scenario`.
fn resolve(scenario: &str, path: &str) -> String {
    let mut parts: Vec<&str> = scenario.split('/').collect();
    parts.pop();
    for part in path.split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." => {}
            name => parts.push(name),
        }
    }
    parts.join("/")
}
