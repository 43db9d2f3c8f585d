//! The steps of a path, and their execution in a world without timing.

use crate::base::id::{NodeId, OpId};
use crate::base::message::Message;
use crate::base::panics::catch_if;
use crate::base::random::Probability;
use crate::base::time::Time;
use crate::base::violation::Violation;
use crate::config::fault::{Behaviour, Fault};
use crate::drivers::UntimedWorld;
use crate::drivers::erased::{ErasedActor, ErasedJob};
use crate::protocol::actor::Actor;
use crate::protocol::choices::ChoiceScript;
use crate::world::schedule::{Event, SentMessage};
use std::fmt;

pub(super) type SearchWorld = UntimedWorld<ErasedActor>;

/// A step of a path: an event, and the values of the random choices that its handler makes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PathStep {
    pub(super) action: Action,
    pub(super) choices: Vec<u64>,
}

/// An event on a path. `(NodeId, u32)` identifies a message by its sender and sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Action {
    /// All nodes start. A path may omit this step if every choice in it is 0.
    Start,
    Deliver(NodeId, u32),
    DeliverDuplicate(NodeId, u32),
    /// The last field selects the forgery.
    DeliverForged(NodeId, u32, u8),
    Lose(NodeId, u32),
    FireTimer(NodeId, u8),
    HandleEvent(NodeId, Event),
    InvokeOperation(OpId),
    Crash(NodeId),
    Restart(NodeId),
}

impl fmt::Display for PathStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Start => write!(f, "the nodes start")?,
            Action::Deliver(from, number) => write!(f, "deliver message {number} from {from}")?,
            Action::DeliverDuplicate(from, number) => write!(f, "deliver message {number} from {from} and keep a copy")?,
            Action::DeliverForged(from, number, _) => write!(f, "deliver a forgery of message {number} from {from}")?,
            Action::Lose(from, number) => write!(f, "lose message {number} from {from}")?,
            Action::FireTimer(node, timer) => write!(f, "timer {timer} of {node} fires")?,
            Action::HandleEvent(node, Event::Synced(..)) => write!(f, "a forced write of {node} completes")?,
            Action::HandleEvent(node, Event::RequestArrival(id, _)) => {
                write!(f, "the request of operation {} reaches {node}", id.0)?
            }
            Action::HandleEvent(_, Event::ReplyArrival(_)) => write!(f, "a response reaches its client")?,
            Action::HandleEvent(node, event) => write!(f, "{event:?} at {node}")?,
            Action::InvokeOperation(operation) => write!(f, "client sends operation {}", operation.0)?,
            Action::Crash(node) => write!(f, "{node} crashes")?,
            Action::Restart(node) => write!(f, "{node} restarts")?,
        }
        if self.choices.is_empty() { Ok(()) } else { write!(f, ", choosing {:?}", self.choices) }
    }
}

impl ErasedJob {
    /// A world whose nodes have not started.
    pub(super) fn new_world(&self) -> SearchWorld {
        let mut world = SearchWorld::new(self.run.clone(), &self.protocol, self.workload.clone());
        world.actions.remove_invariants();
        world.auditor = None;
        world.timeline.clear();
        // This creates the disks of all nodes.
        world.set_initial_records(NodeId(0), Vec::new());
        world
    }

    #[inline(never)]
    pub(super) fn follow(&self, path: &[PathStep]) -> Option<Violation> {
        let mut world = self.new_world();
        if path.first().is_none_or(|step| step.action != Action::Start) {
            world.perform(Action::Start, ChoiceScript::default());
        }
        let reads_clocks = world.reads_clocks();
        for step in path {
            world.perform(step.action, ChoiceScript::new(step.choices.clone()))?;
            if world.reads_clocks() != reads_clocks {
                return self.follow(path);
            }
        }
        world.violations.into_iter().next()
    }
}

impl SearchWorld {
    pub(super) fn reads_clocks(&self) -> bool {
        ErasedActor::reads_clocks(&self.options)
    }

    /// Performs an action with these answers to its choices. Returns the used script, or `None` if the action is impossible.
    pub(super) fn perform(&mut self, action: Action, script: ChoiceScript) -> Option<ChoiceScript> {
        let incarnations: Vec<u16> = self.nodes.iter().map(|node| node.incarnation).collect();
        self.exploration_script = Some(script);
        self.clock_reads = 0;
        self.step_log.clear();
        let mut is_possible = true;
        if let Some(panic) = catch_if(self.run.settings.catches_panics, &mut || is_possible = self.dispatch(action).is_some()) {
            self.options.discard_effects();
            self.record_panic(&panic);
        }
        if !is_possible {
            return None;
        }
        // A changed incarnation means that the node crashed during this action.
        for (incarnation, id) in incarnations.into_iter().zip((0..).map(NodeId)) {
            if self.nodes[id.index()].incarnation != incarnation {
                self.drop_pending_events(id);
            }
        }
        if self.clock_reads > 0 && action != Action::Start {
            self.options.reads_clocks.set(true);
        }
        self.exploration_script.take()
    }

    fn dispatch(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Start => {
                self.start();
                self.admit_liars();
            }
            Action::Deliver(from, number) => {
                let sent = self.schedule.messages.remove(&(from, number))?;
                self.deliver_sent(sent);
            }
            Action::DeliverDuplicate(from, number) => self.deliver_sent(self.schedule.messages.get(&(from, number))?.clone()),
            Action::DeliverForged(from, number, choice) => {
                let sent = self.schedule.messages.remove(&(from, number))?;
                let message = sent.message.forge(choice.into()).filter(|forged| *forged != sent.message)?;
                self.deliver_sent(SentMessage { message, ..sent });
            }
            Action::Lose(from, number) => drop(self.schedule.messages.remove(&(from, number))?),
            Action::FireTimer(node, timer) => {
                let slot = Some(&mut self.nodes[node.index()].timers[usize::from(timer)]).filter(|slot| slot.is_armed())?;
                let deadline = slot.deadline;
                slot.cancel();
                slot.queued_at = u64::MAX;
                if self.reads_clocks() {
                    self.now = self.now.max(Time(deadline));
                }
                self.fire_timer(node, timer);
            }
            Action::HandleEvent(node, event) => {
                let chain = self.schedule.events.remove(&(node, event))?;
                self.handle_event(node, chain, event);
            }
            Action::InvokeOperation(operation) => self.invoke(operation),
            Action::Crash(node) => _ = self.crash(node),
            Action::Restart(node) => _ = self.restart(node),
        }
        Some(())
    }

    /// If the search may try lies, tells the checks which nodes are byzantine. Their messages still leave unchanged.
    fn admit_liars(&mut self) {
        if self.run.settings.exploration.as_ref().is_none_or(|exploration| exploration.lies == 0) {
            return;
        }
        for (index, scheduled) in self.run.faults.clone().into_iter().enumerate() {
            if let Fault::Byzantine(nodes, _) = scheduled.fault {
                nodes.iter().for_each(|node| _ = self.set_byzantine(node, &Behaviour::Forging(Probability::never()), index));
            }
        }
    }
}
