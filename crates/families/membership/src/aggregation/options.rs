//! The options and planted mistakes of aggregation.

use super::groups::{Groups, has_several_groups};
use super::report::ACCURATE;
use crate::rpc::RpcOptions;
use quorate::prelude::*;
use quorate_engine::random::{StreamKey, mix};
use std::rc::Rc;

/// Keeps the values independent of the engine's random streams for the same seed.
const VALUES_STREAM: u64 = u64::from_be_bytes(*b"agg-vals");
const VALUE_MAX: i64 = 100;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// How the nodes combine their values.
    #[option(default = Method::Tree)]
    pub(super) method: Method,
    /// The aggregate that a read returns. It covers the nodes that are up.
    #[option(default = Function::Mean)]
    pub(super) function: Function,
    /// The nodes that share an aggregate.
    #[option(default = Scope::Global, when = custom("at least 2 zones or regions", |scope| has_several_groups(scope.job.setup)))]
    scope: Scope,
    /// The initial values. An update adds its amount to the value of the contacted node, whatever its key.
    #[option(default = InitialValues::Random)]
    values: InitialValues,
    /// The length of a round, in which each node contacts its parent or a random peer.
    #[option(default = "200ms")]
    pub(super) interval: Nanos,
    /// With "tree": the children of a node in each of the trees within a zone, among zones, and among regions.
    #[option(default = 4, range = 1..=1_048_576, when = is("method", "tree"))]
    branching: u32,
    /// With "tree": the rounds of silence after which a node gives up on its parent or a child.
    #[option(default = 5, range = 2..=1_000, when = is("method", "tree"))]
    pub(super) silent_rounds: u32,
    /// With gossip: the rounds after which the nodes publish their estimates, and start again from their current values.
    /// Raise it if many peers are dead or slow: an epoch that ends too soon is inaccurate.
    #[option(default = 50, range = 2..=1_048_576, when = is_not("method", "tree"))]
    pub(super) epoch_rounds: u32,
    /// With gossip: how long a node waits for an acknowledgement before it repeats its message.
    #[option(default = "100ms", when = is_not("method", "tree"), tunes = ResendInterval)]
    rpc_timeout: Nanos,
    /// With gossip: the number of unanswered messages after which a node takes its share back.
    #[option(default = 8, range = 1..=100, when = is_not("method", "tree"))]
    rpc_attempts: u32,
    /// With gossip: the relative error that the check accepts. A tree must be exact.
    #[option(default = 0.01, range = 0.000_000_001..=1.0, when = is_not("method", "tree"))]
    error_max: f64,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    #[option(computed)]
    pub(super) groups: Rc<Groups>,
    #[option(computed)]
    seed: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Method {
    /// Partial sums flow up a tree that follows zones and regions, and the result flows down.
    Tree,
    /// Gossip: a node gives half of its sum and weight to a random peer.
    PushSum,
    /// Gossip: a node and a random peer both take the mean of their estimates.
    Averaging,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Function {
    /// The mean of the values.
    Mean,
    /// The sum of the values.
    Sum,
    /// The number of nodes.
    Count,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Scope {
    /// The nodes of a zone, or of a region without zones.
    Local,
    /// The nodes of a region.
    Regional,
    /// All nodes.
    Global,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
enum InitialValues {
    /// Whole numbers from 1 to 100, drawn from the seed.
    Random,
    /// The node's number plus one.
    Ascending,
    /// 100 at node 0, and 0 elsewhere: the hardest case for gossip.
    Peak,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// With "push-sum", a node never repeats a share, so a lost message makes all nodes agree on a wrong mean.
    #[variant(caught_by = ACCURATE.name)]
    #[exempt(worlds = "needs gossip and two quiet epochs", search = "shows only at the end of a run")]
    LostMass,
    /// With gossip, a node adds a repeated share again.
    #[variant(caught_by = ACCURATE.name)]
    #[exempt(worlds = "needs gossip and two quiet epochs", search = "shows only at the end of a run")]
    CountsDuplicates,
    /// With "tree", a node keeps the partial sum of a child that has died or moved to another parent.
    #[variant(caught_by = ACCURATE.name)]
    #[exempt(search = "shows only at the end of a run")]
    KeepsSilentChildren,
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.groups = Rc::new(Groups::new(job.setup, self.scope, self.branching as usize)?);
        self.seed = job.setup.seed;
        Ok(())
    }

    pub(super) fn initial_value(&self, node: NodeId) -> i64 {
        let stream = StreamKey::new(mix(self.seed, VALUES_STREAM), mix(VALUES_STREAM, self.seed));
        match self.values {
            InitialValues::Random => 1 + stream.below(node.0, 0, VALUE_MAX as u64) as i64,
            InitialValues::Ascending => i64::from(node.0) + 1,
            InitialValues::Peak => i64::from(node.0 == 0) * VALUE_MAX,
        }
    }

    pub(super) fn rpc(&self) -> RpcOptions {
        RpcOptions { timeout: self.rpc_timeout, attempts: self.rpc_attempts }
    }

    /// The relative error that an answer may have.
    pub(super) fn tolerance(&self) -> f64 {
        const ROUNDING: f64 = 1e-12;
        if self.method == Method::Tree { ROUNDING } else { self.error_max }
    }
}
