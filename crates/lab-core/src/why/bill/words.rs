//! Names the items of a bill.

use super::path::Item;
use quorate_engine::trace::{TraceEvent, TraceEventKind, TracedOperation};
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{Awaited, MessageName, Step, WaitGraph};
use quorate_engine::{Nanos, NodeId};
use quorate_run::run::logged::LoggedRun;
use quorate_scenario::numbers::{count_with_noun, format_nanos};

/// An item only counts its further lost messages.
const NAMED_LOSSES_MAX: usize = 3;

/// The name in JSON, the words in text, and the word that joins those to the name of a message or timer.
fn wording(delay: Delay) -> (&'static str, &'static str, &'static str) {
    match delay {
        Delay::None => ("unexplained", "unexplained", " before "),
        Delay::SendQueue => ("send-queue", "send queue", " for "),
        Delay::Sending => ("sending", "sending", " of "),
        Delay::Handshake => ("handshake", "TCP handshake", " for "),
        Delay::Window => ("window", "TCP window", " for "),
        Delay::Repair => ("repair", "TCP repair", " for "),
        Delay::SharedLinkQueue => ("shared-link-queue", "shared link queue", " for "),
        Delay::IngressQueue => ("ingress-queue", "ingress queue", " for "),
        Delay::Reception => ("reception", "reception", " of "),
        Delay::LinkQueue => ("link-queue", "link queue", " for "),
        Delay::Transmission => ("transmission", "transmission", " of "),
        Delay::Flight => ("message", "", ""),
        Delay::LinkOrder => ("link-order", "ordered delivery", " of "),
        Delay::HostQueue => ("host-queue", "host queue", " for "),
        Delay::Processing => ("processing", "processing", " of "),
        Delay::Signatures => ("signatures", "signatures", ""),
        Delay::Byzantine => ("byzantine", "byzantine delay", ""),
        Delay::DiskQueue => ("disk-queue", "disk queue", ""),
        Delay::Disk => ("disk", "disk", ""),
        Delay::Timer => ("timer", "timer", " "),
        Delay::Batch => ("batch", "batch", " awaiting "),
        Delay::Lock => ("lock", "lock", ""),
        Delay::Queue => ("queue", "queue", ""),
        Delay::OtherMessage => ("other-message", "wait", " for "),
        Delay::OtherWork => ("other-work", "wait for other work", ""),
        Delay::Paused => ("paused", "pause", ""),
        Delay::Down => ("down", "downtime", ""),
        Delay::UntilCrash => ("until-crash", "wait until the crash", ""),
        Delay::UntilInvocation => ("until-invocation", "wait for a later operation", ""),
        Delay::ClientTimeout => ("client-timeout", "client timeout", ""),
        Delay::ClientBackoff => ("client-backoff", "client backoff", ""),
        Delay::Unanswered => ("unanswered", "wait until the end of the run", ""),
    }
}

pub(super) fn kind_name(delay: Delay) -> &'static str {
    wording(delay).0
}

pub(super) fn kind_words(delay: Delay) -> &'static str {
    if delay == Delay::Flight { "links" } else { wording(delay).1 }
}

#[derive(Clone, Copy)]
pub(super) struct Words<'r> {
    pub(super) run: &'r LoggedRun<'r>,
    pub(super) graph: &'r WaitGraph,
    pub(super) describe_request: fn(&TracedOperation) -> String,
}

impl<'r> Words<'r> {
    /// The kind of message, or the timer.
    pub(super) fn name(self, item: &Item) -> Option<&'r str> {
        let trace = &self.run.trace;
        Some(match item.awaited {
            _ if item.delay == Delay::Paused => return None,
            Awaited::Message { name: MessageName::Protocol(kind), .. } => trace.kinds[usize::from(kind)].name,
            Awaited::Message { name: MessageName::Request, .. } => "request",
            Awaited::Message { name: MessageName::Response, .. } => "response",
            Awaited::Timer(timer) => {
                let kind = TraceEventKind::Timer(timer.into());
                trace.text(&TraceEvent { at: item.until, node: item.node, kind, cause: None, operation: None })
            }
            Awaited::Timeout(index) => self.graph.timeout_names[index as usize],
            Awaited::ForcedWrite if item.delay == Delay::Batch => "disk",
            Awaited::ForcedWrite | Awaited::Answer { .. } | Awaited::Nothing => return None,
        })
    }

    /// The item without its place, such as `timer Election`.
    pub(super) fn label(self, item: &Item) -> String {
        let (_, words, joint) = wording(item.delay);
        self.name(item).map_or_else(|| words.to_string(), |name| format!("{words}{joint}{name}"))
    }

    /// Like [`Words::label`], with the region that a message enters.
    pub(super) fn term(self, item: &Item) -> String {
        let entered = match item.awaited {
            Awaited::Message { name: MessageName::Protocol(_), from, to } if item.delay == Delay::Flight => {
                self.region(to).filter(|region| Some(*region) != self.region(from))
            }
            _ => None,
        };
        self.label(item) + &entered.map_or_else(String::new, |region| format!(" to {region}"))
    }

    pub(super) fn describe(self, item: &Item) -> String {
        let mut text = self.label(item);
        text += &match (item.delay, item.awaited) {
            (Delay::Flight, Awaited::Message { from, to, .. }) if from == to => {
                format!(" between {} and a service", self.place(from))
            }
            (
                Delay::Flight
                | Delay::LinkQueue
                | Delay::SharedLinkQueue
                | Delay::Transmission
                | Delay::LinkOrder
                | Delay::Handshake
                | Delay::Window
                | Delay::Repair,
                Awaited::Message { from, to, .. },
            ) => {
                format!(" from {} to {}", self.place(from), self.place(to))
            }
            (Delay::Batch | Delay::OtherMessage, Awaited::Message { from, to, .. }) => {
                format!(" from {} at {}", self.place(from), self.place(to))
            }
            (_, Awaited::Answer { from, loss }) => {
                let loss = loss.map_or_else(String::new, |cause| format!(" (a message was lost: {})", cause.name()));
                format!(" after a request to {}{loss}", self.place(from))
            }
            _ => format!(" at {}", self.place(item.node)),
        };
        text.extend(self.whole_duration(item).map(|whole| format!(", the last part of {}", format_nanos(whole))));
        let relation = match item.delay {
            Delay::Batch | Delay::Lock | Delay::Queue => ", behind",
            Delay::UntilInvocation => ":",
            _ => ", caused by",
        };
        text.extend(item.other_operation.map(|other| format!("{relation} operation {}", other.0)));
        text + &self.describe_losses(item)
    }

    /// The duration of a flight or a forced write that was already under way when the wait began.
    fn whole_duration(self, item: &Item) -> Option<Nanos> {
        let step = self.graph.step(item.step);
        let whole = step.at.since(self.graph.step(step.previous).at);
        (matches!(item.delay, Delay::Flight | Delay::Transmission | Delay::Disk) && item.duration() < whole).then_some(whole)
    }

    fn describe_losses(self, item: &Item) -> String {
        let lost = self.lost_messages(item);
        if lost.is_empty() {
            return String::new();
        }
        if item.delay == Delay::Timer {
            return format!(", which lost {} meanwhile", count_with_noun(lost.len() as u64, "message"));
        }
        let flight = |step: &&Step| Item { delay: Delay::Flight, awaited: step.awaited, other_operation: None, ..*item };
        let mut names: Vec<String> = lost.iter().take(NAMED_LOSSES_MAX).map(|step| self.describe(&flight(step))).collect();
        names.extend((lost.len() > NAMED_LOSSES_MAX).then(|| format!("and {} more", lost.len() - NAMED_LOSSES_MAX)));
        format!("; lost meanwhile: {}", names.join(", "))
    }

    /// The messages that were lost during the item: from a node that waits for a timer, to one that waits for other work, or of
    /// the operation whose client waits.
    pub(super) fn lost_messages(self, item: &Item) -> Vec<&'r Step> {
        let graph = self.graph;
        let is_relevant = |lost: &&Step| {
            let Awaited::Message { name, from, to } = lost.awaited else { return false };
            match (item.delay, graph.operations(graph.step(item.step).owners)) {
                (Delay::Timer, _) => from == item.node,
                (Delay::OtherMessage | Delay::OtherWork, _) => to == item.node,
                (Delay::ClientTimeout | Delay::Unanswered, [operation]) if !lost.owners.are_uncertain => {
                    let owners = graph.operations(lost.owners);
                    owners.contains(operation) && (owners.len() == 1 || graph.first_sends.contains_key(&(*operation, from, name)))
                }
                _ => false,
            }
        };
        let [first, end] = [item.from, item.until].map(|time| graph.losses.partition_point(|(at, _)| *at < time));
        graph.losses[first..end].iter().map(|(_, step)| graph.step(*step)).filter(is_relevant).collect()
    }

    pub(super) fn node(self, node: NodeId) -> String {
        match (node.0.checked_sub(self.run.plan.nodes), self.run.trace.program_names()) {
            (Some(client), None) => format!("client-{client}"),
            (Some(client), Some(_)) => format!("c{client}"),
            (None, Some(programs)) => programs.names[node.index()].clone(),
            (None, None) => node.to_string(),
        }
    }

    pub(super) fn place(self, node: NodeId) -> String {
        self.node(node) + &self.region(node).map_or_else(String::new, |region| format!(" ({region})"))
    }

    pub(super) fn region(self, node: NodeId) -> Option<&'r str> {
        let regions = &self.run.plan.regions;
        regions.iter().find(|region| regions.len() > 1 && region.nodes.contains(node)).map(|region| region.name.as_str())
    }
}
