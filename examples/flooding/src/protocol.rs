//! A broadcast. A node that receives a new message sends it to all its neighbours, and resends it until they acknowledge it.

use quorate::objects::broadcast::{Broadcast, Request, Response};
use quorate::prelude::*;

/// The options that a scenario sets under `[protocol.flooding]`. Their doc comments become the help texts.
#[derive(Clone, Debug, Options)]
pub struct Settings {
    /// How long a node waits before it resends unacknowledged messages.
    #[option(default = "200ms")]
    repeat: Nanos,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

/// Planted mistakes: deliberate bugs. A scenario selects one with `variant`, and the named check must catch it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Nodes never resend a message, so a neighbour may miss it.
    #[variant(caught_by = "nothing-lost")]
    NoRepeats,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    Spread(u64),
    Acknowledge(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Repeat;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// The messages that this node has delivered. All of them are in its log.
    delivered: BTreeSet<u64>,
    /// The (neighbour, message) pairs that still await an acknowledgement.
    unacknowledged: BTreeSet<(NodeId, u64)>,
    /// Holds back messages and replies until the log is on disk.
    outbox: Outbox<Message, Response>,
}

impl Node {
    fn deliver(&mut self, ctx: &mut Context<'_, Node>, message: u64) {
        if !self.delivered.insert(message) {
            return;
        }
        self.outbox.append(ctx, message);
        for neighbour in ctx.neighbours().iter() {
            self.unacknowledged.insert((neighbour, message));
            self.outbox.send(ctx, neighbour, Message::Spread(message));
        }
    }
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Repeat;
    type Record = u64;
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node::default()
    }

    /// Starts a node, or restarts it after a crash with the records that are on its disk.
    fn recover(&mut self, ctx: &mut Context<'_, Node>, records: &[u64]) {
        self.delivered = records.iter().copied().collect();
        self.outbox = Outbox::recovered(records);
        let neighbours = ctx.neighbours().iter();
        self.unacknowledged = neighbours.flat_map(|neighbour| records.iter().map(move |record| (neighbour, *record))).collect();
        ctx.set_timer(Repeat, ctx.options().repeat);
    }

    fn request(&mut self, ctx: &mut Context<'_, Node>, operation: OpId, request: Request) {
        match request {
            Request::Broadcast(message) => {
                self.deliver(ctx, message);
                // The client gets its answer when the message is on disk.
                self.outbox.reply(ctx, operation, Response::Accepted);
            }
            Request::Read => ctx.reply(operation, Response::Delivered(self.delivered.iter().copied().collect())),
        }
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        match message {
            Message::Spread(message) => {
                self.deliver(ctx, message);
                self.outbox.send(ctx, from, Message::Acknowledge(message));
            }
            Message::Acknowledge(message) => {
                self.unacknowledged.remove(&(from, message));
            }
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, _: Repeat) {
        if ctx.options().mistake != Some(Mistake::NoRepeats) {
            for (neighbour, message) in &self.unacknowledged {
                ctx.resend(*neighbour, Message::Spread(*message));
            }
        }
        ctx.set_timer(Repeat, ctx.options().repeat);
    }

    fn synced(&mut self, ctx: &mut Context<'_, Node>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }
}

impl Declaration for Node {
    type Actor = Node;
    /// The object that clients use. It defines the requests, how they are recorded in the history, and the checks.
    type Object = Broadcast;

    const NAME: &'static str = "flooding";
    const SUMMARY: &'static str = "a node sends every new message to all its neighbours";
}

pub const PROTOCOL: Protocol = Protocol::of::<Node>();
