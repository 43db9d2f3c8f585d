//! The cost of periodic rounds: one in each interval, with at most `fanout` distinct peers (Demers et al. 1987, §1.3).

use super::starts_handler;
use crate::gossip::options::{Mode, Rounds};
use quorate::costs::SharedTimers;
use quorate::costs::{Repeats, at_most};
use quorate::prelude::*;

/// For replicas that exchange whole states in each round.
pub fn closed_form_of_rounds(rounds: &Rounds, nodes: u32, report: &Report) -> ClosedForm {
    let contacts = f64::from((rounds.fanout as u32).min(nodes.saturating_sub(1)));
    let messages = if rounds.mode == Mode::Push { contacts } else { 2.0 * contacts };
    let round_count = report.outcome.ended.0.div_ceil(rounds.interval).saturating_mul(u64::from(nodes));
    ClosedForm::new("round of a replica", messages, round_count)
}

/// Judges [`Cost::Idle`] and [`Cost::Waits`].
#[derive(Default)]
pub struct RoundAudit {
    starts: Repeats<NodeId>,
    timers: SharedTimers,
    /// The peers that the running handler has contacted. `None` unless it handles a timer.
    contacted: Option<ChunkSet<NodeId>>,
}

impl RoundAudit {
    /// Takes every event of the run.
    pub fn observe<A: Actor>(&mut self, step: &Step<'_, A>, event: CostEvent<'_, A>, interval: Nanos, audit: &mut Audit) {
        self.timers.observe(step, event, |_| Some((interval, "interval")), audit);
        if starts_handler(event) {
            self.contacted = matches!(event, CostEvent::Timer(_)).then(ChunkSet::new);
        }
        if let CostEvent::Restart = event {
            self.starts.forget(&step.node);
        }
    }

    pub fn is_in_round(&self) -> bool {
        self.contacted.is_some()
    }

    /// Judges the message that opens an exchange with a peer.
    pub fn judge_contact<A: Actor>(&mut self, step: &Step<'_, A>, to: NodeId, fanout: usize, interval: Nanos, audit: &mut Audit) {
        let Some(contacted) = &mut self.contacted else {
            return audit.judge(Cost::Idle, Err("no round has started".to_string()));
        };
        if contacted.is_empty() && audit.has_exact_clocks() {
            audit.judge(Cost::Idle, self.starts.check(step.node, step.at, interval, "the messages of its last round"));
        }
        let result = if to == step.node || !contacted.insert(to) {
            Err("each contact of a round must be with another peer".to_string())
        } else {
            at_most(contacted.len() as u64, fanout as u64, "peers in this round")
        };
        audit.judge(Cost::Idle, result);
    }
}
