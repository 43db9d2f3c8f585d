//! Triggers, which start a fault when a given event happens in the run.

use crate::base::id::NodeSet;
use crate::base::time::{Nanos, format_duration};
use std::fmt;

/// Starts a fault when an event happens, rather than at a fixed time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trigger {
    pub event: TriggerEvent,
    /// Only events at these nodes count; `None` means all nodes.
    pub nodes: Option<NodeSet>,
    /// The occurrence of the event that starts the fault, counted from 1; `None` means every occurrence.
    pub occurrence: Option<u32>,
    /// Delay between the event and the fault, in ns. If 0, no other event happens in between.
    pub delay: Nanos,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TriggerEvent {
    /// A node reports a fact (a statement about itself, such as "elected") with this name.
    Fact(&'static str),
    /// A node sends a message of this kind to another node. A broadcast counts once per receiver.
    Sent(&'static str),
    /// A node handles a message of this kind from another node.
    Received(&'static str),
    /// A node starts a forced write (`fsync`).
    SyncStarted,
    /// A node's forced write is complete, but the node has not been notified yet.
    SyncCompleted,
}

impl fmt::Display for Trigger {
    /// Writes, for example, `"wrote" is stated by {0..3}, occurrence 2, plus 10ms`. With `{:#}`, node ranges are inclusive:
    /// `by 0-2`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.event {
            TriggerEvent::Fact(name) => write!(f, "\"{name}\" is stated")?,
            TriggerEvent::Sent(kind) => write!(f, "\"{kind}\" is sent")?,
            TriggerEvent::Received(kind) => write!(f, "\"{kind}\" is received")?,
            TriggerEvent::SyncStarted => f.write_str("a forced write begins")?,
            TriggerEvent::SyncCompleted => f.write_str("a forced write is complete")?,
        }
        match &self.nodes {
            Some(nodes) if f.alternate() => write!(f, " by {nodes:#}")?,
            Some(nodes) => write!(f, " by {{{nodes}}}")?,
            None => {}
        }
        match self.occurrence {
            None => f.write_str(", every time")?,
            Some(1) => {}
            Some(occurrence) => write!(f, ", occurrence {occurrence}")?,
        }
        if self.delay > 0 {
            write!(f, ", plus {}", format_duration(self.delay))?;
        }
        Ok(())
    }
}
