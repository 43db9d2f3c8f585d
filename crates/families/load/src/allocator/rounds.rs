//! Reconstructs each round from what tenants asked for and what machines ran, for the checks and the metrics.

use super::Node;
use super::message::{Demand, Event, Prices, Tasks, merge};
use super::options::Settings;
use super::sharing::Claim;
use quorate::prelude::*;

#[derive(Default)]
pub(super) struct Round {
    pub(super) number: u32,
    demands: ChunkMap<NodeId, Demand>,
    /// By machine: all its tasks in this round.
    pub(super) running: ChunkMap<NodeId, Tasks>,
    /// By machine: the new ones among them.
    pub(super) launched: ChunkMap<NodeId, Tasks>,
    pub(super) prices: Option<Prices>,
    heard_all: bool,
    /// A node has restarted and answered again, so it is unknown which answer counted.
    is_ambiguous: bool,
    pub(super) claims: Vec<Claim>,
    /// The sum over `running`.
    pub(super) held: Tasks,
}

impl Round {
    /// Whether no answer and no launch was lost, so that the result must be fair.
    pub(super) fn is_complete(&self, settings: &Settings) -> bool {
        self.heard_all && !self.is_ambiguous && self.launched.len() == settings.machine_count() as usize
    }

    fn add(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::Asked { demand, .. } => self.is_ambiguous |= self.demands.insert(node, *demand).is_some(),
            Event::Offered { kept, .. } => self.is_ambiguous |= self.running.insert(node, kept.clone()).is_some(),
            Event::Closed { heard_all, prices, .. } => (self.heard_all, self.prices) = (*heard_all, *prices),
            Event::Launched { tasks, .. } => add_tasks(self.launched.entry(node).or_default(), tasks),
        }
    }

    /// Until this call, `running` has only the tasks from earlier rounds.
    fn finish(mut self, number: u32) -> Round {
        self.claims = Claim::list(&self.demands, &merge(self.running.values()));
        for (machine, tasks) in &self.launched {
            add_tasks(self.running.entry(*machine).or_default(), tasks);
        }
        Round { number, held: merge(self.running.values()), ..self }
    }
}

fn add_tasks(sum: &mut Tasks, tasks: &Tasks) {
    *sum = merge([&*sum, tasks]);
}

/// Leaves out a last round that the end of the run may have cut short.
pub(super) fn reconstruct(run: &RunView<'_, Node>) -> Vec<Round> {
    let mut by_number: ChunkMap<u32, Round> = ChunkMap::new();
    for (_, node, event) in run.facts {
        let (Event::Asked { round, .. }
        | Event::Offered { round, .. }
        | Event::Closed { round, .. }
        | Event::Launched { round, .. }) = event;
        by_number.entry(*round).or_default().add(*node, event);
    }
    let mut rounds: Vec<Round> = by_number.into_iter().map(|(number, round)| round.finish(number)).collect();
    rounds.pop_if(|last| !last.is_complete(run.options));
    rounds
}
