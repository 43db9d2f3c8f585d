//! Judges the members by what they send and what their disks hold, not by what they report.

use super::keys::Keyring;
use super::messages::{Fact, Message, Record};
use super::options::Options;
use super::{Member, STORE};
use quorate::prelude::*;
use quorate_engine::actions::Reply;

pub(super) const EPOCHS_INCREASE: CheckInfo =
    CheckInfo::new("epochs-increase", "the epoch in a member's messages never goes back, not even after a crash");
pub(super) const ACTIVE_PLAN_EXISTS: CheckInfo =
    CheckInfo::new("active-plan-exists", "the store holds the plan of its active epoch");
pub(super) const STALE_REFUSED: CheckInfo =
    CheckInfo::new("stale-refused", "no member serves a caller whose epoch is older than its own");
pub(super) const NO_KEY_GAP: CheckInfo =
    CheckInfo::new("no-key-gap", "when a message is sent, its recipient has the key for it on disk");

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct OnDisk {
    epoch: u32,
    highest_epoch: u32,
    keys: Keyring,
    oldest_plan: u32,
    newest_plan: u32,
}

impl OnDisk {
    fn require_epoch(&self, epoch: u32) -> PromiseResult {
        require_durable(epoch <= self.highest_epoch, format_args!("epoch {epoch}"))
    }
}

impl DurableState<Member> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Epoch(epoch) => (self.epoch, self.highest_epoch) = (epoch, self.highest_epoch.max(epoch)),
            Record::Keys(keys) => self.keys = keys,
            Record::Plan(_, plan) => self.newest_plan = plan,
            Record::DeletedBelow(plan) => self.oldest_plan = plan,
        }
    }

    fn check_message(&self, _: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        self.require_epoch(message.epoch_and_key().0)?;
        match *message {
            Message::Planned { plan, .. } => require_durable(plan <= self.newest_plan, format_args!("plan {plan}")),
            Message::Applied { plan, .. } => self.require_epoch(plan),
            Message::SetKeys { keys, .. } | Message::KeysSet { keys, .. } => require_durable(keys <= self.keys, "that keyring"),
            _ => Ok(()),
        }
    }

    fn check_reply(&self, _: &Options, reply: &Reply<'_, Member>) -> PromiseResult {
        self.require_epoch(reply.response.0)
    }
}

/// The time and the sender of a message. A record has neither.
type Place = Option<(Time, NodeId)>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct TrafficMonitor {
    disks: ChunkMap<NodeId, OnDisk>,
    last_sent_epochs: ChunkMap<NodeId, u32>,
    /// The place and the evidence of the first violation of each check.
    violations: ChunkMap<&'static str, (Place, String)>,
}

impl TrafficMonitor {
    pub(super) fn finding(&self, check: CheckInfo) -> Finding {
        match self.violations.get(check.name) {
            Some((Some((at, node)), evidence)) => Finding::violated(evidence).on(*node).at(*at),
            Some((None, evidence)) => Finding::violated(evidence),
            None => Finding::default(),
        }
    }

    fn require(&mut self, check: CheckInfo, place: Place, holds: bool, evidence: impl FnOnce() -> String) {
        if !holds {
            self.violations.entry(check.name).or_insert_with(|| (place, evidence()));
        }
    }
}

impl Monitor<Member> for TrafficMonitor {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Options, _: NodeId, _: &Fact) -> Result<(), PropertyViolation> {
        Ok(())
    }

    fn durable(&mut self, node: NodeId, records: &[Record]) {
        for record in records {
            let disk = self.disks.entry(node).or_default();
            disk.add_record(record);
            let OnDisk { epoch, oldest_plan, newest_plan, .. } = *disk;
            self.require(ACTIVE_PLAN_EXISTS, None, node != STORE || (oldest_plan..=newest_plan).contains(&epoch), || {
                format!("plan {epoch} is active, but the store holds only the plans {oldest_plan} to {newest_plan}")
            });
        }
    }

    fn message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &Message) {
        let (epoch, key) = message.epoch_and_key();
        let previous = self.last_sent_epochs.insert(from, epoch).unwrap_or(0);
        let place = Some((at, from));
        self.require(EPOCHS_INCREASE, place, epoch >= previous, || {
            format!("at {at}, {from} went back from epoch {previous} to {epoch}")
        });
        let keys = self.disks.get(&to).map(|disk| disk.keys).unwrap_or_default();
        self.require(NO_KEY_GAP, place, keys.holds(key), || {
            format!("at {at}, {from} encrypted with key {key} for {to}, which lacks it")
        });
        if let Message::Served { caller_epoch, .. } = *message {
            self.require(STALE_REFUSED, place, caller_epoch >= epoch, || {
                format!("at {at}, {from} in epoch {epoch} served {to}, which called in epoch {caller_epoch}")
            });
        }
    }
}
