//! Exposes the linearizability search to other checkers. The caller expresses a history as atomic steps over a set of registers.

use super::object::ObjectGroup;
use super::objects::register::{Op, Register};
use super::order::{RealTime, Times};
use super::search::{DynSearch, Entry, Search, SearchStatus};
use crate::budget::{Budget, Exhausted};
use crate::history::Value;

/// A group of register accesses that takes effect atomically.
pub(crate) struct Step {
    /// The step takes effect between `invoke` and `response`. Without a response, it takes effect at any time after `invoke`, or
    /// never.
    pub(crate) invoke: i64,
    pub(crate) response: Option<i64>,
    /// The accesses in order, each with the index of its register.
    pub(crate) accesses: Vec<(u32, Access)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    /// The register must hold this value.
    Read(Value),
    Write(Value),
}

/// Whether the steps have a linearization in which all reads are correct. `steps` must be sorted by invocation.
pub(crate) fn have_order(initial_values: &[Value], steps: Vec<Step>, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
    let convert = |(register, access)| match access {
        Access::Read(value) => (register, Op::Read(value)),
        Access::Write(value) => (register, Op::Write(value)),
    };
    let entry = |(Step { invoke, response, accesses }, source)| Entry {
        op: accesses.into_iter().map(convert).collect(),
        times: Times { process: 0, invoke, response },
        source,
    };
    let registers = initial_values.iter().map(|value| Register::new(*value)).collect();
    let entries = steps.into_iter().zip(0..).map(entry).collect();
    let mut search = Search::<_, RealTime>::new(ObjectGroup::new(registers, Vec::new()), entries);
    Ok(search.run(budget, u64::MAX, 0)? == SearchStatus::OrderFound)
}
