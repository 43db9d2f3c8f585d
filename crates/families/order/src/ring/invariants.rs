//! What the messages of the ring protocols promise to be on disk, and the rules for passing and creating a token.

use super::message::{Entry, Message, Record, SequencedMessage, Token, TokenPosition};
use super::monitor::Fact;
use super::node::Process;
use super::options::Options;
use crate::epoch::Epoch;
use crate::epoch_lemmas::{self, EpochLemmas};
use crate::sequencing::{Logged, Sealing, Sequencing};
use crate::stored_by_majority;
use quorate::invariants::NeverFalls;
use quorate::prelude::*;

pub(super) const TOKEN_RULES: &str = "token-rules";

pub(super) const CHECKS: &[ActionCheck<Process>] = &[
    ActionCheck::durable_promises::<OnDisk>(),
    ActionCheck::invariant::<TokenRules>(
        TOKEN_RULES,
        "a process passes each token on once and none of a sealed epoch; calling a number stable takes a majority",
    ),
    ActionCheck::invariant::<stored_by_majority::Copies>(stored_by_majority::CHECK.name, stored_by_majority::CHECK.summary),
    ActionCheck::invariant::<EpochLemmas>(epoch_lemmas::CHECK.name, epoch_lemmas::CHECK.summary),
];

impl Sequencing for Process {
    fn logged(options: &Options, record: &Record) -> Option<Logged> {
        match *record {
            _ if !options.regenerates_token() => None,
            Record::Accepted { number, epoch, envelope } => Some(Logged::Accepted((0, number), epoch, envelope.id)),
            Record::Delivered(number) => Some(Logged::DeliveredUpto((0, number))),
            _ => None,
        }
    }

    fn sealing(message: &Message) -> Option<(u32, Epoch, Sealing)> {
        match *message {
            Message::Seal { epoch, delivered_upto } => Some((0, epoch, Sealing::Request(delivered_upto))),
            Message::Sealed { epoch, ref entries, .. } => {
                Some((0, epoch, Sealing::Promise(entries.iter().map(|entry| (entry.number, entry.envelope.id)).collect())))
            }
            _ => None,
        }
    }

    fn started_epoch(fact: &Fact) -> Option<(u32, Epoch)> {
        if let Fact::Regenerated { epoch, .. } = *fact { Some((0, epoch)) } else { None }
    }
}

#[derive(Clone, Default)]
struct OnDisk {
    /// The number of this process's latest message.
    broadcast_upto: u32,
    highest_accepted: u64,
    /// The latest epoch that the process has promised, or in which it has accepted a message.
    epoch: Epoch,
    /// Without regeneration: the latest hop of the token that the process has received or passed on.
    hop: u64,
}

impl DurableState<Process> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match *record {
            Record::Broadcast(envelope) => self.broadcast_upto = self.broadcast_upto.max(envelope.id.number),
            Record::Accepted { number, epoch, .. } => {
                self.highest_accepted = self.highest_accepted.max(number);
                self.epoch = self.epoch.max(epoch);
            }
            Record::Promised(epoch) => self.epoch = self.epoch.max(epoch),
            Record::TokenReceived { hop, .. } | Record::TokenPassed { hop, .. } => self.hop = self.hop.max(hop),
            Record::Delivered(_) => {}
        }
    }

    fn check_message(&self, options: &Options, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match *message {
            Message::Data(envelope) => require_durable(self.broadcast_upto >= envelope.id.number, "the message"),
            Message::Sequenced(SequencedMessage { entry: Entry { number, .. }, .. }) | Message::SequenceNumber { number, .. } => {
                require_durable(self.highest_accepted >= number, format_args!("the assignment of number {number}"))
            }
            Message::Seal { epoch, .. } | Message::Sealed { epoch, .. } => {
                require_durable(self.epoch >= epoch, format_args!("the promise of {epoch:?}"))
            }
            Message::Token(Token { position, .. }) | Message::TokenAck(position) if !options.regenerates_token() => {
                require_durable(self.hop >= position.hop, format_args!("hop {} of the token", position.hop))
            }
            _ => Ok(()),
        }
    }
}

#[derive(Default)]
struct TokenRules(ChunkMap<NodeId, Observed>);

#[derive(Default)]
struct Observed {
    /// By epoch: the latest token that has arrived, as its hop and its `stable_upto`.
    received: NeverFalls<Epoch, (u64, u64)>,
    last_passed: Option<TokenPosition>,
    /// The latest epoch that the process has promised in a message.
    promised: Epoch,
    /// The highest number that is on its disk, or that it has heard to be stable.
    highest_safe: u64,
}

impl Observed {
    fn check_pass(&mut self, step: &Step<'_, Process>, token: &Token) -> Result<(), String> {
        let Token { position, stable_upto, .. } = *token;
        if self.last_passed.replace(position) >= Some(position) {
            return Err("it has passed this token or a later one on before".to_string());
        }
        let (received_hop, received_stable) = self.received.highest(&position.epoch).copied().unwrap_or_default();
        if position.hop > received_hop + 1 {
            return Err(format!("the token has reached it only with hop {received_hop}"));
        }
        if token.accepted_upto[step.node.index()] > self.highest_safe {
            return Err(format!("only the numbers up to {} are on its disk or stable", self.highest_safe));
        }
        // A new token has the stable numbers of the promises.
        if position.hop == 1 && position.epoch != Epoch::default() {
            return Ok(());
        }
        let needed = majority(step.nodes) as usize;
        match token.accepted_upto.iter().filter(|upto| **upto >= stable_upto).count() {
            count if count < needed && stable_upto > received_stable => {
                Err(format!("only {count} processes have accepted the numbers up to {stable_upto}"))
            }
            _ => Ok(()),
        }
    }
}

fn stable_number(entry: &Entry) -> u64 {
    if entry.epoch.is_none() { entry.number } else { 0 }
}

impl Invariant<Process> for TokenRules {
    fn note(&mut self, step: &Step<'_, Process>, input: &Input<'_, Process>) {
        let process = self.0.entry(step.node).or_default();
        let safe = match *input {
            Input::Durable(&Record::Accepted { number, .. })
            | Input::Message(_, &Message::SequenceNumber { stable_upto: number, .. }) => number,
            Input::Message(_, Message::Token(token) | Message::TokenRetransmission(token)) => {
                process.received.raise(token.position.epoch, (token.position.hop, token.stable_upto), step.at);
                token.stable_upto
            }
            Input::Message(_, Message::Sequenced(sent) | Message::SequencedRetransmission(sent) | Message::Recovered(sent)) => {
                sent.stable_upto.max(stable_number(&sent.entry))
            }
            Input::Message(_, Message::Sealed { entries, .. }) => entries.iter().map(stable_number).max().unwrap_or(0),
            // Without regeneration, a restarted process repeats its last pass.
            Input::Restart { has_lost_records } if has_lost_records || !step.options.regenerates_token() => {
                (process.last_passed, process.promised) = Default::default();
                0
            }
            _ => 0,
        };
        process.highest_safe = process.highest_safe.max(safe);
    }

    fn check_message(&mut self, step: &Step<'_, Process>, _: NodeId, message: &Message) -> Result<(), String> {
        // A liar can make up a token.
        if !step.byzantine.is_empty() {
            return Ok(());
        }
        let process = self.0.entry(step.node).or_default();
        let epoch = match message {
            Message::Token(token) => process.check_pass(step, token).map(|()| token.position.epoch)?,
            Message::Sequenced(SequencedMessage { position, .. }) | Message::SequenceNumber { position, .. } => position.epoch,
            Message::Seal { epoch, .. } | Message::Sealed { epoch, .. } => {
                process.promised = process.promised.max(*epoch);
                *epoch
            }
            _ => return Ok(()),
        };
        if epoch < process.promised { Err(format!("it has promised {:?}", process.promised)) } else { Ok(()) }
    }
}
