//! Maelstrom's check of `echo` fails on every request that does not succeed.

use super::{Run, format_time};
use crate::node::INIT_TIMEOUT;
use quorate_check::history::Operation;
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{Nanos, SECOND};
use quorate_harness::judge::Finding;

/// How long Maelstrom's clients wait.
const TIMEOUT: Nanos = 5 * SECOND;

impl Run<'_> {
    pub(super) fn judge_failed_echoes(&self) -> Finding {
        if !self.options.is_like_maelstrom {
            return Finding::default();
        }
        let failed: Vec<&Operation> =
            self.history.operations.iter().filter(|echo| self.has_failed_without_excuse(echo)).collect();
        let Some(first) = failed.first() else { return Finding::default() };
        let (outcome, count) = (self.outcome_of(first), self.history.operations.len());
        let (name, at) = (&self.options.node_names[outcome.to.index()], outcome.invoked().unwrap_or_default());
        let reason = match self.state.clients.tallies.by_kind.get("echo").and_then(|tally| tally.last_error.as_ref()) {
            Some(error) => format!("the last error was {error}"),
            None => self.silence_remedy("echo", Some(outcome.to)),
        };
        let evidence = format!(
            "{} of {count} requests got no echo in time; {name} got the first of them at {} (operation {}); {reason}",
            failed.len(),
            format_time(at),
            first.id
        );
        Finding::violated(evidence).at(at).on(outcome.to)
    }

    /// A partition is no excuse, because it does not separate a client from its node.
    fn has_failed_without_excuse(&self, echo: &Operation) -> bool {
        let outcome = self.outcome_of(echo);
        let Some(invoked) = outcome.invoked().filter(|_| !echo.is_ok()) else { return false };
        let may_be_open = outcome.status == OperationStatus::Unknown && invoked + TIMEOUT > self.outcome.ended;
        let network = &self.setup.network;
        let may_be_lost = !self.is_faultless && (network.client_latency.is_some() || network.clients_at_sites);
        // A node that restarts has the same time for `init` as at first.
        let is_impaired = self.outcome.faults().episodes().iter().any(|episode| {
            let overlaps = episode.period.from <= invoked + TIMEOUT && invoked.since(episode.period.until) <= INIT_TIMEOUT;
            episode.node == Some(outcome.to) && episode.impairment != Impairment::Partitioned && overlaps
        });
        !(may_be_open || may_be_lost || is_impaired)
    }
}
