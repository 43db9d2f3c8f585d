//! The options that select what CRDT replicas send each other, when, and to whom.

use super::super::data::CrdtKind;
use super::super::types::CrdtConfig;
use super::recording::Recording;
use crate::epidemic::gossip::options::{Mode, Rounds};
use crate::options::{OptionError, Options as _, Values};
use crate::registry::Job;
use quorate_derive::{Choice, Options};
use std::rc::Rc;

#[derive(Clone, Debug, Options)]
#[options(complete = Options::check_combination)]
pub struct Options {
    /// What replicas send each other.
    #[option(default = Replication::State)]
    pub replication: Replication,
    /// When and to which replicas updates are sent.
    #[option(name = "spread", default = Dissemination::Gossip)]
    pub dissemination: Dissemination,
    /// What two replicas compare during anti-entropy.
    #[option(name = "summary", default = Comparison::Digest)]
    pub comparison: Comparison,
    #[option(group)]
    pub rounds: Rounds,
    /// Levels of the Merkle tree below its root; each node has 16 children.
    #[option(default = 2, range = 1..=4)]
    pub merkle_depth: u32,
    /// Number of deltas that a replica buffers for its peers. A peer that is further behind receives the whole state.
    #[option(default = 1_000, range = 1..=1_000_000)]
    pub delta_buffer: usize,
    #[option(group)]
    pub config: CrdtConfig,
    /// The data type.
    #[option(computed, default = CrdtKind::Counter)]
    pub kind: CrdtKind,
    /// Text only: the recorded session that the clients replay.
    #[option(computed)]
    pub recording: Option<Rc<Recording>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Replication {
    /// Whole states, which are merged.
    State,
    /// The changes since the peer's last acknowledgement, which are merged.
    Delta,
    /// Operations, each delivered once and in causal order.
    Operation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Dissemination {
    /// At once to all neighbours; in every round again to those that may lack the update.
    Direct,
    /// In every round to `fanout` random peers.
    Gossip,
    /// Anti-entropy: in every round `fanout` random peers are compared by `summary`.
    AntiEntropy,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Comparison {
    /// Nothing is compared: states are exchanged.
    Full,
    /// A digest of the whole state; states are exchanged if it differs.
    Digest,
    /// A Merkle tree; the parts whose digests differ are exchanged.
    Merkle,
}

impl Options {
    /// Parses the options of the protocol that replicates the data type `kind`.
    ///
    /// # Errors
    /// Fails if the options are incompatible with each other.
    pub(crate) fn for_type(kind: CrdtKind, job: &Job<'_>) -> Result<Options, OptionError> {
        // Each protocol exposes only some of the options. The rest keep their defaults.
        let mut values = Values::defaults(Options::FIELDS);
        job.options.iter().for_each(|(name, value)| values.set(name, value.clone()));
        let mut options = Options::from_job(&Job { options: &values, ..job.clone() })?;
        options.config.replica_count = job.setup.nodes;
        options.config.apply_clock_mistake();
        options.kind = options.config.select_representation(kind);
        if kind == CrdtKind::Text {
            options.recording = Recording::from_workload(job.workload, &options.config, options.replication);
        }
        Ok(options)
    }

    /// The initial value of a counter. Only a bounded counter may start above 0.
    pub(crate) fn initial_sum(&self) -> i128 {
        if self.kind == CrdtKind::Bounded { self.config.initial_sum() } else { 0 }
    }

    /// Rejects combinations of options that make no sense together.
    fn check_combination(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let (field, message) = match (self.replication, self.dissemination) {
            (Replication::Delta, Dissemination::AntiEntropy) => (
                "spread",
                "deltas are acknowledged, so they need no anti-entropy; use \"direct\" or \"gossip\", or replication = \"state\"",
            ),
            (Replication::Operation, Dissemination::AntiEntropy) if self.comparison == Comparison::Merkle => {
                ("summary", "operations are compared by their version vectors; use \"digest\"")
            }
            (Replication::State, Dissemination::Gossip) => return Ok(()),
            _ if self.rounds.mode == Mode::PushPull => return Ok(()),
            _ => (
                "mode",
                "only the gossip of states can be pushed or pulled; use \"push-pull\", or spread = \"gossip\" with replication = \"state\"",
            ),
        };
        Err(OptionError { field, message: message.to_string() })
    }
}
