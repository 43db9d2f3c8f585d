//! Resolves a measure of events against a plan. Its roles, regions and classes of links are known only once the whole scenario is
//! read, and each seed may draw other ones.

use super::{DEFAULT_CLASS, Plan, REGION_CLASSES, Region};
use crate::arithmetic::{Cursor, ExpressionError, Parameters, tokenize};
use crate::events::{EventMeasure, EventScope, NodeGroup, parse_call};
use crate::expect::MetricRef;

impl Plan {
    /// `None` if `metric` is neither a measure of events nor the rate of one. An error names a node or a group that the plan lacks.
    pub fn event_measure(&self, metric: &MetricRef) -> Option<Result<EventMeasure, ExpressionError>> {
        let call = metric.event_call()?;
        let roles = self.settings.roles.iter().map(|(name, nodes)| NodeGroup { function: "role", name, nodes });
        let regions = self.regions.iter().flat_map(|Region { name, nodes }| {
            [name.as_str(), Region::region_part(name)].map(|name| NodeGroup { function: "region", name, nodes })
        });
        let groups: Vec<_> = roles.chain(regions).collect();
        let of_regions = REGION_CLASSES.into_iter().filter(|_| !self.regions.is_empty());
        let named = self.network.links.iter().map(|entry| entry.name.as_str());
        let link_classes: Vec<&str> = of_regions.chain(named).chain([DEFAULT_CLASS]).collect();
        let constants = &Parameters::default();
        let scope = EventScope {
            protocol: self.protocol.0,

            constants,
            nodes: self.nodes,

            groups: Some(&groups),
            link_classes: Some(&link_classes),
        };
        let tokens = tokenize(call.text, &|_| false).ok()?;
        let mut cursor = Cursor::new(&tokens);
        parse_call(cursor.take(), &mut cursor, &scope)
    }
}
