//! A register replicated with majority quorums, known as ABD (Attiya, Bar-Noy and Dolev, "Sharing memory robustly in
//! message-passing systems", 1995).

use quorate::objects::register::{Register, Request, Response};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub struct Settings {
    /// How long a node waits before it resends to the nodes that have not answered.
    #[option(default = "100ms")]
    repeat: Nanos,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

/// Planted mistakes: deliberate bugs that a check must catch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A read returns what it found without writing it back, so a later read may find an older value.
    #[variant(caught_by = "linearizable")]
    NoWriteBack,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    Query { operation: OpId, key: u32 },
    Newest { operation: OpId, found: Option<Versioned> },
    Store { operation: OpId, key: u32, value: Versioned },
    Stored { operation: OpId },
}

/// A value with its version. Versions are ordered by `number`, and `operation` breaks ties between concurrent writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct Versioned {
    number: u64,
    operation: OpId,
    value: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Repeat;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Replica {
    stored: BTreeMap<u32, Versioned>,
    /// The first round of each operation, which asks a majority for its newest value.
    queries: Rounds<OpId, Request, Message, Option<Versioned>>,
    /// The second round, which stores the value at a majority before the client gets its response.
    stores: Rounds<OpId, Response, Message, ()>,
    outbox: Outbox<Message, Response>,
}

impl Actor for Replica {
    type Options = Settings;
    type Message = Message;
    type Timer = Repeat;
    type Record = (u32, Versioned);
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Settings) -> Replica {
        Replica::default()
    }

    fn recover(&mut self, ctx: &mut Context<'_, Replica>, records: &[(u32, Versioned)]) {
        // A later record for a key replaces an earlier one.
        self.stored = records.iter().copied().collect();
        self.outbox = Outbox::recovered(records);
        ctx.set_timer(Repeat, ctx.options().repeat);
    }

    fn request(&mut self, ctx: &mut Context<'_, Replica>, operation: OpId, request: Request) {
        let (Request::Write(key, _) | Request::Read(key)) = request;
        self.queries.begin(ctx, operation, request, Message::Query { operation, key });
    }

    fn message(&mut self, ctx: &mut Context<'_, Replica>, from: NodeId, message: Message) {
        match message {
            Message::Query { operation, key } => {
                ctx.send(from, Message::Newest { operation, found: self.stored.get(&key).copied() });
            }
            Message::Newest { operation, found } => {
                let Some((request, answers)) = self.queries.answer(ctx, &operation, from, found) else { return };
                let newest = answers.into_values().max().flatten();
                let (key, value, response) = match (request, newest) {
                    (Request::Write(key, value), newest) => {
                        let number = newest.map_or(0, |newest| newest.number) + 1;
                        (key, Versioned { number, operation, value }, Response::Done)
                    }
                    (Request::Read(key), Some(newest)) if ctx.options().mistake.is_none() => {
                        (key, newest, Response::Value(Some(newest.value)))
                    }
                    (Request::Read(_), newest) => {
                        return ctx.reply(operation, Response::Value(newest.map(|newest| newest.value)));
                    }
                };
                self.stores.begin(ctx, operation, response, Message::Store { operation, key, value });
            }
            Message::Store { operation, key, value } => {
                if self.stored.get(&key).is_none_or(|stored| *stored < value) {
                    self.stored.insert(key, value);
                    self.outbox.append(ctx, (key, value));
                }
                self.outbox.send(ctx, from, Message::Stored { operation });
            }
            Message::Stored { operation } => {
                if let Some((response, _)) = self.stores.answer(ctx, &operation, from, ()) {
                    ctx.reply(operation, response);
                }
            }
        }
    }

    fn synced(&mut self, ctx: &mut Context<'_, Replica>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Replica>, _: Repeat) {
        self.queries.repeat(ctx);
        self.stores.repeat(ctx);
        ctx.set_timer(Repeat, ctx.options().repeat);
    }
}

impl Declaration for Replica {
    type Actor = Replica;
    type Object = Register;

    const NAME: &'static str = "majority-register";
    const SUMMARY: &'static str = "a register over majorities: reads write back what they return";
}

pub const PROTOCOL: Protocol = Protocol::of::<Replica>();
