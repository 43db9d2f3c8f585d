//! The state that a protocol declares: named values, in the words of its paper. Traces show them, measures read them, and a
//! scenario's `[initial]` may give them.
//!
//! ```
//! # use quorate_engine::state::{Datum, State, StateVariable};
//! const STATE: &[StateVariable] = &[StateVariable::new("log", "The term of each entry.").initial()];
//!
//! let state = State::default().with("log", Datum::list([1_u64, 1, 2]));
//! assert_eq!(state.to_string(), "log [1, 1, 2]");
//! assert_eq!(state.get("log").items().unwrap()[2].integer::<u64>(), Ok(2));
//! ```

pub mod derived;
pub mod initial;
pub mod log;
mod values;

pub use crate::base::datum::Datum;
use crate::base::id::NodeId;
pub use derived::NodeState;
pub use initial::{InitialError, past_operation};
use std::fmt;

/// Within `impl Actor` for a type that is `Debug`: lets traces show all its fields.
#[macro_export]
macro_rules! show_fields {
    () => {
        fn private_fields(&self, _: &Self::Options) -> Option<String> {
            Some(format!("{self:?}"))
        }
    };
}

/// An entry of [`Actor::STATE`](crate::Actor::STATE).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct StateVariable {
    pub name: &'static str,
    pub doc: &'static str,
    /// Whether `[initial]` may give it.
    pub is_initial: bool,
    /// Whether the first value at any node is that of all nodes for ever. In a map, that holds for each entry.
    pub is_decision: bool,
    /// All its values, if they are a few words. Measures then refuse any other.
    pub words: &'static [&'static str],
}

impl StateVariable {
    pub const fn new(name: &'static str, doc: &'static str) -> StateVariable {
        StateVariable { name, doc, is_initial: false, is_decision: false, words: &[] }
    }

    #[must_use]
    pub const fn initial(self) -> StateVariable {
        StateVariable { is_initial: true, ..self }
    }

    #[must_use]
    pub const fn one_of(self, words: &'static [&'static str]) -> StateVariable {
        StateVariable { words, ..self }
    }

    #[must_use]
    pub const fn decision(self) -> StateVariable {
        StateVariable { is_decision: true, ..self }
    }
}

/// The values of one node's variables.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct State(Vec<(&'static str, Datum)>);

/// Only a NaN differs from itself, which makes a state look changed.
impl Eq for State {}

impl State {
    /// Adds or replaces a value.
    #[must_use]
    pub fn with(self, name: &'static str, value: impl Into<Datum>) -> State {
        self.with_datum(name, value.into())
    }

    fn with_datum(mut self, name: &'static str, value: Datum) -> State {
        match self.0.iter_mut().find(|(known, _)| *known == name) {
            Some((_, old)) => *old = value,
            None => self.0.push((name, value)),
        }
        self
    }

    /// [`Datum::Null`] if the state has no such variable.
    pub fn get(&self, name: &str) -> &Datum {
        self.iter().find(|(known, _)| *known == name).map_or(&Datum::Null, |(_, value)| value)
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&'static str, &Datum)> {
        self.0.iter().map(|(name, value)| (*name, value))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Converts a variable of an initial state, if it is given.
    ///
    /// # Errors
    /// If `read` fails.
    pub fn read<T>(
        &self,
        node: NodeId,
        name: &'static str,
        read: impl FnOnce(&Datum) -> Result<T, String>,
    ) -> Result<Option<T>, InitialError> {
        let value = Some(self.get(name)).filter(|value| **value != Datum::Null);
        value.map(read).transpose().map_err(|message| InitialError::new(node, name, message))
    }
}

impl FromIterator<(&'static str, Datum)> for State {
    fn from_iter<I: IntoIterator<Item = (&'static str, Datum)>>(values: I) -> State {
        values.into_iter().fold(State::default(), |state, (name, value)| state.with_datum(name, value))
    }
}

/// Leaves out empty values. A precision shortens lists and maps, as for [`Datum`].
impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (name, value)) in self.iter().filter(|(_, value)| !value.is_empty()).enumerate() {
            write!(f, "{}{name} ", if index == 0 { "" } else { ", " })?;
            value.fmt(f)?;
        }
        Ok(())
    }
}
