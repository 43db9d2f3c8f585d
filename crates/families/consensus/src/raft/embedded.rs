//! A Raft server inside the node of another protocol, the *host*. The server has no clients: the host proposes commands, and reads
//! the results from the server's state machine. Both write to the node's one log.
//!
//! The host has a variant `Raft` in its messages, timers and records, and the facts `Elected(u64)` and `Deposed`. It calls
//! [`embed_raft!`](crate::embed_raft) once, keeps an [`EmbeddedRaft`], and passes Raft's events on to it. Its [`Actor::ACTION_CHECKS`]
//! come from [`raft_action_checks!`](crate::raft_action_checks), or from [`super::actions`] if it has promises of its own.

use super::message::{Message, Record, Timer};
use super::options::Options;
use super::server::Raft;
use quorate::machine::Request;
use quorate_engine::disk::Retention;
use quorate_engine::{Actor, Context, Embeds, NodeId, OpId};
use std::collections::VecDeque;

/// Implements `Embeds<Raft>` for a host. The second argument finds Raft's options in the host's.
#[macro_export]
macro_rules! embed_raft {
    ($host:ty, $inner_options:expr) => {
        const _: () = {
            use $crate::raft::embedded::macro_support::{Actor, Embeds, Response};
            use $crate::raft::{message, monitor, options, server};

            impl Embeds<server::Raft> for $host {
                const FORWARDS_REPLIES_AND_REPORTS: bool = false;

                fn inner_options(options: &Self::Options) -> &options::Options {
                    let inner_options: fn(&Self::Options) -> &options::Options = $inner_options;
                    inner_options(options)
                }

                fn wrap_message(inner: message::Message) -> Self::Message {
                    <Self as Actor>::Message::Raft(inner)
                }

                fn wrap_timer(inner: message::Timer) -> Self::Timer {
                    <Self as Actor>::Timer::Raft(inner)
                }

                fn wrap_record(inner: message::Record) -> Self::Record {
                    <Self as Actor>::Record::Raft(inner)
                }

                fn wrap_fact(inner: monitor::Fact) -> Option<Self::Fact> {
                    match inner {
                        monitor::Fact::Elected(term) => Some(<Self as Actor>::Fact::Elected(term)),
                        monitor::Fact::Deposed(_) => Some(<Self as Actor>::Fact::Deposed),
                        _ => None,
                    }
                }

                fn wrap_response(_: Response) -> Self::Response {
                    unreachable!("the embedded Raft has no clients")
                }
            }
        };
    };
}

/// The [`Actor::ACTION_CHECKS`] of a host, which check the messages of its Raft server. Its own checks may follow.
#[macro_export]
macro_rules! raft_action_checks {
    ($host:ty $(, $own:expr)*) => {{
        use $crate::raft::actions::{OnDisk, claim_of};
        use $crate::raft::embedded::macro_support::{Actor, NodeId, actions};
        type HostMessage = <$host as Actor>::Message;
        type HostRecord = <$host as Actor>::Record;
        type HostOptions = <$host as Actor>::Options;

        #[derive(Clone, Default)]
        struct RaftPart(OnDisk);

        impl actions::DurableState<$host> for RaftPart {
            fn add_record(&mut self, record: &HostRecord) {
                if let HostRecord::Raft(inner) = record {
                    actions::DurableState::add_record(&mut self.0, inner);
                }
            }

            fn check_message(&self, _: &HostOptions, from: NodeId, to: NodeId, message: &HostMessage) -> actions::PromiseResult {
                if let HostMessage::Raft(inner) = message { self.0.check(from, to, inner) } else { Ok(()) }
            }

            fn note_incoming(&mut self, _: &HostOptions, message: &HostMessage) {
                if let HostMessage::Raft(inner) = message {
                    self.0.note(inner);
                }
            }
        }

        impl actions::LeaderActions<$host> for RaftPart {
            fn claim_of_message(_: &HostOptions, message: &HostMessage) -> Option<actions::LeaderClaim> {
                if let HostMessage::Raft(inner) = message { claim_of(inner) } else { None }
            }
        }

        &[actions::ActionCheck::durable_promises::<RaftPart>(), actions::ActionCheck::leader_actions::<RaftPart>() $(, $own)*]
    }};
}

#[doc(hidden)]
pub mod macro_support {
    pub use quorate::machine::Response;
    pub use quorate_engine::{Actor, Embeds, NodeId, actions};
}

/// The server, and its share of the node's log. The host and the server each count only their own records.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct EmbeddedRaft {
    server: Raft,
    /// The digest of the state machine at the last [`EmbeddedRaft::take_change`].
    seen_digest: u64,
    /// The number of durable records of both writers.
    durable_count: u64,
    durable_host_count: u64,
    /// The writer of each record that is not durable yet, in log order.
    pending_writers: VecDeque<Writer>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Writer {
    Host,
    Raft,
}

impl EmbeddedRaft {
    pub fn new(node: NodeId, node_count: u32, options: &Options) -> EmbeddedRaft {
        let server = Raft::new(node, node_count, options);
        let seen_digest = server.machine().digest();
        EmbeddedRaft { server, seen_digest, durable_count: 0, durable_host_count: 0, pending_writers: VecDeque::new() }
    }

    /// For the host's [`Actor::retention`].
    pub fn retention(options: &Options, record: &Record) -> Retention {
        Raft::retention(options, record)
    }

    /// The server, for its leader, its term and its state machine.
    pub fn server(&self) -> &Raft {
        &self.server
    }

    /// Whether the state machine has changed since the last call.
    pub fn take_change(&mut self) -> bool {
        let digest = self.server.machine().digest();
        std::mem::replace(&mut self.seen_digest, digest) != digest
    }

    /// Starts the server from the node's log. `as_raft` picks out Raft's records.
    pub fn recover<A: Embeds<Raft>>(
        &mut self,
        ctx: &mut Context<'_, A>,
        records: &[A::Record],
        as_raft: fn(&A::Record) -> Option<&Record>,
    ) {
        let own_records: Vec<Record> = records.iter().filter_map(as_raft).cloned().collect();
        self.durable_count = records.len() as u64;
        self.durable_host_count = (records.len() - own_records.len()) as u64;
        ctx.embed(|ctx| self.server.recover(ctx, &own_records));
        self.count_raft_records(own_records.len() as u64);
    }

    pub fn message<A: Embeds<Raft>>(&mut self, ctx: &mut Context<'_, A>, from: NodeId, message: Message) {
        self.run(ctx, |server, ctx| server.message(ctx, from, message));
    }

    pub fn timer<A: Embeds<Raft>>(&mut self, ctx: &mut Context<'_, A>, timer: Timer) {
        self.run(ctx, |server, ctx| server.timer(ctx, timer));
    }

    /// Submits a command. Only a leader accepts it, and the state machine applies each `id` once.
    pub fn propose<A: Embeds<Raft>>(&mut self, ctx: &mut Context<'_, A>, id: OpId, command: Request) {
        self.run(ctx, |server, ctx| server.request(ctx, id, command));
    }

    /// The host must call this for each record that it appends.
    pub fn count_host_record(&mut self) {
        self.pending_writers.push_back(Writer::Host);
    }

    /// How many of the first `upto` records of the node's log are the host's, but at least those that were durable before.
    pub fn durable_host_count(&self, upto: u64) -> u64 {
        let newly_durable = self.pending_writers.iter().take(upto.saturating_sub(self.durable_count) as usize);
        self.durable_host_count + newly_durable.filter(|writer| **writer == Writer::Host).count() as u64
    }

    /// Handles a completed forced write: the first `upto` records of the node's log are durable.
    pub fn synced<A: Embeds<Raft>>(&mut self, ctx: &mut Context<'_, A>, upto: u64) {
        let (new_count, pending_count) = (upto.saturating_sub(self.durable_count), self.pending_writers.len() as u64);
        assert!(
            new_count <= pending_count,
            "{new_count} records became durable, but {pending_count} were counted; see count_host_record"
        );
        self.durable_host_count = self.durable_host_count(upto);
        self.durable_count += new_count;
        self.pending_writers.drain(..new_count as usize);
        let durable_raft_count = self.durable_count - self.durable_host_count;
        self.run(ctx, |server, ctx| server.synced(ctx, durable_raft_count));
    }

    fn run<A: Embeds<Raft>>(&mut self, ctx: &mut Context<'_, A>, handler: impl FnOnce(&mut Raft, &mut Context<'_, Raft>)) {
        let count_before = self.server.records();
        ctx.embed(|ctx| handler(&mut self.server, ctx));
        self.count_raft_records(count_before);
    }

    fn count_raft_records(&mut self, count_before: u64) {
        self.pending_writers.extend((count_before..self.server.records()).map(|_| Writer::Raft));
    }
}
