//! Collects every record that reaches a disk. The checks judge these records, so they need not trust a node's memory, and they
//! also cover nodes that are down at the end.

use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Disks<R> {
    /// In the order in which they became durable.
    pub records: Vec<(NodeId, R)>,
}

impl<R> Default for Disks<R> {
    fn default() -> Disks<R> {
        Disks { records: Vec::new() }
    }
}

impl<A: Actor> Monitor<A> for Disks<A::Record> {
    const PROPERTIES: &'static [&'static str] = &[];

    fn fact(&mut self, _: &A::Options, _: NodeId, _: &A::Fact) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn durable(&mut self, node: NodeId, records: &[A::Record]) {
        self.records.extend(records.iter().map(|record| (node, record.clone())));
    }
}
