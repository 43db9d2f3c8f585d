//! The options and planted mistakes of `conflict-resolution`, and the routing that follows from them.

use super::checks::{ANSWERS_TRUE, CAUSAL_TIMESTAMPS, POLICY_OBEYED, SCHEMA_KEPT, SITES_AGREE, STRATEGY_FOLLOWED};
use quorate::options::conditions::{Condition, above, custom, is};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = finalize)]
pub(crate) struct Settings {
    /// How concurrent writes to a document are resolved.
    #[option(default = Strategy::Crdt)]
    pub strategy: Strategy,
    /// The number of consecutive nodes that form a site. They divide the keys among them.
    #[option(default = 1, range = 1..=10_000)]
    pub shards: u32,
    /// The most items in a document. An addition to a full document also removes the oldest.
    #[option(default = 32, range = 1..=131_072)]
    pub items_max: u32,
    /// The time from reading a document to writing its new version.
    #[option(default = "1ms", range = "0s"..="1h", tunes = NoTimer)]
    pub edit_time: Nanos,
    /// The nodes below this number submit edits in schema 2, and the others in schema 1.
    #[option(default = 0, range = 0..=1_048_576)]
    pub upgraded_nodes: u32,
    /// What happens to an edit whose schema is older than the document's.
    #[option(default = OldSchema::Migrate, when = two_schemas())]
    pub old_schema: OldSchema,
    /// An edit of a key below this number needs the operator's approval.
    #[option(default = 0, range = 0..=1_000_000_000)]
    pub protected_keys: u32,
    /// The assumed time that the operator takes for a decision.
    #[option(default = "500ms", when = escalations())]
    pub operator_delay: RandomDuration,
    /// How long a node waits for an answer before it sends a message again.
    #[option(default = "400ms", tunes = ResendInterval)]
    pub resend: Nanos,
    /// How often that wait doubles while a message stays unanswered.
    #[option(default = 3, range = 0..=20)]
    pub resend_doublings: u32,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
    #[option(computed)]
    site_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Strategy {
    /// The concurrent version with the highest timestamp wins.
    LastWriter,
    /// The concurrent version with the lowest timestamp wins.
    FirstWriter,
    /// Keeps the items of any version, so removed items can return.
    Union,
    /// Keeps the items that all versions have, so new items can vanish.
    Intersection,
    /// An application's merge function: applies the last edit of each version to the newest version.
    Custom,
    /// Merges as an observed-remove set, which keeps every edit.
    Crdt,
    /// Only the key's home site writes. It refuses an edit from a site whose copy was out of date.
    Reject,
    /// Edits of a document in conflict wait until the operator has merged it, without a loss.
    Escalate,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum OldSchema {
    /// The owner applies the edit in the document's schema.
    Migrate,
    /// The owner refuses the edit.
    Reject,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The owner checks for conflicts only before its work, and overwrites a version that arrives in the meantime.
    #[variant(caught_by = STRATEGY_FOLLOWED.name)]
    #[exempt(search = "the check needs a complete run")]
    CheckThenExecute,
    /// The hybrid clock ticks, but never learns from the timestamps that its node receives.
    #[variant(caught_by = CAUSAL_TIMESTAMPS.name)]
    #[exempt(search = "the check needs a complete run")]
    ClockNeverLearns,
    /// Of concurrent versions, each site takes the one that it received last.
    #[variant(caught_by = SITES_AGREE.name)]
    #[exempt(search = "the check needs a complete run")]
    LastArrivalWins,
    /// An edit in the old schema takes the document back to that schema.
    #[variant(caught_by = SCHEMA_KEPT.name)]
    #[exempt(search = "the check needs a complete run")]
    DowngradesSchema,
    /// The owner takes the second copy of an escalated edit for an approved one.
    #[variant(caught_by = POLICY_OBEYED.name)]
    #[exempt(search = "the check needs a complete run")]
    RetryBypassesPolicy,
    /// The owner forgets in a crash which edits it has finished, and applies their late copies again.
    #[variant(caught_by = ANSWERS_TRUE.name)]
    #[exempt(search = "the check needs a complete run")]
    OwnerForgetsEdits,
    /// A site acknowledges another site's version before that is on its disk.
    #[variant(caught_by = "durable-promises")]
    StoredBeforeSync,
}

impl Settings {
    /// The key's owner in each site.
    pub(super) fn owners(&self, key: u32) -> impl Iterator<Item = NodeId> {
        (0..self.site_count).map(move |site| self.owner_in(site, key))
    }

    pub(super) fn local_owner(&self, node: NodeId, key: u32) -> NodeId {
        self.owner_in(node.0 / self.shards, key)
    }

    /// The owner that rejects or escalates the key's conflicts.
    pub(super) fn home(&self, key: u32) -> NodeId {
        self.owner_in(key / self.shards % self.site_count, key)
    }

    fn owner_in(&self, site: u32, key: u32) -> NodeId {
        NodeId(site * self.shards + key % self.shards)
    }

    pub(super) fn schema_of(&self, node: NodeId) -> u8 {
        if node.0 < self.upgraded_nodes { 2 } else { 1 }
    }
}

fn two_schemas() -> Condition {
    let has_old_node =
        custom("a node that is not upgraded", |scope| scope.number("upgraded-nodes") < f64::from(scope.job.setup.nodes));
    above("upgraded-nodes", 0).and(has_old_node)
}

fn escalations() -> Condition {
    let has_sites = custom("several sites", |scope| scope.number("shards") < f64::from(scope.job.setup.nodes));
    above("protected-keys", 0).or(is("strategy", "escalate").and(has_sites))
}

fn finalize(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    let (nodes, shards) = (job.setup.nodes, settings.shards);
    if !nodes.is_multiple_of(shards) {
        let message = format!("{nodes} nodes do not form sites of {shards}; write nodes = {}", nodes.next_multiple_of(shards));
        return Err(OptionError { field: "shards", message });
    }
    if settings.upgraded_nodes > nodes {
        return Err(OptionError { field: "upgraded-nodes", message: format!("there are {nodes} nodes; write at most {nodes}") });
    }
    settings.site_count = nodes / shards;
    Ok(())
}
