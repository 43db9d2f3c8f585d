//! The declared state.

use super::instances::Open;
use super::message::{Id, Value};
use super::replica::Replica;
use crate::ballot::value_of;
use quorate_engine::state::{Datum, State, StateVariable};

pub(super) const VARIABLES: &[StateVariable] = &[
    StateVariable::new(
        "open",
        "By uncommitted instance, its `phase` and the ballot `promised`. \"n0#2\" is the second instance of n0.",
    ),
    StateVariable::new(
        "committed",
        "By instance, \"no-op\", or the `value` and the last dependency at each coordinator (`deps`).",
    )
    .decision(),
    StateVariable::new("blocked", "The committed instances that wait for a dependency."),
    StateVariable::new("data", "The state machine, by key."),
];

pub(super) fn declare(replica: &Replica) -> State {
    let open = replica.instances.open.iter().map(|(id, open)| (id.to_string(), progress(open)));
    let committed = replica.instances.committed.sorted().map(|(id, value)| (id.to_string(), to_datum(value)));
    State::default()
        .with("open", Datum::map(open))
        .with("committed", Datum::map(committed))
        .with("blocked", Datum::list(replica.executor.unexecuted().map(|id| id.to_string())))
        .with("data", replica.machine.to_datum())
}

fn progress(open: &Open) -> Datum {
    let phase = match (&open.accepted, &open.pre_accepted) {
        (Some(_), _) => "accepted",
        (_, Some(_)) => "pre-accepted",
        _ => "initial",
    };
    Datum::map([("phase", Datum::from(phase)), ("promised", open.promised.into())])
}

pub(super) fn to_datum(value: &Value) -> Datum {
    let Some(command) = &value.command else { return "no-op".into() };
    let deps = value.deps.iter().map(|(origin, number)| Id { origin, number }.to_string());
    Datum::map([("value", value_of(command)), ("deps", Datum::list(deps))])
}
