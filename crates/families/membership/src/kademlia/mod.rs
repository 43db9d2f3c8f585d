//! In Kademlia the distance of two ids is their XOR, and the closest node owns a key. A lookup asks ever closer nodes for their
//! closest contacts, several at a time. Nodes learn contacts from all traffic, and drop those that fail to answer.
//!
//! The nodes that are up at time 0 start with full buckets. Nothing is durable: a restarted node bootstraps again.

mod attack;
mod invariants;
mod lookup;
mod options;
mod report;
mod table;

use crate::dht::report::{LOOKUPS_CORRECT, METRICS};
use crate::dht::{Contact, Find, Key, Lookups, Measure, Owner};
use crate::rpc::{CallId, Caller, Calls, RpcOptions, awaits_answers};
use crate::timing::excuse_drift;
use invariants::CLOSEST_FIRST;
use lookup::{Goal, Lookup, Status};
pub(crate) use options::{Mistake, Options};
use quorate::options::OptionRules;
use quorate::prelude::*;
use table::{RoutingTable, id_in_bucket};

/// The registry entry of `kademlia`.
pub const KADEMLIA: Protocol = Protocol::on_shared_engine::<KademliaNode>();

type Ctx<'a> = Context<'a, KademliaNode>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Message {
    FindNode {
        id: Key,
        call: CallId,
    },
    Nodes(Vec<Contact>, CallId),
    /// Only attackers send pings, and they need no answer.
    Ping {
        sender: Contact,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) enum Timer {
    Refresh,
    Rpc,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Fact {
    /// The node has added a contact to a bucket.
    #[story("added {peer} to a bucket")]
    Added { peer: Contact },
    /// The node takes a silent peer for failed.
    #[story("gave up on {peer}")]
    Suspected { peer: Contact },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct KademliaNode {
    table: RoutingTable,
    /// Each call has the number of its lookup, and the contact that it asks.
    calls: Calls<Message, (u64, Contact)>,
    lookups: ChunkMap<u64, Lookup>,
    lookup_count: u64,
    bootstrap_count: u32,
    /// The results of [`KademliaNode::find_closest`], for the embedding actor to take.
    pub(crate) found: Vec<(Option<OpId>, Vec<NodeId>)>,
}

impl KademliaNode {
    /// Looks up the k closest nodes for an embedding actor.
    pub(crate) fn find_closest(&mut self, ctx: &mut Ctx<'_>, key: u32, operation: Option<OpId>) {
        self.start_lookup(ctx, Goal::Embedded(operation), ctx.options().ids.key(key));
    }

    fn start_lookup(&mut self, ctx: &mut Ctx<'_>, goal: Goal, key: Key) {
        let mut lookup = Lookup::new(goal, key, self.table.own);
        if goal == Goal::Bootstrap {
            // Starting outside the table also finds the other side of a healed partition.
            lookup.add(ctx.options().ids.choose_bootstrap(ctx, self.bootstrap_count), 1);
            self.bootstrap_count += 1;
        } else {
            lookup.add(self.table.contacts(), 1);
        }
        self.lookup_count += 1;
        self.advance(ctx, self.lookup_count, lookup);
    }

    fn advance(&mut self, ctx: &mut Ctx<'_>, number: u64, mut lookup: Lookup) {
        if lookup.is_complete(ctx.options()) {
            return self.finish(ctx, &lookup);
        }
        while let Some(peer) = lookup.next_request(ctx.options()) {
            self.calls.start(ctx, peer.node(), (number, peer), |call| Message::FindNode { id: lookup.key, call });
        }
        self.lookups.insert(number, lookup);
    }

    fn finish(&mut self, ctx: &mut Ctx<'_>, lookup: &Lookup) {
        let options = ctx.options();
        match lookup.goal {
            Goal::Client(operation) => {
                let closest = lookup.results().next().expect("the origin counts as a result");
                ctx.observe(Measure::Hops, closest.hop_count);
                ctx.observe(Measure::Requests, lookup.request_count);
                ctx.reply(operation, Owner(closest.contact.node()));
            }
            Goal::Embedded(operation) => {
                self.found
                    .push((operation, lookup.results().take(options.k as usize).map(|found| found.contact.node()).collect()));
            }
            Goal::Bootstrap => {
                self.refresh_buckets(ctx);
                self.bootstrap_soon_if_cut_off(ctx);
            }
            Goal::Bucket => {}
        }
    }

    /// Refreshes the buckets up to the closest contact. The lookup of the own id has covered the deeper ones.
    fn refresh_buckets(&mut self, ctx: &mut Ctx<'_>) {
        let Some(deepest) = self.table.buckets.iter().rposition(|bucket| !bucket.contacts.is_empty()) else { return };
        let suffix = (ctx.draw_fraction() * u64::MAX as f64) as u64;
        for index in 0..=deepest {
            self.start_lookup(ctx, Goal::Bucket, id_in_bucket(self.table.own, index, suffix));
        }
    }

    fn is_cut_off(&self, ctx: &Ctx<'_>) -> bool {
        self.table.contacts().next().is_none() && ctx.nodes() > 1
    }

    fn bootstrap_soon_if_cut_off(&self, ctx: &mut Ctx<'_>) {
        if self.is_cut_off(ctx) {
            ctx.set_timer(Timer::Refresh, ctx.options().rpc.timeout.min(ctx.options().interval));
        }
    }

    fn handle_nodes(&mut self, ctx: &mut Ctx<'_>, contacts: Vec<Contact>, call: CallId) {
        let Some((number, peer)) = self.calls.finish(ctx, call) else { return };
        self.table.add(ctx, peer);
        let Some(mut lookup) = self.lookups.remove(&number) else { return };
        let hop_count = lookup.close_request(peer, Status::Answered);
        let is_closer = lookup.add(contacts, hop_count + 1);
        if !is_closer && ctx.options().mistake == Some(Mistake::StopsEarly) {
            return self.finish(ctx, &lookup);
        }
        self.advance(ctx, number, lookup);
    }

    fn handle_timeouts(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((_, (number, peer))) = self.calls.pop_failed(ctx) {
            ctx.fact(Fact::Suspected { peer });
            if ctx.options().mistake != Some(Mistake::NeverEvicts) {
                self.table.evict(ctx, peer);
                self.bootstrap_soon_if_cut_off(ctx);
            }
            if let Some(mut lookup) = self.lookups.remove(&number) {
                lookup.close_request(peer, Status::Failed);
                self.advance(ctx, number, lookup);
            }
        }
    }
}

fn is_attacker(ctx: &Ctx<'_>) -> bool {
    !ctx.options().honest.contains(ctx.node())
}

impl Caller for KademliaNode {
    const RPC_TIMER: Timer = Timer::Rpc;

    fn rpc_options(options: &Options) -> RpcOptions {
        options.rpc
    }
}

impl Actor for KademliaNode {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = ();
    type Fact = Fact;
    type Request = Find;
    type Response = Owner;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[invariants::CHECK];

    quorate_engine::show_fields!();

    fn new(node: NodeId, _: u32, options: &Options) -> KademliaNode {
        let table = RoutingTable { own: options.ids.contact(node), buckets: Vec::new() };
        KademliaNode {
            table,
            calls: Calls::default(),
            lookups: ChunkMap::new(),
            lookup_count: 0,
            bootstrap_count: 0,
            found: Vec::new(),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, _: &[()]) {
        if ctx.options().ids.initial_index(ctx).is_none() {
            return self.timer(ctx, Timer::Refresh);
        }
        self.table = RoutingTable::initial(ctx.options(), self.table.own);
        ctx.set_timer_within(Timer::Refresh, 1, ctx.options().interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::FindNode { call, .. } if is_attacker(ctx) => ctx.send(from, Message::Nodes(Vec::new(), call)),
            Message::FindNode { id, call } => {
                let sender = ctx.options().ids.contact(from);
                self.table.add(ctx, sender);
                ctx.send(from, Message::Nodes(self.table.closest(id, ctx.options().k as usize, sender), call));
            }
            Message::Nodes(contacts, call) => self.handle_nodes(ctx, contacts, call),
            Message::Ping { sender } => self.table.add(ctx, sender),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Refresh if is_attacker(ctx) => attack::flood(ctx),
            Timer::Refresh => {
                ctx.set_timer(Timer::Refresh, ctx.options().interval);
                ctx.report_maintenance();
                self.start_lookup(ctx, Goal::Bootstrap, self.table.own.key());
            }
            Timer::Rpc => self.handle_timeouts(ctx),
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, Find { key }: Find) {
        if self.is_cut_off(ctx) {
            return ctx.refuse(operation);
        }
        self.start_lookup(ctx, Goal::Client(operation), ctx.options().ids.key(key));
    }

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("id", self.table.own.key().permille())])
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }
}

impl Declaration for KademliaNode {
    type Actor = KademliaNode;
    type Object = Lookups<Owner>;

    const NAME: &'static str = "kademlia";
    const FAMILY: &'static str = "membership";
    const SUMMARY: &'static str =
        "a distributed hash table by XOR distance: each read or update finds the node closest to its key, with parallel requests";
    const SOURCE: &'static str =
        "Maymounkov and Mazières, \"Kademlia: A Peer-to-peer Information System Based on the XOR Metric\", 2002";
    const CHECKS: &'static [CheckInfo] = &[report::BUCKETS_CONVERGE, LOOKUPS_CORRECT, report::HONEST_CONTACT];
    const TIMED_CHECKS: &'static [&'static str] = &["lookups-correct", CLOSEST_FIRST];
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Answers, &["lookups-correct"]), (Cases::Messages(&["find-node"]), &[CLOSEST_FIRST])];
    const METRICS: &'static [MetricInfo] = METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "membership/kademlia-lookup.toml",
        "membership/kademlia-churn.toml",
        "membership/kademlia-swarm.toml",
        "museum/eclipse-free-ids.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        rules.promise(&[report::BUCKETS_CONVERGE.name], awaits_answers());
    }

    fn report(run: &RunView<'_, KademliaNode>, report: &mut Report) {
        report::report(run, report);
        excuse_drift(CLOSEST_FIRST, run.job, report);
    }
}
