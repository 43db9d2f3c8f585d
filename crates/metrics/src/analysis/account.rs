//! Splits the messages between replicas by why they were sent.

use quorate_engine::outcome::Outcome;
use quorate_engine::retries::Retries;
use quorate_engine::{ClosedForm, MessagePurpose};

/// `own`, `idle` and the retries add up to `messages.total`.
pub struct MessageAccount<'r> {
    pub own: u64,
    pub idle: u64,
    pub retries: Retries,
    /// The retries of all but heartbeats, whose repeats go on while nothing happens.
    pub retries_of_work: Retries,
    /// The part of `own` that no closed form covers, by kind.
    pub uncovered: Vec<(&'static str, u64)>,
    /// `None` unless it predicts at least one message.
    pub closed_form: Option<&'r ClosedForm>,
}

impl MessageAccount<'_> {
    pub fn of(outcome: &Outcome) -> MessageAccount<'_> {
        let (retries, form) = (&outcome.retries, outcome.closed_form.as_ref());
        let (mut own, mut idle, mut uncovered) = (0, 0, Vec::new());
        let mut retries_of_work = Retries::default();
        for (index, (kind, counts)) in outcome.ledger.by_kind().enumerate() {
            let first_sends = counts.sent - retries.of_kind(index).sent();
            if kind.role != MessagePurpose::Heartbeat {
                retries_of_work = retries_of_work.plus(retries.of_kind(index));
            }
            if kind.role == MessagePurpose::Heartbeat || form.is_some_and(|form| form.idle_kinds.contains(&kind.name)) {
                idle += first_sends;
            } else if kind.role != MessagePurpose::Client && first_sends > 0 {
                own += first_sends;
                if kind.role == MessagePurpose::Recovery || form.is_some_and(|form| form.uncovered_kinds.contains(&kind.name)) {
                    uncovered.push((kind.name, first_sends));
                }
            }
        }
        let closed_form = form.filter(|form| form.units > 0 && form.messages_per_unit > 0.0);
        MessageAccount { own, idle, retries: retries.total(), retries_of_work, uncovered, closed_form }
    }

    /// The messages other than idle ones, as a multiple of the closed form.
    pub fn over_closed_form(&self) -> Option<f64> {
        self.closed_form
            .map(|form| (self.own + self.retries_of_work.sent()) as f64 / (form.messages_per_unit * form.units as f64))
    }
}
