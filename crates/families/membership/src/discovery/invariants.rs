//! Judges the lists and the relayed announcements of a node by the announcements that have reached it.

use super::cache::Announcement;
use super::{DiscoveryNode, Mechanism, Message};
use crate::timing::{at_least, at_most};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;
use quorate_engine::time::format_duration;

pub(super) const ANNOUNCEMENTS_AGE: &str = "announcements-age";
pub(super) const CHECK: ActionCheck<DiscoveryNode> = ActionCheck::invariant::<Caches>(
    ANNOUNCEMENTS_AGE,
    "a node lists and relays the newest announcement that it has received of each instance, for just its remaining time to live",
);

#[derive(Clone, Copy, Default)]
struct Received {
    version: u64,
    ttl: Nanos,
    at: Time,
}

impl Received {
    /// Bounds on the remaining time to live.
    fn remaining(self, now: Time) -> (Nanos, Nanos) {
        let age = now.since(self.at);
        (self.ttl.saturating_sub(at_most(age)), self.ttl.saturating_sub(at_least(age)))
    }
}

/// By service and instance. A node's own instance is left out, because the node stores it without a message.
type Heard = ChunkMap<(u32, NodeId), Received>;

#[derive(Default)]
struct Caches {
    by_node: ChunkMap<NodeId, Heard>,
    /// The service of the query that is being answered.
    queried: u32,
    /// The announcements of the exchange that is being answered. The node adds them after its reply.
    unmerged: Vec<Announcement>,
}

impl Caches {
    fn receive(&mut self, step: &Step<'_, DiscoveryNode>, announcements: &[Announcement]) {
        let heard = self.by_node.entry(step.node).or_default();
        for &Announcement { service, instance, version, ttl } in announcements.iter().filter(|new| new.instance != step.node) {
            let known = heard.entry((service, instance)).or_default();
            if version > known.version {
                *known = Received { version, ttl, at: step.at };
            }
        }
    }

    fn check_list(&mut self, step: &Step<'_, DiscoveryNode>, service: u32, listed: &[NodeId]) -> Result<(), String> {
        let heard = self.by_node.entry(step.node).or_default();
        let may_list = |instance| heard.get(&(service, instance)).is_some_and(|known| known.remaining(step.at).1 > 0);
        if let Some(instance) = listed.iter().find(|instance| **instance != step.node && !may_list(**instance)) {
            return Err(format!("it holds no valid announcement of {instance}"));
        }
        let mut known = heard.range((service, NodeId(0))..=(service, NodeId(u32::MAX)));
        match known.find(|((_, instance), known)| known.remaining(step.at).0 > 0 && listed.binary_search(instance).is_err()) {
            Some(((_, instance), known)) => Err(format!("the announcement of {instance} that came at {} is valid", known.at)),
            None => Ok(()),
        }
    }

    fn check_relayed(&mut self, step: &Step<'_, DiscoveryNode>, announcements: &[Announcement]) -> Result<(), String> {
        let heard = self.by_node.entry(step.node).or_default();
        for &Announcement { service, instance, version, ttl } in announcements.iter().filter(|sent| sent.instance != step.node) {
            let Some(known) = heard.get(&(service, instance)).filter(|known| known.version == version) else {
                return Err(format!("that is not the newest announcement of {instance} that it has received"));
            };
            let (shortest, longest) = known.remaining(step.at);
            if !(shortest..=longest).contains(&ttl) {
                return Err(format!(
                    "the announcement of {instance} came at {} with {} to live",
                    known.at,
                    format_duration(known.ttl)
                ));
            }
        }
        Ok(())
    }
}

impl Invariant<DiscoveryNode> for Caches {
    fn note(&mut self, step: &Step<'_, DiscoveryNode>, input: &Input<'_, DiscoveryNode>) {
        match input {
            Input::Restart { .. } => drop(self.by_node.remove(&step.node)),
            Input::Message(_, Message::Announce(announcement)) => self.receive(step, &[*announcement]),
            Input::Message(_, Message::Exchange(announcements)) => self.unmerged.clone_from(announcements),
            Input::Message(_, Message::ExchangeReply(announcements)) => self.receive(step, announcements),
            Input::Message(_, Message::Query { service, .. }) => self.queried = *service,
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, DiscoveryNode>, _: NodeId, message: &Message) -> Result<(), String> {
        match message {
            _ if !step.byzantine.is_empty() => Ok(()),
            Message::Answer { instances, .. } => self.check_list(step, self.queried, instances),
            Message::Exchange(announcements) => self.check_relayed(step, announcements),
            Message::ExchangeReply(announcements) => {
                let result = self.check_relayed(step, announcements);
                let unmerged = std::mem::take(&mut self.unmerged);
                self.receive(step, &unmerged);
                result
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, DiscoveryNode>, reply: &Reply<'_, DiscoveryNode>) -> Result<(), String> {
        if !matches!(step.options.mechanism, Mechanism::Multicast | Mechanism::Gossip) || !step.byzantine.is_empty() {
            return Ok(());
        }
        self.check_list(step, reply.request.key % step.options.services, &reply.response.0)
    }
}
