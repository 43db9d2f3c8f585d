//! The options that select what CRDT replicas send each other, when, and to whom. A *round* is one firing of the gossip timer.

use super::super::data::CrdtKind;
use super::super::types::CrdtConfig;
use super::recording::Recording;
use quorate::group_commit::{GROUP_COMMIT, declare_group_commit};
use quorate::job::{ClientOperation, Job};
use quorate::options::conditions::{Condition, custom, is, is_not};
use quorate::options::{Field, OptionError, OptionRules, Options as _, Tuning, Values};
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use quorate_derive::{Choice, Options};
use quorate_epidemic::gossip::options::{Mode, Rounds};
use std::rc::Rc;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::check_combination)]
pub struct Options {
    /// What replicas send each other: states, deltas or operations.
    #[option(default = Replication::State)]
    pub replication: Replication,
    /// How updates are disseminated to other replicas.
    #[option(name = "spread", default = Dissemination::Gossip)]
    pub dissemination: Dissemination,
    /// How two replicas find their differences during anti-entropy.
    #[option(name = "summary", default = Comparison::Digest, when = uses_anti_entropy())]
    pub comparison: Comparison,
    #[option(group)]
    pub rounds: Rounds,
    /// Depth of the Merkle tree, not counting the root. Each tree node has 16 children.
    #[option(default = 2, range = 1..=4, when = uses_anti_entropy().and(is("summary", "merkle")))]
    pub merkle_depth: u32,
    /// Number of deltas that a replica buffers for its peers. A peer that is further behind receives the whole state.
    #[option(name = "delta-buffer", default = 1_000, range = 1..=1_000_000, when = is("replication", "delta"))]
    pub delta_buffer_capacity: usize,
    #[option(group)]
    pub config: CrdtConfig,
    #[option(group)]
    pub refinements: Refinements,
    #[option(field = REPAIR)]
    pub repairs: bool,
    /// The data type. Set by `Options::for_type`, not by the scenario.
    #[option(computed, default = CrdtKind::Counter)]
    pub kind: CrdtKind,
    /// Text CRDT only: the recorded editing session that the clients replay.
    #[option(computed)]
    pub recording: Option<Rc<Recording>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Replication {
    /// State-based: replicas send and merge whole states.
    State,
    /// Delta-based: replicas send and merge the changes since the peer's last acknowledgement.
    Delta,
    /// Operation-based: each operation is delivered exactly once, in causal order.
    Operation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Dissemination {
    /// Send each update to all neighbours immediately. Rounds repair losses, and relay states and deltas to other nodes.
    Direct,
    /// In every round, exchange updates with `fanout` random peers.
    Gossip,
    /// In every round, compare states with `fanout` random peers, using the method that `summary` selects.
    AntiEntropy,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Comparison {
    /// Always exchange whole states, without comparing them first.
    Full,
    /// Compare digests of the whole state, and exchange states only if the digests differ.
    Digest,
    /// Compare Merkle trees, and exchange only the parts of the state that differ.
    Merkle,
}

/// The options that save forced writes, bytes and repeats.
#[derive(Clone, Debug, Options)]
pub struct Refinements {
    #[option(field = GROUP_COMMIT)]
    pub group_commit: bool,
    /// If true, a delta leaves out what came from its recipient (BP in Enes et al. 2019), and may so be empty. A peer that has
    /// acknowledged nothing yet gets the whole state.
    #[option(default = true)]
    pub avoid_back_propagation: bool,
    /// If true, a replica forwards only the part of a received delta that was new to it (RR in Enes et al. 2019).
    #[option(default = true)]
    pub remove_redundancy: bool,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = TOLERATE_REORDERING)]
    pub tolerate_reordering: bool,
}

pub(crate) const REPAIR: Field = Field::flag(
    "repair",
    true,
    "If false, there are no rounds: a replica sends each update once, as in the textbook, and a lost operation is lost for good.",
);

/// Whether replicas have rounds. Only whole states and operations that are sent directly can do without.
pub(super) fn has_rounds(options: &Options) -> bool {
    options.repairs || options.dissemination != Dissemination::Direct || options.replication == Replication::Delta
}

/// Returns the condition of [`has_rounds`].
pub(crate) fn declare_repair(rules: &mut OptionRules) -> Condition {
    rules.never_draw(&[REPAIR.name]);
    rules.require(REPAIR.name, is("spread", "direct").and(is_not("replication", "delta")));
    let with_rounds = custom("rounds, which repair = false turns off", |scope| {
        let options = scope.job.options;
        options.flag(REPAIR.name) || options.choice("spread") != "direct" || options.choice("replication") == "delta"
    });
    for option in ["interval", "start"] {
        rules.require(option, with_rounds.clone());
    }
    with_rounds
}

pub(crate) fn declare_refinements(rules: &mut OptionRules, kind: CrdtKind) {
    declare_group_commit(rules);
    if kind == CrdtKind::Text {
        let has_no_recording = custom("a workload without recorded edits", |scope| {
            !scope
                .job
                .workload
                .iter()
                .any(|operation| matches!(operation.ask, ClientOperation::Edit { required_version: Some(_), .. }))
        });
        rules.require(GROUP_COMMIT.name, has_no_recording);
    }
    rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
    rules.tunes(TOLERATE_REORDERING.name, Tuning::Patience);
    for option in ["avoid-back-propagation", "remove-redundancy", ADAPTIVE_RESEND.name, TOLERATE_REORDERING.name] {
        rules.require(option, is("replication", "delta"));
    }
}

fn uses_anti_entropy() -> Condition {
    is("replication", "state").and(is("spread", "anti-entropy"))
}

impl Options {
    /// Parses the options of the protocol that replicates the data type `kind`.
    pub(crate) fn for_type(kind: CrdtKind, job: &Job<'_>) -> Result<Options, OptionError> {
        // Each protocol exposes only some of the options. The rest keep their defaults.
        let mut values = Values::defaults(Options::FIELDS);
        job.options.iter().for_each(|(name, value)| values.set_value(name, value));
        let mut options = Options::from_job(&Job { options: &values, ..job.clone() })?;
        options.config.replica_count = job.setup.nodes;
        options.config.apply_clock_mistake();
        options.kind = options.config.select_representation(kind);
        if kind == CrdtKind::Text {
            options.recording = Recording::from_workload(job.workload, &options);
        }
        Ok(options)
    }

    /// Adds the conditions that the options of [`Rounds`] have only in the CRDT protocols.
    pub(crate) fn restrict_rounds(rules: &mut OptionRules) {
        let (sends_states, gossips) = (|| is("replication", "state"), || is("spread", "gossip"));
        let compares_whole_states = is("spread", "anti-entropy").and(is_not("summary", "merkle"));
        rules.require("mode", sends_states().and(gossips()));
        rules.require("fanout", is_not("spread", "direct"));
        rules.require("reply", sends_states().and(gossips().or(compares_whole_states)));
    }

    /// The initial value of a counter. Only a bounded counter may start above 0.
    pub(crate) fn initial_sum(&self) -> i128 {
        if self.kind == CrdtKind::Bounded { self.config.initial_sum() } else { 0 }
    }

    /// Rejects combinations of `replication`, `spread`, `summary` and `mode` that do not work together.
    fn check_combination(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        let (field, message) = match (self.replication, self.dissemination) {
            (Replication::Delta, Dissemination::AntiEntropy) => (
                "spread",
                "deltas are acknowledged, so they need no anti-entropy; use \"direct\" or \"gossip\", or replication = \"state\"",
            ),
            (Replication::Operation, Dissemination::AntiEntropy) if self.comparison == Comparison::Merkle => {
                ("summary", "operation-based replication compares version vectors, not Merkle trees; use \"digest\"")
            }
            (Replication::State, Dissemination::Gossip) => return Ok(()),
            _ if self.rounds.mode == Mode::PushPull => return Ok(()),
            _ => (
                "mode",
                "push and pull apply only to state-based gossip; use \"push-pull\", or spread = \"gossip\" with replication = \"state\"",
            ),
        };
        Err(OptionError { field, message: message.to_string() })
    }
}
