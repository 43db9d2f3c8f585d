//! The released [`MetricRef`] and [`MetricSource`] cannot grow, so they carry a measure of events only as its canonical name, which
//! is a call without parameters. This file parses that name again. The released `Scope` of the first parse has no roles or regions,
//! so only the second can resolve them.

use crate::arithmetic::{Cursor, ExpressionError, Parameters, tokenize};
use crate::events::{EventMeasure, EventScope, FUNCTIONS, NodeGroup, parse_call};
use crate::expect::{MetricRef, MetricSource};
use crate::metrics::Unit;
use crate::plan::{DEFAULT_CLASS, Plan, REGION_CLASSES, Region};
use quorate_harness::hosted::intern;

impl From<EventMeasure> for MetricRef {
    fn from(measure: EventMeasure) -> MetricRef {
        MetricRef::metric(intern(&measure.name), measure.unit)
    }
}

impl MetricRef {
    /// The function of a measure of events. A stored result has no plan with which to parse the name.
    fn function(&self) -> Option<&str> {
        self.name.split_once('(').map(|(function, _)| function).filter(|function| FUNCTIONS.contains(function))
    }

    pub(crate) fn is_time_of_events(&self) -> bool {
        self.unit == Unit::Seconds && self.function().is_some()
    }

    pub(crate) fn is_wait_for_events(&self) -> bool {
        self.unit == Unit::Seconds && matches!(self.function(), Some("first" | "spread" | "catch_up"))
    }

    pub(crate) fn counts_unfinished_waits(&self) -> bool {
        self.function().is_some() && self.name.contains("statistic = unfinished")
    }

    /// Whether this measures only a period of the run.
    pub(crate) fn has_period(&self) -> bool {
        self.name.contains("during = ")
    }
}

impl Plan {
    /// `None` if `metric` is neither a measure of events nor the rate of one. An error names a node or a group that the plan lacks.
    pub fn event_measure(&self, metric: &MetricRef) -> Option<Result<EventMeasure, ExpressionError>> {
        let MetricSource::Metric(name) = metric.of else { return None };
        name.split_once('(').filter(|(function, _)| FUNCTIONS.contains(function))?;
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
        let tokens = tokenize(name, &|_| false).ok()?;
        let mut cursor = Cursor::new(&tokens);
        parse_call(cursor.take(), &mut cursor, &scope)
    }
}
