//! The tables `check.NAME`: checks of the scenario's own.

use super::expression::{Expression, Failure};
use super::operations::{Operations, is_generated};
use super::{checker, history};
use crate::abort::Abort;
use crate::cluster::Shared;
use crate::command::SHELL_OPERATORS;
use crate::judge::{Run, check_of};
use crate::options::FIELDS;
use crate::run::CHECKS;
use quorate_engine::OpId;
use quorate_engine::outcome::Outcome;
use quorate_harness::hosted::{CHECK, COMMAND, WORKLOAD};
use quorate_harness::job::Job;
use quorate_harness::judge::Finding;
use quorate_harness::options::OptionError;
use serde_json::Value;

const EXPRESSION: &str = "expression";
const RELEASED_CHECK_COUNT: usize = 14;

/// The keys of which a table has exactly one.
const FORMS: [&str; 3] = [EXPRESSION, COMMAND, "client"];

/// A check that judges the history after the run.
pub(crate) struct OwnCheck {
    pub(crate) name: &'static str,
    form: Form,
}

enum Form {
    Expression(Expression),
    Command(Vec<String>),
}

impl OwnCheck {
    pub(crate) fn all_of_job(job: &Job<'_>, operations: &Operations) -> Result<Vec<OwnCheck>, OptionError> {
        let checks = job.options.table_names(CHECK).map(|name| OwnCheck::of_table(job, name, operations).transpose());
        checks.flatten().collect()
    }

    /// `None` for a check that runs as a client.
    fn of_table(job: &Job<'_>, name: &'static str, operations: &Operations) -> Result<Option<OwnCheck>, OptionError> {
        let (table, values) = (format!("{CHECK}.{name}"), job.options.of_table(FIELDS, CHECK, name));
        let error = |option: &str, message: String| OptionError::at(&format!("{table}.{option}"), message);
        // Released scenarios may use the names of later checks.
        let mut built_in = CHECKS[..RELEASED_CHECK_COUNT].iter().copied().chain(check_of(job.options.choice(WORKLOAD)));
        if built_in.any(|check| check.name == name) || name == "answered" {
            return Err(OptionError::at(&table, format!("{name} is a built-in check; choose another name")));
        }
        let given: Vec<&str> = FORMS.into_iter().filter(|form| job.options.get(&format!("{table}.{form}")).is_some()).collect();
        for form in [COMMAND, "client"] {
            refuse_shell_operators(form, &values.words(form)).map_err(|message| error(form, message))?;
        }
        let form = match given[..] {
            [EXPRESSION] => Expression::parse(&values.text(EXPRESSION), Some(&operations.kinds()))
                .map(Form::Expression)
                .map_err(|problem| error(EXPRESSION, problem))?,
            [COMMAND] if values.words(COMMAND).first().is_none_or(String::is_empty) => {
                return Err(error(COMMAND, "no program is named; write command = [\"python3\", \"check.py\"]".to_string()));
            }
            [COMMAND] => Form::Command(values.words(COMMAND)),
            [_] => return Ok(None),
            _ => return Err(OptionError::at(&table, "a check needs exactly one of expression, command and client".to_string())),
        };
        Ok(Some(OwnCheck { name, form }))
    }

    /// `entries` is the result of [`history::entries`].
    pub(crate) fn judge(&self, shared: &Shared, run: &Run<'_>, entries: &[Value]) -> Result<Finding, Abort> {
        let expression = match &self.form {
            Form::Expression(expression) => expression,
            Form::Command(words) => return checker::run(shared, self.name, words, entries),
        };
        let is_listed = shared.options.operations.has_listed() && !run.setup.populations.iter().any(is_generated);
        Ok(judge_expression(expression, entries, run.outcome, is_listed))
    }
}

/// # Errors
/// Fails if the command that `key` gives needs a shell.
pub fn refuse_shell_operators(key: &str, words: &[String]) -> Result<(), String> {
    match words.iter().find(|word| SHELL_OPERATORS.contains(&word.as_str())) {
        Some(word) => Err(format!("only a shell understands {word}; write {key} = [\"sh\", \"-c\", \"a {word} b\"]")),
        None => Ok(()),
    }
}

/// `is_listed` says whether the scenario spells out each request.
pub fn judge_expression(expression: &Expression, entries: &[Value], outcome: &Outcome, is_listed: bool) -> Finding {
    let refused = entries.iter().filter(|entry| entry["outcome"] == history::FAILED).count();
    match expression.judge(entries) {
        // A right program may refuse all of the few requests of a shrunk run.
        Ok(0) | Err(Failure::Empty(_)) if is_listed && refused > 0 => Finding::default().with_cases(refused),
        Ok(0) => Finding::nothing_seen("no operation is of the types, outcomes and conditions that the expression names"),
        Ok(cases) => Finding::default().with_cases(cases),
        Err(Failure::Empty(reason)) => Finding::nothing_seen(reason),
        Err(Failure::Invalid(reason)) => Finding::undecided(reason),
        Err(Failure::False(evidence, ids)) => {
            let operations = ids.into_iter().map(|id| OpId(id as u32));
            operations.fold(Finding::violated(evidence), |finding, id| finding.about(id).on(outcome.responder(id)))
        }
    }
}
