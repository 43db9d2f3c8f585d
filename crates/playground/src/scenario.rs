//! Parses the scenario of a request, and words its errors and commands as the command line does.

use crate::request::Request;
use quorate_engine::Time;
use quorate_lab_core::steering::steer;
use quorate_run::run::RunFailure;
use quorate_scenario::escape::{one_line, shell_quoted};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{self, Errors, Files, Origin, Override, Source, line_column};
use serde_json::{Value, json};

/// Decides which protocols and files a request may use.
pub trait Host {
    fn parse(&self, request: &Request, overrides: &[Override]) -> Result<Plan, Refusal>;

    /// What the user types to start the command.
    fn program(&self) -> String {
        "quorate".to_string()
    }
}

pub enum Refusal {
    /// Not yet worded, because the published page loads the code for that only on demand.
    Invalid(Errors, Box<Files>),
    Other(String),
}

/// Errors for the page: each has its `text`, and if it lies in the scenario a `line` and the `cause` to show there.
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
            let cause =
                if problem.path.is_empty() { problem.message.clone() } else { format!("{}: {}", problem.path, problem.message) };
            json!({ "text": alone.plain(source, files).trim_end(), "line": line, "cause": one_line(&cause) })
        });
        Problems(problems.collect())
    }
}

pub(crate) struct Scenario<'r> {
    host: &'r dyn Host,
    pub(crate) request: &'r Request,
    pub(crate) overrides: Vec<Override>,
    pub(crate) plan: Plan,
    pub(crate) steering: Option<Steering>,
}

pub(crate) struct Steering {
    pub(crate) unsteered: Plan,
    pub(crate) notes: Vec<String>,
    /// The time of the last intervention.
    pub(crate) at: Time,
}

impl<'r> Scenario<'r> {
    pub(crate) fn load(host: &'r dyn Host, request: &'r Request) -> Result<Scenario<'r>, Problems> {
        let overrides = request.overrides()?;
        let plan = host.parse(request, &overrides).map_err(|refusal| match refusal {
            Refusal::Invalid(errors, files) => Problems::of(&errors, &request.source(), &files),
            Refusal::Other(text) => Problems::unlocated(text),
        })?;
        Ok(Scenario { host, request, overrides, plan, steering: None })
    }

    /// The request's text with other overrides.
    pub(crate) fn parse(&self, overrides: &[Override]) -> Option<Plan> {
        self.host.parse(self.request, overrides).ok()
    }

    /// Another text in the place of the request's, without overrides.
    pub(crate) fn parse_text(&self, text: &str) -> Option<Plan> {
        self.host.parse(&self.request.with_text(text), &[]).ok()
    }

    pub(crate) fn steer(&mut self, seed: u64) -> Result<(), Problems> {
        let interventions = self.request.interventions()?;
        if !interventions.is_empty() {
            let steered = steer(&self.plan, seed, &interventions).map_err(Problems::unlocated)?;
            let unsteered = std::mem::replace(&mut self.plan, steered.plan);
            self.steering = Some(Steering { unsteered, notes: steered.notes, at: steered.at });
        }
        Ok(())
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        quorate_scenario::scenario::warnings(
            self.steering.as_ref().map_or(&self.plan, |steering| &steering.unsteered),
            &self.request.source(),
            &self.overrides,
        )
    }

    /// Points a failed run at the key that caused it, if there is one.
    // Not inlined, like `Problems::of`.
    #[inline(never)]
    pub(crate) fn locate(&self, seed: u64, failure: &RunFailure) -> Problems {
        let source = self.request.source();
        let errors = text::locate_error(&source, &self.overrides, &failure.path, &failure.message);
        match errors.filter(|_| !failure.path.is_empty()) {
            _ if self.steering.is_some() => Problems::unlocated(failure.message.clone()),
            Some(errors) => Problems::of(&errors, &source, &Files::default()),
            None => Problems::unlocated(format!("{}, seed {seed}: {failure}", source.name)),
        }
    }

    /// The name by which the command finds this scenario, unless it must be saved first.
    pub(crate) fn known_name(&self) -> Option<&str> {
        self.request.unedited_name().filter(|_| !self.request.is_steered())
    }

    /// A file that [`Scenario::command`] needs has a name of its own, so that the command cannot run the original by mistake.
    pub(crate) fn file_to_save(&self) -> String {
        let suffix = match (self.request.scenario(), self.known_name()) {
            _ if self.request.is_steered() => "-steered",
            (Some(_), None) => "-edited",
            _ => "",
        };
        format!("{}{suffix}.toml", self.plan.name)
    }

    /// The command line for the same scenario, seed and overrides. A saved file includes the overrides.
    pub(crate) fn command(&self, subcommand: &str, seed: u64) -> String {
        let file = self.known_name().map_or_else(|| self.file_to_save(), String::from);
        let mut command = format!("{} {subcommand} {} --seed {seed}", self.host.program(), shell_quoted(&file));
        if self.known_name().is_some() {
            command.extend(
                self.overrides.iter().map(|set| format!(" --set {}", shell_quoted(&format!("{}={}", set.key, set.value)))),
            );
        }
        command.extend(self.plan.protocol.has_outside_code.then_some(" --allow-programs"));
        command
    }
}
