//! The expectations of a plan that do not apply. [`Plan::expectations`] has only those that do, so no judge sees the others.

use super::Plan;
use crate::expect::{Expectation, NotApplied};

#[derive(Clone, PartialEq, Debug)]
pub struct SetAside {
    pub listed: NotApplied,
    /// The index in `[expect]`.
    pub(crate) index: usize,
    /// `None` if the text means nothing with these settings, as when another protocol lacks its metric.
    pub(crate) expectation: Option<Expectation>,
    /// Whether `unchanged` is the only false clause.
    pub(crate) meets_conditions: bool,
}

impl SetAside {
    /// A search changes keys in order to learn where the expectations hold, so `unchanged` does not count there.
    pub fn binds_search(&self) -> bool {
        self.meets_conditions && self.expectation.is_some()
    }
}

impl Plan {
    /// The name and the whole text of each entry of `[expect]`.
    pub(crate) fn written_expectations(&self) -> Vec<(String, String)> {
        let write = |name: &str, claim: &str| {
            let proviso = self.provisos.iter().find(|(owner, _)| owner == name);
            (name.to_string(), proviso.map_or_else(|| claim.to_string(), |(_, proviso)| proviso.after(claim)))
        };
        let applied = self.expectations.iter().map(|expectation| write(&expectation.name, &expectation.text)).collect();
        // A caller may have added an expectation of the same name.
        let is_free = |name: &str| self.expectations.iter().all(|expectation| expectation.name != name);
        self.in_file_order(applied, |SetAside { listed, .. }| is_free(&listed.name).then(|| write(&listed.name, &listed.text)))
    }

    fn in_file_order<T>(&self, mut items: Vec<T>, item_of: impl Fn(&SetAside) -> Option<T>) -> Vec<T> {
        let mut skipped = 0;
        for entry in &self.set_aside {
            match item_of(entry) {
                Some(item) => items.insert((entry.index - skipped).min(items.len()), item),
                None => skipped += 1,
            }
        }
        items
    }

    pub fn not_applied(&self) -> Vec<NotApplied> {
        self.set_aside.iter().map(|entry| entry.listed.clone()).collect()
    }

    /// Those of [`Plan::not_applied`] that a search applies nevertheless.
    pub fn applied_by_search(&self) -> Vec<NotApplied> {
        self.set_aside.iter().filter(|entry| entry.binds_search()).map(|entry| entry.listed.clone()).collect()
    }

    /// A bound that the user names applies despite its clause `unchanged`.
    pub fn applying_named(self, property: Option<&str>) -> Plan {
        let is_set_aside = self.applied_by_search().iter().any(|entry| Some(entry.name.as_str()) == property);
        if is_set_aside { self.ignoring_changes() } else { self }
    }

    /// The expectations, and the bounds that do not apply. Figures and tables can show the values of both.
    pub fn measured_expectations(&self) -> Vec<Expectation> {
        let bound = |entry: &SetAside| entry.expectation.clone().filter(|expectation| expectation.claim.check().is_none());
        self.in_file_order(self.expectations.clone(), bound)
    }

    /// The plan that the scenario would have without its clauses `unchanged`.
    pub fn ignoring_changes(mut self) -> Plan {
        let applied = std::mem::take(&mut self.expectations);
        self.expectations = self.in_file_order(applied, |entry| entry.expectation.clone().filter(|_| entry.binds_search()));
        self.set_aside.retain(|entry| !entry.binds_search());
        for (name, proviso) in &mut self.provisos {
            proviso.unchanged.take_if(|_| self.set_aside.iter().all(|entry| entry.listed.name != *name));
        }
        self
    }
}
