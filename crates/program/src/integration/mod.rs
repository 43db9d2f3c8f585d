//! Integration tests: plain commands that run once on a node, beside its server, and whose exit status is a check.
//!
//! `schedule` decides when and where a test starts, `folder` gives it its files, and `verdict` judges it.

mod folder;
mod schedule;
mod verdict;

pub use folder::files_of_tests;
pub(crate) use folder::{is_inside, list};
pub(crate) use schedule::await_triggered_faults;
pub(crate) use verdict::{Progress, judge_tests};

use crate::options::{FIELDS, invalid};
use crate::roles::{ENVIRONMENT, FILES, Words, check_environment};
use quorate_engine::time::Nanos;
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::hosted::{CHECK, intern};
use quorate_harness::job::Job;
use quorate_harness::options::conditions::custom;
use quorate_harness::options::{OptionError, OptionRules, OptionValue, Values};

const CLIENT: &str = "client";
const AT: &str = "at";
const AFTER_FAULTS: &str = "after-faults";
const ON: &str = "on";
const TIMEOUT: &str = "timeout";

/// A table `check.NAME` with a `client`, and what has become of it in the run.
pub(crate) struct Test {
    pub(crate) name: &'static str,
    pub(crate) client: Words,
    environment: Words,
    files: Words,
    /// The earliest start.
    at: Nanos,
    /// How long after the last fault it starts, if it waits for that.
    after_faults: Option<Nanos>,
    /// When the last fault is due that is a command.
    last_command: Time,
    timeout: Option<Nanos>,
    /// The nodes on which it may run.
    candidates: NodeSet,
    node: NodeId,
    /// On the node's monotonic clock.
    start: u64,
    pub(crate) progress: Progress,
}

/// The name and the options of each table that has a `client`.
fn tables(options: &Values) -> impl Iterator<Item = (&'static str, Values)> {
    let all = options.table_names(CHECK).map(|name| (name, options.of_table(FIELDS, CHECK, name)));
    all.filter(|(_, table)| !table.is_omitted(CLIENT))
}

pub(crate) fn has_tests(options: &Values) -> bool {
    tables(options).next().is_some()
}

/// Whether a test names the role, whose nodes then need no other program.
pub(crate) fn runs_on(options: &Values, role: &str) -> bool {
    tables(options).any(|(_, table)| table.text(ON) == role)
}

pub(crate) fn declare_rules(rules: &mut OptionRules) {
    let has_client = custom("a client", |scope| scope.value(CLIENT) != OptionValue::Words(Vec::new()));
    for key in [AT, AFTER_FAULTS, ON, TIMEOUT, ENVIRONMENT, FILES] {
        rules.require(intern(&format!("{CHECK}.NAME.{key}")), has_client.clone());
    }
}

impl Test {
    /// `last_command` is when the last command of the tables `fault.NAME` is due.
    pub(crate) fn all_of_job(job: &Job<'_>, last_command: Time) -> Result<Vec<Test>, OptionError> {
        tables(job.options).map(|(name, table)| Test::of_table(job, name, &table, last_command)).collect()
    }

    fn of_table(job: &Job<'_>, name: &'static str, table: &Values, last_command: Time) -> Result<Test, OptionError> {
        let path = |key: &str| intern(&format!("{CHECK}.{name}.{key}"));
        let [client, environment, files] =
            [CLIENT, ENVIRONMENT, FILES].map(|key| Words { option: path(key), words: table.words(key) });
        if client.words.first().is_none_or(String::is_empty) {
            return Err(invalid(client.option, "no program is named; write client = [\"sh\", \"test.sh\"]"));
        }
        check_environment(&environment)?;
        if let Some(file) = files.words.iter().find(|file| !folder::is_inside(file)) {
            let message = format!("{file:?} is no path within the scenario's folder; write one such as \"tests/data\"");
            return Err(invalid(files.option, message));
        }
        let role = table.text(ON);
        let no_role = || invalid(path(ON), format!("no node has the role {role:?}; name one of [roles], such as tester = 3"));
        let candidates = match table.is_omitted(ON) {
            true => NodeSet::range(0, job.setup.nodes),
            false => job.setup.settings.roles.get(&role).cloned().ok_or_else(no_role)?,
        };
        let mut test = Test {
            name,
            client,
            environment,
            files,
            at: table.duration(AT),
            last_command,
            after_faults: (table.is_omitted(AT) || !table.is_omitted(AFTER_FAULTS)).then(|| table.duration(AFTER_FAULTS)),
            timeout: Some(table.duration(TIMEOUT)).filter(|timeout| *timeout > 0),
            candidates,
            node: NodeId(0),
            start: 0,
            progress: Progress::default(),
        };
        test.schedule_by_plan(job.setup);
        Ok(test)
    }
}
