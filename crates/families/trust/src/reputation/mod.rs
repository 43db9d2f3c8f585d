//! Global trust from local ratings (EigenTrust), among peers that exchange their signed ratings by gossip.
//!
//! In each interval a peer pulls all known ratings from one of its contacts, and publishes its own to a random address. Every
//! peer computes the trust of all from its own view, so an attacker can lie only in its ratings. Two lists with the same version
//! get their signer banned. A peer that hears no new beacon of a pre-trusted peer suspects an eclipse, and draws new contacts.

mod attacker;
mod eigentrust;
mod invariants;
mod metrics;
mod options;
mod report;
mod table;
mod view;

use crate::requests::{Request, Response};
pub(crate) use options::Mistake;
use options::{Attack, INITIAL_POINTS, Settings};
use quorate::journal::Journal;
use quorate::prelude::*;
use std::collections::VecDeque;
use std::fmt;
use table::{Beacon, Table};
use view::{Ratings, Standing, View};

type Ctx<'a> = Context<'a, Peer>;

/// An update with the amount 1 weighs as much as a hundredth of a peer's initial ratings.
const POINTS_PER_AMOUNT: i64 = INITIAL_POINTS as i64 / 100;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(crate) enum Message {
    Ping,
    Pong,
    Pull,
    News(News),
    /// The sender's ratings, and the proofs of equivocation that it has.
    Publish(News),
}

#[derive(Clone, PartialEq, Eq, Hash, Wire)]
pub(crate) struct News {
    standings: Vec<Standing>,
    beacons: Vec<Signed<Beacon>>,
}

/// Diagrams show a single list of ratings, and otherwise the authors.
impl fmt::Debug for News {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let [Standing::Rates(ratings)] = &self.standings[..] {
            return Ratings::fmt(ratings, f);
        }
        let (mut authors, mut banned) = (Vec::new(), Vec::new());
        for standing in &self.standings {
            match standing {
                Standing::Rates(ratings) => authors.push(ratings.signer()),
                Standing::Banned(ratings, _) => banned.push(ratings.signer()),
            }
        }
        f.debug_struct("News").field("bans", &banned).field("of", &authors).finish()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) struct Gossip;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(crate) enum Fact {
    /// The peer's table of contacts is full.
    #[story("has the contacts {contacts}")]
    Connected { contacts: Vec<NodeId> },
    /// The peer has heard no new beacon for too long, and has dropped its contacts.
    #[story("suspects an eclipse")]
    Suspected,
    /// The peer has proof that another has equivocated.
    #[story("banned {peer}")]
    Banned { peer: NodeId },
    /// The peer has signed a new version of its ratings.
    #[fact(not_stored)]
    #[story(skip)]
    Rated { ratings: Signed<Ratings> },
    #[fact(monitor_only)]
    #[story("gives {peer} {percent} % of the trust")]
    Scored { peer: NodeId, percent: u8 },
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Peer {
    /// The version is the number of records in the log.
    ratings: Ratings,
    /// The updates whose records are not durable yet.
    unsynced: VecDeque<(OpId, (NodeId, i64))>,
    journal: Journal,
    view: View,
    table: Table,
    beacon_numbers: IdGenerator,
}

/// An honest peer divides its trust between the next two honest peers, except for the share that it misplaces.
fn initial_ratings(settings: &Settings, node: NodeId) -> Ratings {
    if settings.is_attacker(node) {
        return attacker::ratings(settings, node);
    }
    let misplaced = libm::round(settings.misplaced_trust * INITIAL_POINTS as f64) as u64;
    let mut points = ChunkMap::new();
    points.extend((misplaced > 0).then(|| (NodeId(settings.honest_count + node.0 % settings.attackers), misplaced)));
    for (step, share) in [(1, (INITIAL_POINTS - misplaced).div_ceil(2)), (2, (INITIAL_POINTS - misplaced) / 2)] {
        *points.entry(NodeId((node.0 + step) % settings.honest_count)).or_default() += share;
    }
    Ratings { version: 0, points }
}

impl Peer {
    fn apply(&mut self, (peer, amount): (NodeId, i64)) {
        let points = self.ratings.points.entry(peer).or_default();
        *points = points.saturating_add_signed(amount.saturating_mul(POINTS_PER_AMOUNT));
        self.ratings.version += 1;
    }

    fn sign_ratings(&mut self, ctx: &mut Ctx<'_>) {
        let ratings = ctx.sign(self.ratings.clone());
        ctx.fact(Fact::Rated { ratings: ratings.clone() });
        self.view.set_own(ratings);
    }

    fn rate(&mut self, ctx: &mut Ctx<'_>, operation: OpId, rating: (NodeId, i64)) {
        self.journal.append(ctx, rating);
        self.journal.request_sync(ctx, ctx.options().group_commit);
        if ctx.options().mistake == Some(Mistake::SignsBeforeSync) {
            return self.announce(ctx, &[(operation, rating)]);
        }
        self.unsynced.push_back((operation, rating));
    }

    fn announce(&mut self, ctx: &mut Ctx<'_>, updates: &[(OpId, (NodeId, i64))]) {
        updates.iter().for_each(|(_, rating)| self.apply(*rating));
        self.sign_ratings(ctx);
        self.publish(ctx);
        updates.iter().for_each(|(operation, _)| ctx.reply(*operation, Response::Done));
    }

    fn standings_for(&self, ctx: &mut Ctx<'_>, to: NodeId, is_sent: impl Fn(NodeId) -> bool) -> Vec<Standing> {
        let mut standings =
            self.view.iter().filter(|(author, _)| is_sent(*author)).map(|(_, standing)| standing.clone()).collect();
        if ctx.options().is_attacker(ctx.node()) {
            attacker::censor(ctx, to, &mut standings);
        }
        standings
    }

    /// Sends the peer's own ratings and its bans to a random peer, and one other author's ratings. Without those, two versions
    /// of a list would never meet if only attackers link the contacts of honest peers.
    fn publish(&self, ctx: &mut Ctx<'_>) {
        let (node, others) = (ctx.node(), ctx.others());
        let to = others.get(ctx.choose(others.len().into()) as u32);
        let sampled = others.get(ctx.choose(others.len().into()) as u32);
        let standings = self.standings_for(ctx, to, |author| [node, sampled].contains(&author) || self.view.is_banned(author));
        ctx.send(to, Message::Publish(News { standings, beacons: Vec::new() }));
    }

    fn answer_pull(&mut self, ctx: &mut Ctx<'_>, to: NodeId) {
        let (settings, node) = (ctx.options(), ctx.node());
        let mut beacons: Vec<_> = self.table.beacons.values().cloned().collect();
        if settings.is_pre_trusted(node) || settings.withholds(node) {
            let beacon = Beacon(self.beacon_numbers.next(ctx));
            beacons.push(ctx.sign(beacon));
        }
        let standings = self.standings_for(ctx, to, |author| author != to);
        ctx.send(to, Message::News(News { standings, beacons }));
    }

    /// An attacker that withholds needs no contacts, and so learns no beacons that it could pass on.
    fn seek_contacts(&mut self, ctx: &mut Ctx<'_>) {
        if !ctx.options().withholds(ctx.node()) {
            self.table.fill(ctx);
        } else if ctx.options().attack == Attack::Eclipse {
            attacker::flood(ctx);
        }
    }
}

impl Actor for Peer {
    type Options = Settings;
    type Message = Message;
    type Timer = Gossip;
    /// A rated peer, and the amount.
    type Record = (NodeId, i64);
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = report::RatingsMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = invariants::CHECKS;

    quorate_engine::show_fields!();

    fn new(node: NodeId, _: u32, settings: &Settings) -> Peer {
        Peer { ratings: initial_ratings(settings, node), ..Peer::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[(NodeId, i64)]) {
        self.journal = Journal::recovered(records.len());
        records.iter().for_each(|rating| self.apply(*rating));
        self.sign_ratings(ctx);
        self.seek_contacts(ctx);
        ctx.set_timer_within(Gossip, ctx.options().interval / 2, ctx.options().interval * 3 / 2);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            _ if ctx.options().is_attacker(ctx.node()) => ctx.redirect(operation, NodeId(0)),
            Request::Update { key, amount } => self.rate(ctx, operation, (NodeId(key % ctx.nodes()), amount)),
            Request::Read { key } => {
                let peer = NodeId(key % ctx.nodes());
                let trust = eigentrust::global_trust(ctx.options(), &self.view)[peer.index()];
                ctx.fact(Fact::Scored { peer, percent: libm::round(100.0 * trust) as u8 });
                ctx.reply(operation, Response::Value(libm::round(1e6 * trust) as u64));
            }
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Ping => {
                if !ctx.options().withholds(ctx.node()) {
                    self.table.handle_ping(ctx, from);
                }
                ctx.send(from, Message::Pong);
            }
            Message::Pong => self.table.handle_pong(ctx, from),
            Message::Pull => self.answer_pull(ctx, from),
            Message::News(news) | Message::Publish(news) => {
                self.view.merge(ctx, news.standings);
                news.beacons.into_iter().for_each(|beacon| self.table.note_beacon(ctx, beacon));
            }
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Gossip) {
        self.table.watch(ctx);
        self.seek_contacts(ctx);
        if let Some(contact) = self.table.next_contact() {
            ctx.send(contact, Message::Pull);
        }
        self.publish(ctx);
        ctx.set_timer(Gossip, ctx.options().interval);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        self.journal.sync_if_idle(ctx);
        let durable: Vec<_> = self.unsynced.drain(..upto.saturating_sub(self.ratings.version) as usize).collect();
        if !durable.is_empty() {
            self.announce(ctx, &durable);
        }
    }
}
