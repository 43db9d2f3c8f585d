//! What each node runs: the programs, variables and files of its role.

use crate::operator::Steps;
use crate::options::invalid;
use quorate_engine::{NodeId, NodeSet, Roles};
use quorate_harness::hosted::COMMAND;
use quorate_harness::job::Job;
use quorate_harness::options::{OptionError, OptionValue};
use std::net::Ipv4Addr;
use std::path::{Component, Path};

pub(crate) const SERVER: &str = "server";
pub(crate) const FILES: &str = "files";
pub(crate) const ENVIRONMENT: &str = "environment";
pub(crate) const ROLE: &str = "role";

/// A list of words, with the path of the option that it came from.
#[derive(Clone)]
pub(crate) struct Words {
    pub(crate) option: &'static str,
    pub(crate) words: Vec<String>,
}

/// The options for one node.
#[derive(Clone)]
pub(crate) struct Duties {
    /// Either this or `server` may be empty.
    pub(crate) command: Words,
    pub(crate) server: Words,
    pub(crate) environment: Words,
    pub(crate) files: Words,
    pub(crate) steps: Steps,
}

impl Duties {
    pub(crate) fn has_server(&self) -> bool {
        !self.server.words.is_empty()
    }

    pub(crate) fn has_leader_command(&self) -> bool {
        !self.steps.leader.words.is_empty()
    }

    pub(crate) fn of_all_nodes(job: &Job<'_>) -> Result<Vec<Duties>, OptionError> {
        let roles = &job.setup.settings.roles;
        if let Some(name) = job.options.table_names(ROLE).find(|name| roles.get(name).is_none()) {
            let message = format!("no node has the role {name:?}; list its nodes under [roles], such as {name} = \"0..3\"");
            return Err(OptionError::at(&format!("{ROLE}.{name}"), message));
        }
        (0..job.setup.nodes).map(|node| Duties::of_node(job, roles.role_of(NodeId(node)), node)).collect()
    }

    fn of_node(job: &Job<'_>, role: Option<&str>, node: u32) -> Result<Duties, OptionError> {
        let [command, server, mut environment, files] = [COMMAND, SERVER, ENVIRONMENT, FILES].map(|option| {
            let own = role.map(|role| format!("{ROLE}.{role}.{option}")).and_then(|path| Some((job.options.get(&path)?, path)));
            match own {
                Some((OptionValue::Words(words), path)) => Words { option: quorate_harness::hosted::intern(&path), words },
                _ => Words { option, words: job.options.words(option) },
            }
        });
        let first_words = [&command, &server].map(|program| program.words.first());
        let runs_test = role.is_some_and(|role| crate::integration::runs_on(job.options, role));
        if first_words == [None, None] && !runs_test || first_words.iter().flatten().any(|word| word.is_empty()) {
            let whose = match role {
                _ if job.options.table_paths().is_empty() => String::new(),
                None if !job.setup.settings.roles.is_empty() => {
                    format!(" for node {node}, which has no role ([roles] lists nodes, not counts)")
                }
                _ => format!(" for node {node}"),
            };
            let message = format!("no program is named{whose}; write command = [\"./node\"] or [\"python3\", \"node.py\"]");
            return Err(invalid(command.option, message));
        }
        check_environment(&environment)?;
        let is_inside = |file: &str| Path::new(file).components().all(|part| matches!(part, Component::Normal(_)));
        if let Some(file) = files.words.iter().find(|file| file.is_empty() || !is_inside(file)) {
            let message = format!("{file:?} is no path within the scenario's folder; write one such as \"conf/server.conf\"");
            return Err(invalid(files.option, message));
        }
        let steps = Steps::of_node(job.options, role, !server.words.is_empty())?;
        environment.words.splice(..0, steps.login_variables());
        Ok(Duties { command, server, environment, files, steps })
    }
}

pub(crate) fn check_environment(environment: &Words) -> Result<(), OptionError> {
    match environment.words.iter().find(|entry| entry.is_empty() || entry.starts_with('=') || entry.contains('\0')) {
        Some(entry) => Err(invalid(environment.option, format!("{entry:?} is no variable; write \"NAME=value\" or \"NAME\""))),
        None => Ok(()),
    }
}

const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

pub(crate) fn address_of(node: NodeId) -> Ipv4Addr {
    Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + node.0)
}

/// The inverse of [`address_of`].
pub(crate) fn node_at(address: Ipv4Addr) -> NodeId {
    NodeId(address.to_bits() - FIRST_ADDRESS.to_bits())
}

/// Replaces `{node}`, `{name}` and `{address}`. `{all:TEXT}` and `{ROLE:TEXT}` become TEXT for each of those nodes, between commas.
/// Other braces stay.
pub(crate) fn expand(mut text: &str, node: NodeId, names: &[String], roles: &Roles) -> String {
    let value_of = |variable: &str| match variable {
        "node" => Some(node.0.to_string()),
        "name" => Some(names[node.index()].clone()),
        "address" => Some(address_of(node).to_string()),
        _ => {
            let (group, text) = variable.split_once(':')?;
            let nodes = roles.get(group).cloned().or_else(|| (group == "all").then(|| NodeSet::range(0, names.len() as u32)))?;
            Some(nodes.iter().map(|node| expand(text, node, names, roles)).collect::<Vec<_>>().join(","))
        }
    };
    let mut result = String::new();
    while let Some((before, rest)) = text.split_once('{') {
        let mut depth = 1;
        let end = rest.find(|character| {
            depth += i32::from(character == '{') - i32::from(character == '}');
            depth == 0
        });
        let replacement = end.and_then(|end| Some((value_of(&rest[..end])?, &rest[end + 1..])));
        let (value, after) = replacement.unwrap_or_else(|| ("{".to_string(), rest));
        result.extend([before, &value]);
        text = after;
    }
    result + text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_replaced_and_other_braces_stay() {
        let (names, roles) = (["a", "b", "c"].map(String::from), Roles::default().with("front", NodeSet::range(0, 1)));
        for (text, expected) in [
            ("{name}-{node}@{address}", "b-1@10.0.0.2"),
            ("{all:{name}=http://{address}:1}", "a=http://10.0.0.1:1,b=http://10.0.0.2:1,c=http://10.0.0.3:1"),
            ("replicaof {front:{address}} 6379", "replicaof 10.0.0.1 6379"),
            (r#"{"id": {node}, "x": {}} ${HOME} {back:{name}} {"#, r#"{"id": 1, "x": {}} ${HOME} {back:b} {"#),
        ] {
            assert_eq!(expand(text, NodeId(1), &names, &roles), expected);
        }
    }
}
