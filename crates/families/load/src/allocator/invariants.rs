//! Judges each message of a round by those that led to it. Unlike the checks of fairness, this also covers rounds with losses.

use super::Node;
use super::message::{Demand, Message, Offer, Tasks, count_of, merge, usage};
use super::options::{ALLOCATOR, Settings};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const OFFERS_HONOURED: &str = "offers-honoured";
pub(super) const CHECK: ActionCheck<Node> = ActionCheck::invariant::<Books>(
    OFFERS_HONOURED,
    "each offer and demand states the node's true tasks, once in a round; a launch fits the offer and the demands of its round; a \
     machine starts it once, and only under its latest offer",
);

/// The allocator's current round.
#[derive(Default)]
struct Round {
    number: u32,
    called: ChunkSet<NodeId>,
    demands: ChunkMap<NodeId, Demand>,
    /// The offers without an answer.
    offers: ChunkMap<NodeId, Offer>,
    /// From the first launch on: the further tasks that each tenant needs.
    needs: Option<Tasks>,
}

impl Round {
    fn check_call(&mut self, to: NodeId, number: u32) -> Result<(), String> {
        if number > self.number {
            *self = Round { number, ..Round::default() };
        }
        if number == self.number && self.called.insert(to) { Ok(()) } else { Err(format!("it has called round {}", self.number)) }
    }

    fn check_launch(&mut self, settings: &Settings, machine: NodeId, tasks: &Tasks, id: u64) -> Result<(), String> {
        let needs = self.needs.get_or_insert_with(|| {
            let kept = merge(self.offers.values().map(|offer| &offer.kept));
            let need = |tenant, demand: &Demand| demand.need(count_of(&kept, tenant)) - count_of(&kept, tenant);
            self.demands.iter().map(|(tenant, demand)| (*tenant, need(*tenant, demand))).collect()
        });
        let offer = self.offers.remove(&machine).filter(|offer| offer.id == id).ok_or("no such offer is open in this round")?;
        for (tenant, count) in tasks {
            let need = needs.entry(*tenant).or_default();
            *need = need.checked_sub(*count).ok_or_else(|| format!("{tenant} needs only {need} more tasks"))?;
        }
        let room = settings.capacity(machine) - usage(settings, &offer.kept);
        if room.holds(usage(settings, tasks)) { Ok(()) } else { Err(format!("{machine} has offered only {room}")) }
    }
}

/// A machine or a tenant, since its last start.
#[derive(Default)]
struct Participant {
    called_round: u32,
    answered_round: u32,
    /// At a machine. Unlike the rest, it outlasts a restart.
    last_offer: u64,
    is_offer_open: bool,
    /// At a machine: the tasks that it must start now, and the running ones by the round that ends them.
    launch: Tasks,
    running: ChunkMap<u32, Tasks>,
    /// At a tenant: the unanswered jobs, the sum of their sizes, and how many of their tasks have not started.
    jobs: ChunkSet<OpId>,
    task_count: u64,
    backlog: u64,
    last_starts: ChunkMap<NodeId, u32>,
}

impl Participant {
    fn check_round(&mut self, round: u32) -> Result<(), String> {
        let previous = std::mem::replace(&mut self.answered_round, round);
        if round > previous && round == self.called_round { Ok(()) } else { Err("that round is answered or over".to_string()) }
    }

    fn check_offer(&mut self, round: u32, offer: &Offer) -> Result<(), String> {
        self.is_offer_open = true;
        self.check_round(round)?;
        if offer.id <= std::mem::replace(&mut self.last_offer, offer.id) {
            return Err("it has used that id or a higher one".to_string());
        }
        if !self.launch.is_empty() {
            return Err(format!("it has not started {:?}", self.launch));
        }
        self.running.retain(|end, _| *end > round);
        let running = merge(self.running.values());
        if offer.kept == running { Ok(()) } else { Err(format!("the tasks that go on running are {running:?}")) }
    }
}

#[derive(Default)]
struct Books {
    round: Round,
    participants: ChunkMap<NodeId, Participant>,
}

impl Invariant<Node> for Books {
    fn note(&mut self, step: &Step<'_, Node>, input: &Input<'_, Node>) {
        let (own, current) = (self.participants.entry(step.node).or_default(), &mut self.round);
        match *input {
            Input::Restart { has_lost_records: true } if step.node == ALLOCATOR => *current = Round::default(),
            Input::Restart { .. } => *own = Participant { last_offer: own.last_offer, ..Participant::default() },
            Input::Request(job, request) if own.jobs.insert(job) => {
                own.task_count += request.size;
                own.backlog += request.size;
            }
            Input::Message(from, message) => match *message {
                Message::Call { round, .. } => own.called_round = own.called_round.max(round),
                Message::Demand { round, demand } if round == current.number => _ = current.demands.insert(from, demand),
                Message::Offer { round, ref offer } if round == current.number && current.needs.is_none() => {
                    current.offers.insert(from, offer.clone());
                }
                Message::Launch { ref tasks, offer } if own.is_offer_open && offer == own.last_offer => {
                    own.is_offer_open = false;
                    own.launch = tasks.clone();
                }
                Message::Started { tasks, round } if own.last_starts.get(&from) < Some(&round) => {
                    own.last_starts.insert(from, round);
                    own.backlog = own.backlog.saturating_sub(tasks.into());
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let (settings, own) = (step.options, self.participants.entry(step.node).or_default());
        match *message {
            _ if !step.byzantine.is_empty() => Ok(()),
            Message::Call { round, .. } => self.round.check_call(to, round),
            Message::Launch { ref tasks, offer } => self.round.check_launch(settings, to, tasks, offer),
            Message::Offer { round, ref offer } => own.check_offer(round, offer),
            Message::Started { tasks, round } if round == own.answered_round && own.launch.remove(&to) == Some(tasks) => {
                let end = round + settings.tenant(to).task_rounds;
                *own.running.entry(end).or_default().entry(to).or_default() += tasks;
                Ok(())
            }
            Message::Started { .. } => Err("no launch under its open offer has those tasks".to_string()),
            Message::Demand { demand, .. } if u64::from(demand.backlog) != own.backlog.min(u32::MAX.into()) => {
                Err(format!("{} tasks of its jobs have not started", own.backlog))
            }
            Message::Demand { round, .. } => own.check_round(round),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Node>, reply: &Reply<'_, Node>) -> Result<(), String> {
        let own = self.participants.entry(step.node).or_default();
        own.task_count -= if own.jobs.remove(&reply.operation) { reply.request.size } else { 0 };
        if own.backlog <= own.task_count || !step.byzantine.is_empty() {
            return Ok(());
        }
        Err(format!("{} tasks of that job have not started", own.backlog - own.task_count))
    }
}
