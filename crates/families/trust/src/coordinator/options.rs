//! The options and planted mistakes of `global-coordinator`.

use super::checks::{ENVY_BOUNDED, PARETO_EFFICIENT, SHARES_HIDDEN, TERMINATION, WITHIN_SUPPLY};
use super::market::{Share, UnitValues};
use super::proofs::Scheme;
use crate::streams::stream;
use quorate::options::OptionValue;
use quorate::prelude::*;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_consensus::raft::{self};

const DEFAULT_COORDINATORS: u32 = 3;
const RANDOM_VALUE_MAX: u64 = 9;
const VALUE_MAX: u32 = 1_000;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(super) struct Settings {
    /// The CPUs that each round allocates. A CPU cannot be divided.
    #[option(default = 6, range = 1..=4_096)]
    cpus: u32,
    /// The gigabytes of memory that each round allocates. A gigabyte cannot be divided.
    #[option(default = 6, range = 0..=4_096)]
    memory: u32,
    #[option(group)]
    values: ListedValues,
    /// The commitments and range proofs that hide the shares.
    #[option(default = Scheme::Real)]
    pub(super) proofs: Scheme,
    /// What an organiser tries in its first attempt at each round. After a rejection it is honest.
    #[option(default = Cheat::None, when = custom("a second node", |scope| scope.job.setup.nodes > 1))]
    pub(super) cheat: Cheat,
    /// The probability that a false proof passes, to model weak cryptography. Needs ideal proofs.
    #[option(default = 0.0, range = 0.0..=1.0, when = is("proofs", "ideal").and(is_not("cheat", "none")))]
    pub(super) soundness_error: f64,
    /// How many of the first nodes keep the Raft log. In a smaller cluster, the default is all nodes.
    #[option(default = DEFAULT_COORDINATORS, range = 1..=1_000)]
    pub(super) coordinators: u32,
    /// How often an organiser repeats unanswered messages. It goes on without a silent participant after three to four periods.
    #[option(default = "100ms", tunes = ResendInterval)]
    pub(super) resend: Nanos,
    #[option(group)]
    pub(super) raft: RaftOptions,
    #[option(mistake)]
    mistake: Option<Mistake>,
    #[option(computed)]
    seed: u64,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn supply(&self) -> Share {
        Share { cpus: self.cpus.into(), memory: self.memory.into() }
    }

    /// The private values of a participant. Only the participant itself and the checks may call this.
    pub(super) fn values(&self, node: NodeId, round: u32) -> UnitValues {
        let listed = &self.values.0;
        if !listed.is_empty() {
            return listed[node.index() % listed.len()];
        }
        let draw = |good: &str| 1 + stream(self.seed, good).below(node.0, round, RANDOM_VALUE_MAX) as u32;
        UnitValues { cpu: draw("cpu"), memory: draw("memory") }
    }
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let refuse = |field, message: String| Err(OptionError { field, message });
    let (listed_count, nodes) = (settings.values.0.len(), job.setup.nodes);
    if listed_count > nodes as usize {
        return refuse("values", format!("there are {listed_count} pairs for {nodes} nodes; remove some, or add nodes"));
    }
    if settings.soundness_error > 0.0 && settings.proofs == Scheme::Real {
        return refuse("soundness-error", "real proofs cannot be weakened; write proofs = \"ideal\"".to_string());
    }
    if settings.soundness_error > 0.0 && settings.cheat == Cheat::None {
        return refuse("soundness-error", "nobody makes a false proof; write cheat = \"negative-share\"".to_string());
    }
    settings.coordinators = coordinator_count(job)?;
    settings.seed = job.setup.seed;
    Ok(())
}

fn coordinator_count(job: &Job<'_>) -> Result<u32, OptionError> {
    let (count, nodes) = (job.options.integer("coordinators") as u32, job.setup.nodes);
    if count > nodes && count != DEFAULT_COORDINATORS {
        let message = format!("{count} coordinators exceed the {nodes} nodes; write at most {nodes}, or add nodes");
        return Err(OptionError { field: "coordinators", message });
    }
    Ok(count.min(nodes))
}

#[derive(Clone, Debug)]
struct ListedValues(Vec<UnitValues>);

impl Options for ListedValues {
    const FIELDS: &'static [Field] = &[Field::text(
        "values",
        "random",
        "What a CPU and a gigabyte are worth to each node, such as \"3:1 1:2\". The list repeats for further nodes. \
         With \"random\", each round draws values from 1 to 9.",
    )];

    fn from_job(job: &Job<'_>) -> Result<ListedValues, OptionError> {
        let text = job.options.text("values");
        if text == "random" {
            return Ok(ListedValues(Vec::new()));
        }
        let number = |text: &str| text.parse().ok().filter(|value| (1..=VALUE_MAX).contains(value));
        let pair = |word: &str| {
            let (cpu, memory) = word.split_once(':')?;
            Some(UnitValues { cpu: number(cpu)?, memory: number(memory)? })
        };
        let pairs: Option<Vec<UnitValues>> = text.split_whitespace().map(pair).collect();
        let message = format!("write \"random\", or pairs of whole numbers from 1 to {VALUE_MAX}, such as \"3:1 1:2\"");
        pairs.filter(|pairs| !pairs.is_empty()).map(ListedValues).ok_or(OptionError { field: "values", message })
    }
}

#[derive(Clone, Debug)]
pub(super) struct RaftOptions(pub(super) raft::options::Options);

impl Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::WITHOUT_SNAPSHOTS.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        // The state is the list of all entries, so a snapshot would save nothing.
        let fixed = [
            ("object", OptionValue::Choice("list-append")),
            ("snapshots", OptionValue::Flag(false)),
            ("members", OptionValue::Integer(coordinator_count(job)?.into())),
        ];
        LogOptions::WITHOUT_SNAPSHOTS.read(job, &fixed).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::WITHOUT_SNAPSHOTS.declare_rules(rules);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Cheat {
    /// Nothing.
    None,
    /// It hands out one CPU more than there are, so the shares do not add up.
    ExceedSupply,
    /// It does the same, and books -1 CPU as its own share, so the shares add up but are not in range.
    NegativeShare,
    /// It falsifies one random part of the certificate, such as the root, the supply, a signer or its own acceptance.
    ForgeEvidence,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node that cannot reach the coordinators decides alone, to be consistent, available and partition-tolerant at once.
    #[variant(caught_by = "linearizable")]
    #[exempt(search = "needs a client's read")]
    AvailableInPartition,
    /// The leader does not check that the shares add up to the supply.
    #[variant(caught_by = WITHIN_SUPPLY.name)]
    #[exempt(search = "a round takes more than eight steps")]
    IgnoresConstraints,
    /// The leader does not check the range proof, so a negative share can hide an excess.
    #[variant(caught_by = WITHIN_SUPPLY.name)]
    #[exempt(search = "a round takes more than eight steps")]
    IgnoresRangeProof,
    /// Commitments have no blinding factor, so anyone can find a share by trying all values.
    #[variant(caught_by = SHARES_HIDDEN.name)]
    #[exempt(search = "a round takes more than eight steps")]
    UnblindedCommitments,
    /// The organiser splits each resource evenly, and nobody checks whether a trade would pay.
    #[variant(caught_by = PARETO_EFFICIENT.name)]
    #[exempt(search = "a round takes more than eight steps")]
    AssumesEfficiency,
    /// The organiser takes the simplest equilibrium, in which one participant has everything.
    #[variant(caught_by = ENVY_BOUNDED.name)]
    #[exempt(search = "a round takes more than eight steps")]
    AssumesFairness,
    /// The organiser waits for the bids of all nodes, so one crash stops every round.
    #[variant(caught_by = TERMINATION.name)]
    #[exempt(worlds = "needs a node that never returns", search = "only delays answers")]
    WaitsForAll,
}
