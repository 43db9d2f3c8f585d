//! A recorded editing session, which a scenario can replay.

use quorate_engine::workload::TextEdit;

/// A recorded editing session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EditingSession {
    /// Number of agents, which are numbered from 0.
    pub agents: u32,
    /// The transactions of all agents, in causal order.
    pub transactions: Vec<SessionTransaction>,
    /// The final text.
    pub end: String,
}

/// Edits that an agent made together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SessionTransaction {
    /// The agent that made the edits.
    pub agent: u32,
    /// Version vector: for each agent, the number of its transactions that causally precede this transaction.
    pub seen: Vec<u32>,
    /// The edits in order. Each edit applies to the result of the previous edit.
    pub edits: Vec<TextEdit>,
}
