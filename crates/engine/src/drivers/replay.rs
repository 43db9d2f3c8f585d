//! Replays the recorded steps of a run without the event queue. If the replicas end in the same states as in the original run,
//! the steps alone determine the run, whichever driver executes them.

use super::UntimedWorld;
use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use crate::base::panics::catch_if;
use crate::base::timers::Slots;
use crate::config::setup::{Setup, Workload};
use crate::drivers::simulate::{Simulation, Step, StepKind};
use crate::measure::ledger::Ledger;
use crate::measure::outcome::RunError;
use crate::protocol::actor::Actor;
use crate::world::schedule::SentMessage;

/// The events of a run, in the order in which they were handled.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Recording {
    steps: Vec<Step>,
}

impl Recording {
    pub fn len(&self) -> usize {
        self.steps.len()
    }

    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }
}

/// Checks that a run can be replayed: simulates it, replays the recording and compares the final states. Returns the recording
/// and a description of the first difference, if any.
///
/// # Errors
/// Returns the [`RunError`] of the original simulation.
pub fn replay<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
) -> Result<(Recording, Option<String>), RunError> {
    replay_run::<A>(setup.clone(), options, workload.into())
}

pub(crate) fn replay_run<A: Actor>(
    run: Setup,
    options: &A::Options,
    workload: Workload<A::Request>,
) -> Result<(Recording, Option<String>), RunError> {
    let mut simulation = Simulation::<A, Ledger>::start(run.clone(), options, workload.clone(), None);
    simulation.start_recording();
    simulation.run()?;
    let recording = Recording { steps: simulation.take_steps() };
    let replicas = match follow_in(UntimedWorld::<A>::new(run, options, workload), &recording) {
        Ok(replicas) => replicas,
        Err(impossible_step) => return Ok((recording, Some(impossible_step))),
    };
    // A node that has panicked has no final state.
    let stopped_node = simulation.panic().and_then(|panic| panic.node).map(NodeId::index);
    let mut states = simulation.replicas().zip(&replicas).enumerate();
    let differing_node =
        states.position(|(node, ((simulated, _), replayed))| simulated != replayed && Some(node) != stopped_node);
    Ok((recording, differing_node.map(|node| format!("n{node} ends in a different state when the recording is replayed"))))
}

/// Replays a recording from the start and returns the final states of the replicas.
///
/// # Errors
/// Describes the first step that cannot be executed, which means that the recording belongs to a different setup.
pub fn follow<A: Actor>(
    setup: &Setup,
    options: &A::Options,
    workload: impl Into<Workload<A::Request>>,
    recording: &Recording,
) -> Result<Vec<A>, String> {
    follow_in(UntimedWorld::new(setup.clone(), options, workload.into()), recording)
}

fn follow_in<A: Actor>(mut world: UntimedWorld<A>, recording: &Recording) -> Result<Vec<A>, String> {
    let mut result = Ok(());
    if let Some(panic) = catch_if(world.run.settings.catches_panics, &mut || result = execute(&mut world, recording)) {
        world.record_panic(&panic);
    }
    result.map(|()| world.nodes.into_iter().map(|node| node.actor).collect())
}

fn execute<A: Actor>(world: &mut UntimedWorld<A>, recording: &Recording) -> Result<(), String> {
    world.start();
    // Every message sent so far, by sender and sequence number. Delivered messages stay, because they may be duplicated.
    let mut sent_messages: HashMap<(NodeId, u32), SentMessage<A::Message>> = HashMap::default();
    for (index, step) in recording.steps.iter().enumerate() {
        sent_messages.extend(std::mem::take(&mut world.schedule.messages));
        world.now = step.at;
        match step.kind {
            StepKind::Arrive { from, to, sequence } => {
                // Originals have even sequence numbers and a duplicate has the next odd number, so clear the lowest bit.
                let Some(sent) = sent_messages.get(&(from, sequence & !1)).filter(|sent| sent.to == to) else {
                    return Err(format!("step {index} delivers message {sequence} from {from} to {to}, which was never sent"));
                };
                world.deliver_sent(sent.clone());
            }
            StepKind::TimerFires { node, timer } => {
                let slot = &world.nodes[node.index()].timers.slots()[usize::from(timer)];
                if slot.deadline != step.at.0 {
                    return Err(format!("step {index} fires timer {timer} of {node} at {}, when it is not due", step.at));
                }
                world.handle_due_timer(node, timer);
            }
            StepKind::EventHandled { to, chain, event } => world.handle_event(to, chain, event),
            StepKind::TimelineEvent(event) => world.handle_timeline_event(event),
        }
    }
    Ok(())
}
