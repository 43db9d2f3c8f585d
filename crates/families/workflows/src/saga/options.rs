//! The options and planted mistakes of `saga`.

use super::steps::Step;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = count_nodes)]
pub(super) struct Settings {
    /// How a saga gets from one step to the next.
    #[option(default = Coordination::Orchestration)]
    pub coordination: Coordination,
    /// The number N of nodes that store keys, or 0 for all. Key k is on node k modulo N. The other nodes are orchestrators.
    /// Without them, and in a choreography, the service of a saga's first step answers its client.
    #[option(default = 0, range = 0..=1_048_576)]
    pub services: u32,
    /// The type of value under each key.
    #[option(default = Content::Bank)]
    pub object: Content,
    /// The initial balance of every account. A service refuses a step that would overdraw it.
    #[option(default = 100, range = 0..=1_000_000_000_000, when = is("object", "bank"))]
    pub balance: u64,
    /// The probability that a service refuses an update for a reason of its own.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub refusal_probability: f64,
    /// Whether a step locks its key until the saga completes or compensates it. Reads share a lock. A service refuses a step that
    /// meets another saga's lock.
    #[option(default = false)]
    pub semantic_locks: bool,
    /// How long a node waits for an answer before it repeats a command or an event.
    #[option(default = "250ms", tunes = ResendInterval)]
    pub resend: Nanos,
    /// How often that wait doubles while a message stays unanswered.
    #[option(default = 0, range = 0..=20)]
    pub resend_doublings: u32,
    /// How often an orchestrator sends a step before it gives up and compensates, or 0 for no limit. It never gives up on a
    /// compensation, nor on a credit, which may already be spent. A choreography never gives up.
    #[option(default = 4, range = 0..=1_048_576, when = is("coordination", "orchestration"))]
    pub step_attempts: u32,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(computed, default = 0)]
    pub orchestrator_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Coordination {
    /// One node commands each step, and logs its outcome.
    Orchestration,
    /// Each service logs an event together with its step, and sends it to the next service.
    Choreography,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Content {
    /// Accounts; a saga does its reads, debits each updated account but the last, and credits the sum to the last; an update of
    /// key k pays key k + 1.
    Bank,
    /// Lists, for the checks of isolation; an update appends a value, and its compensation removes it.
    ListAppend,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A restarted node does not resume its unfinished sagas, so their steps are never compensated.
    #[variant(caught_by = "all-or-compensated")]
    #[exempt(search = "is judged after the run")]
    LostCompensation,
    /// A service acknowledges and forgets a compensation that has overtaken its step, and later executes the step.
    #[variant(caught_by = "all-or-compensated")]
    #[exempt(worlds = "needs a step that arrives after its timeout", search = "is judged after the run")]
    NoTombstone,
    /// A service applies a compensation each time that it arrives.
    #[variant(caught_by = "money-conserved")]
    #[exempt(worlds = "needs refusals", search = "is judged after the run")]
    CompensateTwice,
    /// A transfer credits before it debits, so the compensation may take back money that is already spent.
    #[variant(caught_by = "no-overdraft")]
    #[exempt(worlds = "needs empty accounts", search = "is judged after the run")]
    CreditFirst,
    /// With semantic locks, a read respects the locks of updates, but takes none.
    #[variant(caught_by = "strict-serializable")]
    #[exempt(worlds = "needs transactions on lists", search = "is judged after the run")]
    NoReadLocks,
    /// A service answers a command before its step is on disk.
    #[variant(caught_by = "durable-promises")]
    AnswerBeforeSync,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn service_of(&self, step: Step) -> NodeId {
        NodeId(step.key % self.services)
    }

    /// The node that begins and ends a saga. It depends only on the request, so that a client's retry finds the same saga.
    pub(super) fn home_of(&self, saga: OpId, steps: &[Step]) -> NodeId {
        match saga.0.checked_rem(self.orchestrator_count) {
            Some(offset) => NodeId(self.services + offset),
            None => self.service_of(steps[0]),
        }
    }
}

fn count_nodes(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let nodes = job.setup.nodes;
    if settings.services > nodes {
        return Err(OptionError { field: "services", message: format!("each service needs a node; write at most {nodes}") });
    }
    if settings.services == 0 {
        settings.services = nodes;
    }
    if settings.coordination == Coordination::Orchestration {
        settings.orchestrator_count = nodes - settings.services;
    }
    Ok(())
}
