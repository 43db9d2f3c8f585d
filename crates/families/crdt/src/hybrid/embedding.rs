//! Embeds a Raft server in the hybrid counter by wrapping Raft's messages, timers and log records in the counter's own types. The
//! embedded server has no clients: the counter reads the committed values directly from Raft's state machine.

use super::message::{Message, Record, Response, Timer};
use super::monitor::Fact;
use super::node::HybridReplica;
use super::options::Options;
use quorate::machine;
use quorate_consensus::raft;
use quorate_consensus::raft::server::Raft;
use quorate_engine::Embeds;

impl Embeds<Raft> for HybridReplica {
    const FORWARDS_REPLIES_AND_REPORTS: bool = false;

    fn inner_options(options: &Options) -> &raft::options::Options {
        &options.raft.0
    }

    fn wrap_message(inner: raft::message::Message) -> Message {
        Message::Raft(inner)
    }

    fn wrap_timer(inner: raft::message::Timer) -> Timer {
        Timer::Raft(inner)
    }

    fn wrap_record(inner: raft::message::Record) -> Record {
        Record::Raft(inner)
    }

    fn wrap_fact(inner: raft::monitor::Fact) -> Option<Fact> {
        match inner {
            raft::monitor::Fact::Elected(term) => Some(Fact::Elected(term)),
            raft::monitor::Fact::Deposed(_) => Some(Fact::Deposed),
            _ => None,
        }
    }

    fn wrap_response(_: machine::Response) -> Response {
        unreachable!("the embedded Raft serves no clients")
    }
}
