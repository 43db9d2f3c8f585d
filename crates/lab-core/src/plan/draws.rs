//! The key `draw` of a scenario.

use super::Plan;
use quorate_engine::attachment::Attachment;
use quorate_harness::registry::Registry;
use serde_json::Value;

/// The keys that the seeds of a scenario draw.
#[derive(Clone, Debug)]
pub(crate) struct Draws {
    /// Those whose values follow from their declarations, by their paths.
    pub(crate) keys: Vec<String>,
    /// Those whose values the scenario lists.
    pub(crate) listed: Vec<(String, Vec<Value>)>,
    pub(crate) registry: Registry,
}

impl PartialEq for Draws {
    fn eq(&self, other: &Draws) -> bool {
        self.keys == other.keys && self.listed == other.listed
    }
}

impl Plan {
    pub(crate) fn draws(&self) -> Option<&Draws> {
        self.links.settings().draws.get()
    }

    pub(crate) fn with_attachment(self, attachment: Attachment) -> Plan {
        let mut settings = self.links.settings().clone();
        settings.draws = attachment;
        Plan { links: self.links.with_settings(settings), ..self }
    }
}
