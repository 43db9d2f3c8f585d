//! The invariant of `tao`: each tier answers with a version that is at least as new as the tier before it relies on.

use super::actor::TaoNode;
use super::message::Msg;
use crate::caching::Tier;
use crate::caching::feed::Notice;
use crate::caching::invalidations::{Asker, KnownVersions, Repeats};
use crate::steps::require;
use quorate::invariants::{Input, Reply, Step};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;

#[derive(Default)]
pub(super) struct VersionsRespected {
    versions: KnownVersions,
    repeats: Repeats,
}

impl Invariant<TaoNode> for VersionsRespected {
    fn note(&mut self, step: &Step<'_, TaoNode>, input: &Input<'_, TaoNode>) {
        let node = step.node;
        match *input {
            Input::Request(operation, &Request::Read(key)) => {
                self.versions.open_read(node, Asker::Client(operation), Notice { key, version: 0, tier: Tier::Front });
            }
            Input::Message(from, &Msg::Read { key, version_min, tier, call }) => {
                // A region's database may lag behind the version that a client wrote.
                let version = if tier == Tier::Database { 0 } else { version_min };
                self.versions.open_read(node, Asker::Node(from, call), Notice { key, version, tier });
            }
            Input::Message(_, &Msg::Invalidate { notice, .. }) => self.versions.learn(node, notice, step.at),
            Input::Message(from, &Msg::Invalidated(notice)) => {
                self.versions.note_acknowledgement(node, notice, step.at);
                self.repeats.note_acknowledgement(node, from, notice);
            }
            Input::Message(from, &Msg::Replicated { key, version }) => {
                self.repeats.note_acknowledgement(node, from, Notice { key, version, tier: Tier::Database });
            }
            Input::Durable(record) => self.versions.add_record(record),
            Input::Restart { .. } => self.repeats.forget(node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, TaoNode>, to: NodeId, message: &Msg) -> Result<(), String> {
        let node = step.node;
        match *message {
            Msg::Found { row, call, .. } => self.versions.check_answer(node, Asker::Node(to, call), row.value),
            Msg::Replicate { key, row } => {
                self.repeats.note_sent(node, to, Notice { key, version: row.version, tier: Tier::Database });
                Ok(())
            }
            Msg::Replicated { key, version } => {
                self.versions.learn(node, Notice { key, version, tier: Tier::Database }, step.at);
                Ok(())
            }
            Msg::Invalidate { notice, is_retry } => {
                if is_retry {
                    self.repeats.check_round(node, step.at)?;
                }
                self.repeats.note_sent(node, to, notice);
                self.versions.learn(node, Notice { tier: Tier::Database, ..notice }, step.at);
                let database = step.options.layout.region_of(to).database();
                require(node == database, format_args!("that cache reads from {database}, which may not have the version yet"))?;
                self.versions.check_order(node, notice)
            }
            _ => Ok(()),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, TaoNode>, reply: &Reply<'_, TaoNode>) -> Result<(), String> {
        match (*reply.request, *reply.response) {
            (Request::Read(_), Response::Value(value)) => {
                self.versions.check_answer(step.node, Asker::Client(reply.operation), value)
            }
            (Request::Write(key, value), _) if step.options.track_writes => {
                let version = self.versions.version_of(key, Some(value)).ok_or("the master does not have the write on disk")?;
                self.versions.learn(step.node, Notice { key, version, tier: Tier::Front }, step.at);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
