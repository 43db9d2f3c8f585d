//! The number of messages that a protocol should need.

/// The messages for each unit of work according to a protocol's formula, and the units that a run has done. A report compares
/// all messages except idle ones with it, and names the cause if there are more than 1.1 times as many.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct ClosedForm {
    /// A unit of work, such as "commit".
    pub unit: &'static str,
    /// A mean, if the units differ.
    pub messages_per_unit: f64,
    /// The number of units done.
    pub units: u64,
    /// The kinds of message that the formula does not cover, such as those of elections.
    pub uncovered_kinds: Vec<&'static str>,
    /// The kinds of message that nodes send even without work, although they are no heartbeats.
    pub idle_kinds: Vec<&'static str>,
    /// Why this run may need more first transmissions than the formula.
    pub excess_reason: Option<String>,
}

/// No value is NaN.
impl Eq for ClosedForm {}

impl ClosedForm {
    /// A mean over no units may be NaN, and counts as 0.
    pub fn new(unit: &'static str, messages_per_unit: f64, units: u64) -> ClosedForm {
        ClosedForm {
            unit,
            messages_per_unit: messages_per_unit.max(0.0),
            units,
            uncovered_kinds: Vec::new(),
            idle_kinds: Vec::new(),
            excess_reason: None,
        }
    }

    /// Adds to [`ClosedForm::uncovered_kinds`].
    #[must_use]
    pub fn without(mut self, kinds: &[&'static str]) -> ClosedForm {
        self.uncovered_kinds.extend(kinds);
        self
    }

    /// Adds to [`ClosedForm::idle_kinds`].
    #[must_use]
    pub fn idle(mut self, kinds: &[&'static str]) -> ClosedForm {
        self.idle_kinds.extend(kinds);
        self
    }

    /// Sets [`ClosedForm::excess_reason`]: a clause that follows "because", and names the key that decides it.
    #[must_use]
    pub fn exceeded_because(self, reason: impl Into<String>) -> ClosedForm {
        ClosedForm { excess_reason: Some(reason.into()), ..self }
    }
}
