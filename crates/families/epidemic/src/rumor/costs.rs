//! What rumor mongering may cost (Demers et al. 1987, §1.4), and planted mistakes that only waste. The model counts each node's
//! unnecessary contacts from its messages, so it knows when the node must lose interest.

use super::message::{Counter, Message};
use super::monitor::Fact;
use super::node::Node;
use super::options::{Mode, NecessityTest, Options, Removal, Start};
use crate::costs::{Allowance, RoundAudit, require, starts_handler};
use crate::newest::{Entry, Timestamp};
use quorate::costs::{ForcedWrites, at_most};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<Model>(&[
    (
        Cost::Messages,
        "a contact carries each rumor once, and gets at most one truthful feedback; a node stops after `k` unnecessary contacts",
    ),
    (Cost::Bytes, "a rumor has 33 bytes and its feedback 18; a pull lists exactly the rumors that were pushed with it"),
    (Cost::Syncs, "a node logs and forces only a rumor that is new to it, once"),
    (Cost::Idle, "a node contacts one peer in each `interval`"),
    (Cost::Waits, "a cycle begins at most `interval` after the last"),
]);

/// A coin of 1/k fails `1 + COIN_MARGIN * (k - 1)` times in a row with a probability below 10⁻¹².
const COIN_MARGIN: u32 = 40;

#[derive(Default)]
struct Model {
    rounds: RoundAudit,
    forced_writes: ForcedWrites,
    nodes: ChunkMap<NodeId, Observed>,
    feedback: Allowance<(NodeId, UpdateId)>,
    contact: Contact,
}

/// The contact that the running handler makes or answers.
#[derive(Default)]
struct Contact {
    /// The peer that may get rumors.
    peer: Option<NodeId>,
    /// The rumors that either side has sent.
    rumors: ChunkSet<UpdateId>,
    has_pulled: bool,
    /// Whether the rumor that has just arrived was necessary.
    is_necessary: bool,
}

/// Both maps are by key.
#[derive(Default)]
struct Observed {
    logged: ChunkMap<u32, Logged>,
    hot: ChunkMap<u32, Interest>,
    cycle: u64,
}

struct Logged {
    timestamp: Timestamp,
    /// The cycle in which the rumor became durable.
    heard_in: Option<u64>,
}

struct Interest {
    rumor: UpdateId,
    counter: Counter,
    had_necessary_contact: bool,
    had_unnecessary_contact: bool,
}

impl Observed {
    fn interest(&mut self, key: u32, rumor: UpdateId) -> Option<&mut Interest> {
        self.hot.get_mut(&key).filter(|interest| interest.rumor == rumor)
    }

    fn log(&mut self, rumor: &Entry) -> Result<(), String> {
        match self.logged.insert(rumor.key, Logged { timestamp: rumor.timestamp(), heard_in: None }) {
            Some(earlier) if earlier.timestamp >= rumor.timestamp() => Err("that rumor is not new to it".to_string()),
            _ => Ok(()),
        }
    }

    fn hear(&mut self, rumor: &Entry) {
        let logged = self.logged.entry(rumor.key).or_insert(Logged { timestamp: rumor.timestamp(), heard_in: None });
        if logged.timestamp == rumor.timestamp() {
            logged.heard_in = Some(self.cycle);
        }
        let interest =
            Interest { rumor: rumor.write_id, counter: 0, had_necessary_contact: false, had_unnecessary_contact: false };
        self.hot.insert(rumor.key, interest);
    }

    fn is_necessary(&self, options: &Options, rumor: &Entry) -> bool {
        let Some(logged) = self.logged.get(&rumor.key) else { return true };
        let is_fresh = logged.timestamp == rumor.timestamp() && logged.heard_in.is_none_or(|cycle| cycle == self.cycle);
        logged.timestamp < rumor.timestamp() || is_fresh && options.necessity_test == NecessityTest::AtCycleStart
    }

    fn start_cycle(&mut self, options: &Options) {
        self.cycle += 1;
        let limit = match options.removal {
            Removal::Counter => options.k,
            Removal::Coin => 1 + COIN_MARGIN * (options.k - 1),
        };
        self.hot.retain(|_, interest| {
            let was_unnecessary = std::mem::take(&mut interest.had_unnecessary_contact);
            if !std::mem::take(&mut interest.had_necessary_contact) {
                interest.counter += u32::from(was_unnecessary);
            } else if options.resets_counter {
                interest.counter = 0;
            }
            interest.counter < limit
        });
    }
}

impl Model {
    fn note_message(&mut self, step: &Step<'_, Node>, from: NodeId, message: &Message) {
        let (node, options) = (self.nodes.entry(step.node).or_default(), step.options);
        match message {
            Message::Rumor(rumor, counter) | Message::PullReply(rumor, counter) => {
                self.contact.is_necessary = node.is_necessary(options, rumor);
                if options.uses_feedback {
                    self.feedback.grant((from, rumor.write_id));
                }
                if options.mode == Mode::PushPull
                    && !self.contact.is_necessary
                    && let Some(interest) = node.interest(rumor.key, rumor.write_id)
                {
                    interest.had_unnecessary_contact |= interest.counter <= *counter;
                }
            }
            Message::Pull(pushed) => {
                self.contact.peer = Some(from);
                self.contact.rumors.extend(pushed.iter().copied());
            }
            Message::Feedback { key, rumor_id, was_necessary, counter } => {
                if let Some(interest) = node.interest(*key, *rumor_id) {
                    interest.had_necessary_contact |= was_necessary;
                    interest.had_unnecessary_contact |= !was_necessary && interest.counter <= *counter;
                }
            }
        }
    }

    fn judge_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message, audit: &mut Audit) {
        let options = step.options;
        if self.rounds.is_in_round() && self.contact.peer.replace(to) != Some(to) {
            // An aligned cycle that starts late is shorter.
            let may_be_short = options.start == Start::Aligned && !(audit.is_calm() && step.run.hosts.is_empty());
            self.rounds.judge_contact(step, to, 1, if may_be_short { 0 } else { options.interval }, audit);
        }
        audit.judge(Cost::Messages, self.check_need(step, to, message));
        let size = match message {
            Message::Rumor(..) | Message::PullReply(..) => at_most(message.wire_len(), 33, "bytes"),
            Message::Feedback { .. } => at_most(message.wire_len(), 18, "bytes"),
            Message::Pull(pushed) if pushed.len() == self.contact.rumors.len() => Ok(()),
            Message::Pull(_) => Err(format!("it has pushed {} rumors", self.contact.rumors.len())),
        };
        audit.judge(Cost::Bytes, size);
    }

    fn check_need(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let (options, is_in_round) = (step.options, self.rounds.is_in_round());
        let rumor = match message {
            Message::Feedback { was_necessary: true, .. } if !self.contact.is_necessary => {
                return Err("it knew the rumor".to_string());
            }
            Message::Feedback { rumor_id, .. } => return self.feedback.spend(&(to, *rumor_id), "it owes no feedback"),
            Message::Pull(_) if is_in_round && options.mode != Mode::Push && !self.contact.has_pulled => {
                self.contact.has_pulled = true;
                return Ok(());
            }
            Message::Rumor(rumor, _) if is_in_round && options.mode != Mode::Pull => rumor,
            Message::PullReply(rumor, _) if !is_in_round && self.contact.peer == Some(to) => rumor,
            _ => return Err("neither its cycle nor a request needs that message".to_string()),
        };
        let interest = self.nodes.entry(step.node).or_default().interest(rumor.key, rumor.write_id);
        interest.ok_or("it should have stopped spreading that rumor")?.had_unnecessary_contact |= !options.uses_feedback;
        require(self.contact.rumors.insert(rumor.write_id), "this contact has carried that rumor already")
    }
}

impl CostModel<Node> for Model {
    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, audit: &mut Audit) {
        self.rounds.observe(step, event, step.options.interval, audit);
        self.feedback.observe(event);
        self.forced_writes.observe(step, event, step.options.group_commit, audit);
        if starts_handler(event) {
            self.contact = Contact::default();
        }
        let node = self.nodes.entry(step.node).or_default();
        match event {
            CostEvent::Received(from, message) => self.note_message(step, from, message),
            CostEvent::Sent(to, message) => self.judge_message(step, to, message, audit),
            CostEvent::Timer(_) => node.start_cycle(step.options),
            CostEvent::Appended(record) => audit.judge(Cost::Syncs, node.log(&record.rumor)),
            CostEvent::Fact(Fact::Heard(rumor)) => node.hear(rumor),
            CostEvent::Fact(Fact::Restarted { known_rumors, .. }) => {
                *node = Observed::default();
                known_rumors.iter().for_each(|rumor| node.hear(rumor));
                node.cycle += 1; // Recovered rumors are not fresh.
            }
            CostEvent::Fact(Fact::StoppedSpreading(rumor)) => node.hot.retain(|_, interest| interest.rumor != *rumor),
            _ => {}
        }
    }
}
