//! Embeds a Raft server in the broadcast process by wrapping Raft's messages, timers and records. The embedded server has no
//! clients: the process reads committed messages directly from Raft's state machine.

use super::fact::Fact;
use super::message::{Message, Record, Timer};
use super::node::Process;
use super::options::Options;
use crate::request::Response;
use quorate::machine;
use quorate_consensus::raft::message as raft;
use quorate_consensus::raft::monitor as raft_monitor;
use quorate_consensus::raft::options::Options as RaftOptions;
use quorate_consensus::raft::server::Raft;
use quorate_engine::Embeds;

impl Embeds<Raft> for Process {
    /// Raft's replies to requests are dropped, so `wrap_response` is never called.
    const FORWARDS_REPLIES_AND_REPORTS: bool = false;

    fn inner_options(options: &Options) -> &RaftOptions {
        &options.raft.0
    }

    fn wrap_message(inner: raft::Message) -> Message {
        Message::Raft(inner)
    }

    fn wrap_timer(inner: raft::Timer) -> Timer {
        Timer::Raft(inner)
    }

    fn wrap_record(inner: raft::Record) -> Record {
        Record::Raft(inner)
    }

    fn wrap_fact(inner: raft_monitor::Fact) -> Option<Fact> {
        match inner {
            raft_monitor::Fact::Elected(term) => Some(Fact::Elected(term)),
            raft_monitor::Fact::Deposed(_) => Some(Fact::Deposed),
            _ => None,
        }
    }

    fn wrap_response(_: machine::Response) -> Response {
        unreachable!("the embedded Raft has no clients")
    }
}
