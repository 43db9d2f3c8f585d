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

/// What a node announces about itself with `ctx.fact`. The monitor judges these events, and traces show them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Event {
    /// The node has delivered a message. If it came from a client, `from` is the node itself.
    Delivered { message: u64, from: NodeId },
}

/// The protocol's own checks, each with its judge. The object `Broadcast` adds those of the clients' history.
#[derive(Clone, Copy, Checks)]
#[checks(of = Node)]
enum Rule {
    /// A node passes on only the messages that it has delivered.
    #[check(monitor, facts = [Event::Delivered])]
    DeliveredFirst,
}

/// The monitor sees the events of all nodes. It keeps which node has delivered which message.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Deliveries(BTreeSet<(NodeId, u64)>);

impl Monitor<Node> for Deliveries {
    fn fact(&mut self, _: &Settings, node: NodeId, event: &Event) -> Result<(), PropertyViolation> {
        let Event::Delivered { message, from } = *event;
        self.0.insert((node, message));
        if self.0.contains(&(from, message)) {
            return Ok(());
        }
        Err(Rule::DeliveredFirst.violated(format!("{node} got {message} from {from}, which has not delivered it")))
    }
}

/// The viewer shows the fields with `#[state]`.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, NodeState)]
pub struct Node {
    /// The messages that this node has delivered. All of them are in its log.
    #[state]
    delivered: BTreeSet<u64>,
    /// The (neighbour, message) pairs that still await an acknowledgement.
    unacknowledged: BTreeSet<(NodeId, u64)>,
    /// Holds back messages and replies until the log is on disk.
    outbox: Outbox<Message, Response>,
}

impl Node {
    fn deliver(&mut self, ctx: &mut Context<'_, Node>, message: u64, from: NodeId) {
        if !self.delivered.insert(message) {
            return;
        }
        ctx.fact(Event::Delivered { message, from });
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
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = Deliveries;

    const RULES: Rules<Self> = Rule::ALL;
    show_state!();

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
                self.deliver(ctx, message, ctx.node());
                // The client gets its answer when the message is on disk.
                self.outbox.reply(ctx, operation, Response::Accepted);
            }
            Request::Read => ctx.reply(operation, Response::Delivered(self.delivered.iter().copied().collect())),
        }
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        match message {
            Message::Spread(message) => {
                self.deliver(ctx, message, from);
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
