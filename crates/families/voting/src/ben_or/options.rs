//! The options and planted mistakes of `ben-or`.

use super::monitor::DECISIONS_LOCKED;
use super::report::TERMINATION;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// Where a process gets its next value if it has seen no proposal.
    #[option(default = Coin::Local)]
    pub(super) coin: Coin,
    /// The values with which the processes begin each instance.
    #[option(default = Inputs::Split)]
    pub(super) inputs: Inputs,
    /// The number of votes that a process waits for, n - f; 0 stands for a majority.
    #[option(default = 0, range = 0..=1_000_000)]
    pub(super) quorum: usize,
    /// What decides the order in which votes arrive.
    #[option(default = Scheduling::Fair)]
    pub(super) scheduler: Scheduling,
    /// The number of rounds of each instance that a hostile scheduler controls. Later rounds are fair.
    #[option(default = 1_000_000, range = 1..=1_000_000_000, when = is("scheduler", "hostile"))]
    pub(super) hostile_rounds: u32,
    /// How long a process waits at least before it asks for missing votes. The answers bypass a hostile scheduler, so this
    /// should exceed two round trips.
    #[option(default = "500ms", tunes = ResendInterval)]
    pub(super) resend: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    /// The nodes other than the scheduler.
    #[option(computed)]
    pub(super) process_count: u32,
    /// Stands for the secret from which a dealer has made the common coins. The scheduler must not read it.
    #[option(computed)]
    pub(super) coin_seed: u64,
}

impl Settings {
    pub(super) fn processes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.process_count).map(NodeId)
    }

    pub(super) fn is_scheduler(&self, node: NodeId) -> bool {
        node.0 == self.process_count
    }

    /// The node through which the votes of a round travel, if any.
    pub(super) fn scheduler_of(&self, round: u32) -> Option<NodeId> {
        (self.scheduler == Scheduling::Hostile && round <= self.hostile_rounds).then_some(NodeId(self.process_count))
    }

    pub(super) fn majority(&self) -> usize {
        majority(self.process_count) as usize
    }
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.coin_seed = job.setup.seed;
    settings.process_count = job.setup.nodes - u32::from(settings.scheduler == Scheduling::Hostile);
    let (majority, count) = (settings.majority(), settings.process_count as usize);
    if count == 0 {
        let message = "a hostile scheduler takes the last node, which leaves no process; add nodes".to_string();
        return Err(OptionError { field: "scheduler", message });
    }
    if settings.quorum == 0 {
        settings.quorum = majority;
    }
    if !(majority..=count).contains(&settings.quorum) {
        let message = format!("a quorum must be a majority of the {count} processes; write {majority} to {count}");
        return Err(OptionError { field: "quorum", message });
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Coin {
    /// Each process flips its own coin.
    Local,
    /// All processes get the same random bit in a round, which the scheduler does not know.
    Common,
    /// The process takes 0, so the protocol is deterministic.
    None,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Inputs {
    /// The smallest majority begins with 1, and the others with 0.
    Split,
    /// Each process draws its input.
    Random,
    /// All begin with 0.
    Zeros,
    /// All begin with 1.
    Ones,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Scheduling {
    /// The latencies of the network.
    Fair,
    /// The last node, which is no process. It reads all votes, and delivers them in an order that avoids a decision.
    Hostile,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A process decides on a single proposal instead of f + 1, so another process may see none and flip its coin.
    #[variant(caught_by = DECISIONS_LOCKED.name)]
    #[exempt(search = "needs three processes")]
    DecidesOnOneProposal,
    /// A process proposes the value of most reports that it has received, instead of a majority of all processes.
    #[variant(caught_by = DECISIONS_LOCKED.name)]
    #[exempt(search = "needs three processes")]
    MajorityOfQuorum,
    /// A process that cannot decide flips its coin even if it has seen a proposal.
    #[variant(caught_by = DECISIONS_LOCKED.name)]
    #[exempt(search = "needs three processes")]
    IgnoresProposal,
    /// A process forgets its votes when it restarts, and votes again.
    #[variant(caught_by = "durable-promises")]
    #[exempt(search = "needs three processes")]
    VoteAmnesia,
    /// A process falls silent when it decides, so the others may never get a quorum again.
    #[variant(caught_by = TERMINATION.name)]
    #[exempt(search = "shows only at the end of a run")]
    HaltsAtDecision,
}
