//! Rebuilds the names that a scenario's expressions can use from its plan.

use super::Plan;
use crate::arithmetic::Parameters;
use crate::expect::{Names, Place, Scope};
use quorate_harness::options::Values;

/// Owns the values that a [`Scope`] refers to.
pub struct PlanScope<'a> {
    plan: &'a Plan,
    parameters: Parameters,
    /// The options that are not randomised per seed.
    fixed_options: Values,
}

impl<'a> PlanScope<'a> {
    pub fn of(plan: &'a Plan) -> PlanScope<'a> {
        let mut parameters = Parameters::default();
        plan.parameters.iter().for_each(|(name, value)| parameters.add(name, *value));
        let mut fixed_options = plan.options.clone();
        plan.drawn.iter().for_each(|(name, _)| fixed_options.remove(name));
        PlanScope { plan, parameters, fixed_options }
    }

    pub fn scope(&self) -> Scope<'_> {
        let PlanScope { plan, parameters, fixed_options } = self;
        Scope {
            protocol: plan.protocol.0,
            options: fixed_options,
            nodes: plan.nodes,
            parameters,
            rtt: plan.network.rtt(),
            duration: plan.duration,
        }
    }

    pub fn names(&self, place: Place) -> Names<'_> {
        Names::new(place, Some(self.scope()), &self.plan.measures)
    }
}
