//! The tables `check.NAME`, with which a scenario judges a class whatever that declares.

use crate::class::Class;
use crate::own::Operations;
use quorate_harness::hosted::{CHECK, COMMAND};
use quorate_harness::job::Job;
use quorate_harness::options::{Field, OptionError};
use quorate_program::own::checks::refuse_shell_operators;
use quorate_program::own::expression::Expression;

pub(crate) const FIELDS: [Field; 3] = [
    Field::text(
        "check.NAME.expression",
        "",
        "A condition on the requests and answers of the run, such as len(set(propose.reply)) <= 1.",
    ),
    Field::words(
        "check.NAME.command",
        &[],
        "A program that reads the history as JSON lines. Exit status 0 means held, 3 undecided, and any other violated.",
    ),
    Field::flag(
        "check.NAME.built-in",
        false,
        "Demands the built-in check of this name, so that the class can neither omit nor replace it.",
    ),
];

#[derive(Default)]
pub(crate) struct ScenarioChecks {
    pub(crate) expressions: Vec<(&'static str, Expression)>,
    pub(crate) commands: Vec<(&'static str, Vec<String>)>,
    /// The checks of the history that the scenario demands, and the class omits.
    pub(crate) guarantees: Vec<&'static str>,
}

impl ScenarioChecks {
    pub(crate) fn of_job(job: &Job<'_>, class: &Class, operations: &Operations) -> Result<ScenarioChecks, OptionError> {
        let mut checks = ScenarioChecks::default();
        let offer = class.description.offers;
        for name in job.options.table_names(CHECK) {
            let error = |message: String| OptionError::at(&format!("{CHECK}.{name}"), message);
            let values = job.options.of_table(class.protocol.options, CHECK, name);
            let built_in = class.description.applicable_checks();
            let is_declared = class.protocol.checks.iter().any(|check| check.name == name);
            let (expression, command) = (values.text("expression"), values.words(COMMAND));
            let forms = [!expression.is_empty(), !command.is_empty(), values.flag("built-in")];
            if forms.iter().filter(|is_given| **is_given).count() != 1 {
                return Err(error("a check needs either an expression, a command or built-in = true".to_string()));
            }
            match (expression.as_str(), values.flag("built-in")) {
                (_, true) if !built_in.contains(&name) => {
                    let names = built_in.join(", ");
                    return Err(error(format!("no built-in check {name} applies to what the class offers, but only: {names}")));
                }
                (_, true) => checks.guarantees.extend((!is_declared).then_some(name)),
                _ if is_declared || built_in.contains(&name) || name == "answered" => {
                    return Err(error(format!("the class already has a check {name}; choose another name")));
                }
                ("", false) => {
                    refuse_shell_operators(COMMAND, &command).map_err(error)?;
                    checks.commands.push((name, command));
                }
                (text, false) => {
                    let kinds = operations.kinds().chain(offer.request_types().iter().copied()).collect();
                    checks.expressions.push((name, Expression::parse(text, Some(&kinds)).map_err(error)?));
                }
            }
        }
        Ok(checks)
    }
}
