//! The commands with which an operator sets servers up, waits for them, finds their leader and disturbs them.
//!
//! `setup` fills a node's folder outside the run, and `cache` keeps the result. All other commands run on the node's machine, where
//! [`crate::node`] starts them. `faults` has the schedule of those that are faults.

mod cache;
mod faults;
mod setup;
mod tree;

pub use cache::cache_folder;
pub(crate) use faults::{FaultCommands, METRICS, Target, has_fault_commands};

use crate::command::SHELL_OPERATORS;
use crate::options::{has_node, invalid};
use crate::roles::{Duties, ROLE, Words};
use quorate_harness::hosted::intern;
use quorate_harness::options::conditions::custom;
use quorate_harness::options::{OptionError, OptionRules, OptionValue, Values};

const SETUP: &str = "setup";
const CLONE: &str = "clone";
const BOOTSTRAP: &str = "bootstrap";
const READY: &str = "ready";
const LEADER: &str = "leader";
const USER: &str = "user";

/// The operator's commands for one node. Each may be empty.
#[derive(Clone)]
pub(crate) struct Steps {
    pub(crate) setup: Words,
    pub(crate) clone: Words,
    pub(crate) bootstrap: Words,
    pub(crate) ready: Words,
    pub(crate) leader: Words,
    /// One name, or none.
    pub(crate) user: Words,
}

impl Steps {
    /// A node without a server has only the steps of its role.
    pub(crate) fn of_node(options: &Values, role: Option<&str>, has_server: bool) -> Result<Steps, OptionError> {
        let [setup, clone, bootstrap, ready, leader, user] = [SETUP, CLONE, BOOTSTRAP, READY, LEADER, USER].map(|key| {
            let own = role.map(|role| format!("{ROLE}.{role}.{key}")).filter(|path| options.get(path).is_some());
            let words = match options.get(own.as_deref().unwrap_or(key)).filter(|_| has_server || own.is_some()) {
                Some(OptionValue::Words(words)) => words,
                Some(OptionValue::Text(text)) if !text.is_empty() => vec![text],
                _ => Vec::new(),
            };
            Words { option: own.map_or(key, |path| intern(&path)), words }
        });
        [&setup, &clone, &bootstrap, &ready, &leader].into_iter().try_for_each(check_command)?;
        Ok(Steps { setup, clone, bootstrap, ready, leader, user })
    }

    fn given(&self) -> impl Iterator<Item = &Words> {
        let all = [&self.setup, &self.clone, &self.bootstrap, &self.ready, &self.leader, &self.user];
        all.into_iter().filter(|step| !step.words.is_empty())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.given().next().is_none()
    }

    /// Whether the run has to wait for this node.
    pub(crate) fn delays_run(&self) -> bool {
        [&self.clone, &self.bootstrap, &self.ready].iter().any(|step| !step.words.is_empty())
    }

    /// The variables that a login sets.
    pub(crate) fn login_variables(&self) -> impl Iterator<Item = String> {
        self.user.words.iter().flat_map(|name| [format!("USER={name}"), format!("LOGNAME={name}")])
    }
}

fn check_command(command: &Words) -> Result<(), OptionError> {
    if command.words.first().is_some_and(String::is_empty) {
        return Err(invalid(command.option, "the program's name is empty; write a list such as [\"sh\", \"step.sh\"]"));
    }
    match command.words.iter().find(|word| SHELL_OPERATORS.contains(&word.as_str())) {
        Some(word) => {
            Err(invalid(command.option, format!("only a shell understands {word}; write [\"sh\", \"-c\", \"a {word} b\"]")))
        }
        None => Ok(()),
    }
}

pub(crate) fn declare_rules(rules: &mut OptionRules) {
    macro_rules! require_heirs {
        ($($key:ident: $step:ident),*) => {$(
            rules.require($key, custom("a server whose role does not replace it", |scope| {
                has_node(scope, |node| node.has_server() && node.steps.$step.option == $key)
            }));
        )*};
    }
    require_heirs!(SETUP: setup, CLONE: clone, BOOTSTRAP: bootstrap, READY: ready, LEADER: leader, USER: user);
    rules.require("ready-within", custom("clone, bootstrap or ready", |scope| has_node(scope, |node| node.steps.delays_run())));
    for option in ["leader-every", crate::options::LEADER_QUORUM] {
        rules.require(option, custom("leader", |scope| has_node(scope, Duties::has_leader_command)));
    }
    faults::declare_rules(rules);
}
