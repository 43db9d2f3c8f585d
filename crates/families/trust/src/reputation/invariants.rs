//! What an honest peer may sign and pass on, given what it has received. Attackers are exempt.

use super::table::Beacon;
use super::view::{Ratings, Standing};
use super::{Message, Peer};
use crate::judging::ensure;
use crate::requests::{Request, Response};
use quorate::invariants::{Input, NeverFalls, Reply, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Peer>] = &[ActionCheck::invariant::<Peers>(
    "gossip-verified",
    "a peer signs one durable list for each version, passes on only the newest signed ratings and trusted beacons, and bans exactly on proof",
)];

#[derive(Default)]
struct Peers(ChunkMap<NodeId, (Signer, Knowledge)>);

/// What a peer has signed and stored. It outlasts a restart.
#[derive(Default)]
struct Signer {
    record_count: u64,
    ratings: Option<Signed<Ratings>>,
    beacon: u64,
}

/// What a peer has received since its restart.
#[derive(Default)]
struct Knowledge {
    newest: ChunkMap<NodeId, Signed<Ratings>>,
    convicted: ChunkSet<NodeId>,
    beacons: NeverFalls<NodeId, u64>,
    /// The nodes that may have a place in its table.
    candidates: ChunkSet<NodeId>,
    pinged: ChunkSet<NodeId>,
}

fn is_equivocation(step: &Step<'_, Peer>, first: &Signed<Ratings>, second: &Signed<Ratings>) -> bool {
    let is_conflict = (first.signer(), first.version) == (second.signer(), second.version) && first != second;
    is_conflict && step.verify(first) && step.verify(second)
}

impl Knowledge {
    fn note_standing(&mut self, step: &Step<'_, Peer>, standing: &Standing) {
        let (Standing::Rates(ratings) | Standing::Banned(ratings, _)) = standing;
        let author = ratings.signer();
        let rival = match standing {
            _ if author == step.node => return,
            Standing::Banned(_, rival) => rival,
            Standing::Rates(_) => match self.newest.get(&author) {
                Some(known) if known.version >= ratings.version => known,
                _ => return self.newest.extend(step.verify(ratings).then(|| (author, ratings.clone()))),
            },
        };
        if step.options.ban_equivocators && is_equivocation(step, ratings, rival) {
            self.convicted.insert(author);
        }
    }

    fn check_standing(&self, standing: &Standing, step: &Step<'_, Peer>) -> Result<(), String> {
        match standing {
            Standing::Banned(first, second) => {
                ensure(is_equivocation(step, first, second), format_args!("its ban of {} proves nothing", first.signer()))
            }
            Standing::Rates(ratings) => {
                let author = ratings.signer();
                ensure(!self.convicted.contains(&author), format_args!("it has proof that {author} has equivocated"))?;
                let is_newest = self.newest.get(&author) == Some(ratings);
                ensure(is_newest, format_args!("those are not the newest signed ratings of {author} that it has received"))
            }
        }
    }

    fn check_beacon(&mut self, step: &Step<'_, Peer>, beacon: &Signed<Beacon>) -> Result<(), String> {
        let signer = beacon.signer();
        let is_newest = self.beacons.highest(&signer) == Some(&beacon.0) && step.verify(beacon);
        ensure(is_newest, format_args!("its beacon of {signer} is not the newest that a pre-trusted peer has signed"))
    }
}

impl Signer {
    fn check_ratings(&mut self, ratings: &Signed<Ratings>) -> Result<(), String> {
        let version = ratings.version;
        ensure(version <= self.record_count, format_args!("version {version} of its ratings is not on its disk"))?;
        let follows = self.ratings.replace(ratings.clone()).is_none_or(|last| last.version < version || last == *ratings);
        ensure(follows, format_args!("it has signed other ratings with version {version} or above"))
    }
}

impl Invariant<Peer> for Peers {
    fn note(&mut self, step: &Step<'_, Peer>, input: &Input<'_, Peer>) {
        if step.options.is_attacker(step.node) {
            return;
        }
        let (signer, knowledge) = self.0.entry(step.node).or_default();
        match input {
            Input::Message(from, Message::Ping) if step.options.learn_from_pings => _ = knowledge.candidates.insert(*from),
            Input::Message(from, Message::Pong) if knowledge.pinged.contains(from) => _ = knowledge.candidates.insert(*from),
            Input::Message(_, Message::News(news) | Message::Publish(news)) => {
                news.standings.iter().for_each(|standing| knowledge.note_standing(step, standing));
                for beacon in &news.beacons {
                    if beacon.signer().0 < step.options.pre_trusted && step.verify(beacon) {
                        knowledge.beacons.raise(beacon.signer(), beacon.0, step.at);
                    }
                }
            }
            Input::Durable(_) => signer.record_count += 1,
            Input::Restart { has_lost_records } => {
                *knowledge = Knowledge::default();
                signer.ratings.take_if(|_| *has_lost_records);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Peer>, to: NodeId, message: &Message) -> Result<(), String> {
        if step.options.is_attacker(step.node) {
            return Ok(());
        }
        let (signer, knowledge) = self.0.entry(step.node).or_default();
        match message {
            Message::Ping => _ = knowledge.pinged.insert(to),
            Message::Pong => {}
            Message::Pull => {
                ensure(knowledge.candidates.contains(&to), format_args!("{to} has no claim to a place in its table"))?
            }
            Message::News(news) | Message::Publish(news) => {
                for standing in &news.standings {
                    match standing {
                        Standing::Rates(ratings) if ratings.signer() == step.node => signer.check_ratings(ratings)?,
                        _ => knowledge.check_standing(standing, step)?,
                    }
                }
                for beacon in &news.beacons {
                    if beacon.signer() == step.node {
                        ensure(std::mem::replace(&mut signer.beacon, beacon.0) < beacon.0, "its own beacon is not new")?;
                    } else {
                        knowledge.check_beacon(step, beacon)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, Peer>, reply: &Reply<'_, Peer>) -> Result<(), String> {
        let (Request::Read { key }, Response::Value(1..)) = (*reply.request, *reply.response) else { return Ok(()) };
        let peer = NodeId(key % step.nodes);
        let is_convicted = self.0.get(&step.node).is_some_and(|(_, knowledge)| knowledge.convicted.contains(&peer));
        ensure(!is_convicted, format_args!("it has proof that {peer} has equivocated"))
    }
}
