//! What `#[derive(NodeState)]` implements and calls.

use super::{Datum, State, StateVariable};

/// A node whose fields with `#[state]` are its declared state. Derive this, and write [`show_state!`](crate::show_state) in
/// `impl Actor`.
pub trait NodeState {
    /// One entry for each such field.
    const VARIABLES: &'static [StateVariable];

    /// The values of those fields.
    fn state_variables(&self) -> State;
}

/// Within `impl Actor` for a type that derives `NodeState` and `Debug`: declares its variables, and lets traces show all its fields.
#[macro_export]
macro_rules! show_state {
    () => {
        const STATE: &'static [$crate::state::StateVariable] = <Self as $crate::state::NodeState>::VARIABLES;

        fn declared_state(&self, _: &Self::Options) -> $crate::state::State {
            $crate::state::NodeState::state_variables(self)
        }

        $crate::show_fields!();
    };
}

/// In `(&&StateField(value)).convert_field()`, the compiler takes the first implementation below that fits the type.
pub struct StateField<'a, T>(pub &'a T);

pub trait ConvertStateField {
    /// `None` if the type has no conversion. The derive then reads the field like that of a fact.
    fn convert_field(&self) -> Option<Datum>;
}

impl<T: Clone + Into<Datum>> ConvertStateField for &StateField<'_, T> {
    fn convert_field(&self) -> Option<Datum> {
        Some(self.0.clone().into())
    }
}

impl<T> ConvertStateField for StateField<'_, T> {
    fn convert_field(&self) -> Option<Datum> {
        None
    }
}
