//! Spells out the requests that a program's clients have drawn, so that each keeps its values when others are removed.

use quorate_engine::workload::ClientOperation;
use quorate_scenario::plan::{KeyChoice, Plan};
use serde_json::Value;

/// Adds bodies to those of a plan. The plan must be rebuilt afterwards.
pub struct Bodies(Vec<String>);

impl Bodies {
    pub fn of(plan: &Plan) -> Bodies {
        Bodies(plan.settings.request_bodies.to_vec())
    }

    /// Gives the operation this body, unless it is null.
    pub fn assign(&mut self, operation: &mut ClientOperation, body: &Value) {
        if body.is_null() {
            return;
        }
        *operation = ClientOperation::Body { index: self.0.len() as u32, is_read: operation.is_read() };
        self.0.push(body.to_string());
    }

    /// Gives each entry of the plan that stands for one update its body. `sent` has the body of each operation of the run.
    pub(super) fn assign_planned(&mut self, plan: &mut Plan, sent: &Value) {
        let mut is_taken = vec![false; plan.workload.len()];
        for entry in plan.asks.iter_mut().filter(|entry| entry.ask.is_update() && entry.key_choice == KeyChoice::Given) {
            let is_single = entry.count == 1 && entry.from.len() == 1;
            let is_its = |number: &usize| {
                let planned = &plan.workload[*number];
                !is_taken[*number] && planned.at == entry.at && planned.ask == entry.ask && entry.from.contains(planned.to)
            };
            if let Some(number) = (0..plan.workload.len()).find(is_its).filter(|_| is_single) {
                is_taken[number] = true;
                self.assign(&mut entry.ask, &sent[number]);
            }
        }
    }

    pub fn store(self, plan: &mut Plan) {
        plan.settings.request_bodies = self.0.into();
    }
}
