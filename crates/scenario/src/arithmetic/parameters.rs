//! Stores the evaluated parameters of a scenario. Tracks which parameters are read, so that the parser can report an override
//! that has no effect.

use super::token::Token;
use super::{Dimension, ExpressionError, NameResolver, Quantity, Rational};
use crate::suggest::did_you_mean;
use quorate_engine::collections::ChunkMap;
use std::cell::{Cell, RefCell};

/// A scenario's parameters, in definition order.
#[derive(Clone, Default, Debug)]
pub struct Parameters {
    parameters: Vec<Parameter>,
    index_by_name: ChunkMap<String, usize>,
    /// The values of the keys `timer-scale`, `nodes` and `duration`, which the keys that are parsed later may use.
    top_level_values: RefCell<Vec<(&'static str, Quantity)>>,
}

#[derive(Clone, Debug)]
struct Parameter {
    name: String,
    value: Quantity,
    is_used: Cell<bool>,
}

impl Parameters {
    /// Panics if the name is already defined.
    pub(crate) fn add(&mut self, name: &str, value: Quantity) {
        let previous_index = self.index_by_name.insert(name.to_string(), self.parameters.len());
        assert!(previous_index.is_none(), "the parameter {name} was added twice");
        self.parameters.push(Parameter { name: name.to_string(), value, is_used: Cell::new(false) });
    }

    /// Returns the value of a parameter and marks it as used.
    pub(crate) fn get(&self, name: &str) -> Option<Quantity> {
        let parameter = &self.parameters[*self.index_by_name.get(name)?];
        parameter.is_used.set(true);
        Some(parameter.value)
    }

    /// Lets later expressions use a key of the top level. A parameter of the same name takes precedence.
    pub(crate) fn add_top_level(&self, key: &'static str, value: u64, dimension: Dimension) {
        let value = Rational::from_integer(value.into()).expect("a fraction holds any u64");
        self.top_level_values.borrow_mut().push((key, Quantity { value, dimension }));
    }

    fn top_level(&self, name: &str) -> Option<Quantity> {
        self.top_level_values.borrow().iter().find(|(key, _)| *key == name).map(|(_, value)| *value)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.index_by_name.contains_key(name)
    }

    pub(crate) fn is_used(&self, name: &str) -> bool {
        self.index_by_name.get(name).is_some_and(|&index| self.parameters[index].is_used.get())
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.parameters.iter().map(|parameter| parameter.name.as_str())
    }

    pub(crate) fn to_list(&self) -> Vec<(String, Quantity)> {
        self.parameters.iter().map(|parameter| (parameter.name.clone(), parameter.value)).collect()
    }
}

const NUMBERS_ONLY: &str =
    "a parameter is a number, with or without a unit; to change any other value, use --set or --vary on its key";

/// Resolves the names in scenario values, where parameters, `timer-scale`, `nodes` and `duration` are in scope.
impl NameResolver for Parameters {
    fn value(&self, name: &str) -> Option<Quantity> {
        self.get(name).or_else(|| self.top_level(name))
    }

    fn is_known(&self, name: &str) -> bool {
        self.has(name) || self.top_level(name).is_some()
    }

    fn unknown_name_error(&self, token: &Token<'_>) -> ExpressionError {
        let suggestion = did_you_mean(token.text, self.names());
        let error = token.error(format!("unknown parameter {}{suggestion}", token.describe()));
        let names: Vec<&str> = self.names().collect();
        match (names.is_empty(), names.len() > NAMES_LISTED_MAX) {
            _ if ["true", "false"].contains(&token.text) => error.with_help(NUMBERS_ONLY),
            _ if token.text == "nodes" => {
                error.with_help("nodes is not known yet; write nodes = \"n\", and n under [parameters]")
            }
            _ if token.text == "n" && self.is_known("nodes") => error.with_help("write nodes for the number of nodes"),
            (true, _) => error.with_help(format!("define it: [parameters] {} = …; it is a number, never a text", token.text)),
            (false, true) => error.with_help(format!("there are {} parameters", names.len())),
            (false, false) => error.with_help(format!("parameters: {}", names.join(", "))),
        }
    }

    fn result_noun(&self) -> &'static str {
        "value"
    }

    fn operand_nouns(&self) -> &'static str {
        "a number or a parameter"
    }
}

/// Maximum number of parameter names that an error message lists.
const NAMES_LISTED_MAX: usize = 40;
