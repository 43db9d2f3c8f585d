//! The primary-backup actor, which dispatches each event to a replica or to the view server (the node that picks the primary).

use super::message::{Message, Record, Timer};
use super::monitor::{Fact, ViewMonitor};
use super::options::{Mode, Options};
use super::replica::Replica;
use super::view_server::ViewServer;
use quorate::judge::{Leftovers, Rest};
use quorate::machine::{Request, Response};
use quorate_engine::ActionCheck;
use quorate_engine::actor::UpdateGuarantee;
use quorate_engine::{Actor, Context, NodeId, OpId, StateSummary};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum PrimaryBackupNode {
    Replica(Box<Replica>),
    ViewServer(Box<ViewServer>),
}

pub(super) type Ctx<'c, 'w> = &'c mut Context<'w, PrimaryBackupNode>;

impl PrimaryBackupNode {
    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let PrimaryBackupNode::Replica(replica) = self else { return Vec::new() };
        rest.if_all_up(vec![("unanswered requests", replica.queued_requests.len() + replica.operations_awaiting_commit.len())])
    }
}

impl Actor for PrimaryBackupNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ViewMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn summary(&self) -> StateSummary {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.summary(),
            PrimaryBackupNode::ViewServer(server) => {
                StateSummary::new("view server", [("view", u64::from(server.view().number))])
            }
        }
    }

    fn new(node: NodeId, node_count: u32, options: &Options) -> PrimaryBackupNode {
        if options.view_server == Some(node) {
            PrimaryBackupNode::ViewServer(Box::new(ViewServer::new(node_count)))
        } else {
            PrimaryBackupNode::Replica(Box::new(Replica::new(node, options.object)))
        }
    }

    fn recover(&mut self, ctx: &mut Context<'_, PrimaryBackupNode>, records: &[Record]) {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.recover(ctx, records),
            PrimaryBackupNode::ViewServer(server) => server.recover(ctx, records),
        }
    }

    fn message(&mut self, ctx: &mut Context<'_, PrimaryBackupNode>, from: NodeId, message: Message) {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.message(ctx, from, message),
            PrimaryBackupNode::ViewServer(server) => server.message(ctx, from, message),
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, PrimaryBackupNode>, timer: Timer) {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.timer(ctx, timer),
            PrimaryBackupNode::ViewServer(server) => server.timer(ctx),
        }
    }

    fn synced(&mut self, ctx: &mut Context<'_, PrimaryBackupNode>, upto: u64) {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.synced(ctx, upto),
            PrimaryBackupNode::ViewServer(server) => server.synced(ctx, upto),
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, PrimaryBackupNode>, operation: OpId, request: Request) {
        match self {
            PrimaryBackupNode::Replica(replica) => replica.request(ctx, operation, request),
            PrimaryBackupNode::ViewServer(server) => server.request(ctx, operation),
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        let PrimaryBackupNode::Replica(replica) = self else { return None };
        Some(replica.machine().describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        match self {
            PrimaryBackupNode::Replica(replica) => Some(replica.machine().compute_digest()),
            PrimaryBackupNode::ViewServer(_) => None,
        }
    }

    fn update_guarantee(options: &Options) -> UpdateGuarantee {
        match options.mode {
            Mode::Synchronous => UpdateGuarantee::All,
            // A failover may lose writes that no backup has received, but the replicas must still converge.
            Mode::Asynchronous => UpdateGuarantee::Nothing,
        }
    }

    /// The view server holds no copy of the data, so the convergence check ignores it.
    fn keeps_state(options: &Options, node: NodeId, _: u32) -> bool {
        options.view_server != Some(node)
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }
}
