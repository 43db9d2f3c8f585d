//! The records on which the messages and responses of `saga` rely.

use super::actor::SagaNode;
use super::message::{Change, Msg, Record};
use super::options::{Mistake, Settings};
use super::progress::{Phase, Verb};
use quorate::prelude::*;
use quorate_engine::actions::Reply;

#[derive(Clone, Default)]
pub(super) struct OnDisk {
    entered: ChunkSet<(OpId, Phase)>,
    performed: ChunkSet<(OpId, Phase)>,
}

impl OnDisk {
    fn require_entered(&self, saga: OpId, phase: Phase) -> PromiseResult {
        require_durable(self.entered.contains(&(saga, phase)), format_args!("this progress of saga {}", saga.0))
    }
}

impl DurableState<SagaNode> for OnDisk {
    fn add_record(&mut self, record: &Record) {
        match record {
            Record::Local(target, change) => {
                let verbs: &[Verb] = match change {
                    Change::Executed => &[Verb::Execute],
                    Change::Refused | Change::Tombstone | Change::Compensated => &[Verb::Execute, Verb::Compensate],
                    Change::Unlocked => &[Verb::Unlock],
                };
                self.performed.extend(verbs.iter().map(|verb| (target.saga, Phase::Step(*verb, target.index))));
            }
            Record::Advanced { after, progress } => {
                self.entered.insert((progress.saga, progress.phase));
                self.performed.extend(after.map(|phase| (progress.saga, phase)));
            }
            Record::Acknowledged(..) => {}
        }
    }

    fn check_message(&self, options: &Settings, _: NodeId, _: NodeId, message: &Msg) -> PromiseResult {
        match message {
            Msg::Command { verb: Verb::Unlock, target, .. } => self.require_entered(target.saga, Phase::Completed),
            Msg::Command { verb, target, .. } => self.require_entered(target.saga, Phase::Step(*verb, target.index)),
            Msg::Event { progress, .. } => self.require_entered(progress.saga, progress.phase),
            // A design without tombstones does not make this promise. `all-or-compensated` shows the harm.
            Msg::Answer { phase: Phase::Step(Verb::Compensate, _), .. } if options.has(Mistake::NoTombstone) => Ok(()),
            Msg::Answer { saga, phase, .. } | Msg::Ack { saga, phase } => {
                require_durable(self.performed.contains(&(*saga, *phase)), format_args!("this step of saga {}", saga.0))
            }
        }
    }

    fn check_reply(&self, _: &Settings, reply: &Reply<'_, SagaNode>) -> PromiseResult {
        self.require_entered(reply.operation, Phase::Completed)
    }
}
