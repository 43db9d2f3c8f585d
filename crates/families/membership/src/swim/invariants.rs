//! Judges the claims and the acks of a member by the messages that it has received.

use super::Member;
use super::messages::{Claim, Message, Status};
use super::options::RestartName;
use crate::detection::Name;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Member>] = &[
    ActionCheck::invariant::<Claims>(
        "claims-current",
        "a member spreads no claim that is older than one it has accepted, and none that is newer than those it has heard",
    ),
    ActionCheck::invariant::<Acks>(
        "acks-earned",
        "a member acknowledges exactly the pings for its name, relays the acks that it was asked for, and asks for help only with an open probe",
    ),
];

/// Later claims override earlier ones in this order.
type Rank = (u32, Status);

const FIRST_RANK: Rank = (0, Status::Alive);

#[derive(Default)]
struct Heard {
    has_restarted: bool,
    /// A lower bound on each entry of the member's list. Omits the unchanged entries of the initial list.
    accepted: ChunkMap<Name, Rank>,
    /// The highest claim that has arrived about each member, unless that is [`FIRST_RANK`].
    highest: ChunkMap<Name, Rank>,
}

impl Heard {
    fn accepted(&self, step: &Step<'_, Member>, member: Name) -> Option<Rank> {
        let is_initial = || !self.has_restarted && member.is_first_among(&step.options.founders);
        self.accepted.get(&member).copied().or_else(|| is_initial().then_some(FIRST_RANK))
    }

    /// A member may ignore an accusation of a member or an incarnation that it does not know.
    fn accept(&mut self, step: &Step<'_, Member>, member: Name, rank @ (incarnation, status): Rank) {
        let known = self.accepted(step, member);
        if Some(rank) > known && (status == Status::Alive || known.is_some_and(|(known, _)| known == incarnation)) {
            self.accepted.insert(member, rank);
        }
    }

    fn receive(&mut self, step: &Step<'_, Member>, claims: &[Claim], status_max: Status) {
        for &Claim { member, incarnation, status, .. } in claims {
            let rank = (incarnation, status.min(status_max));
            self.accept(step, member, rank);
            if rank > FIRST_RANK && Some(&rank) > self.highest.get(&member) {
                self.highest.insert(member, rank);
            }
        }
    }

    fn check(&mut self, step: &Step<'_, Member>, claim: Claim) -> Result<(), String> {
        let Claim { member, incarnation, status, author } = claim;
        let rank = (incarnation, status);
        let describe = |(incarnation, status): Rank| format!("{status:?} in incarnation {incarnation}").to_lowercase();
        if let Some(known) = self.accepted(step, member).filter(|known| rank < *known) {
            return Err(format!("it calls {member:?} {} after it has learned {}", describe(rank), describe(known)));
        }
        if rank == FIRST_RANK {
            return Ok(());
        }
        self.accept(step, member, rank);
        let highest = self.highest.get(&member).copied().unwrap_or(FIRST_RANK);
        // A member may accuse others, but raises only its own incarnation.
        let is_founded = rank <= highest || author == step.node && (incarnation == highest.0 || member.address == step.node);
        if is_founded { Ok(()) } else { Err(format!("nobody has told it that {member:?} is {}", describe(rank))) }
    }
}

#[derive(Default)]
struct Claims {
    by_node: ChunkMap<NodeId, Heard>,
    /// The list of the push-pull that is being answered. The member merges it after its reply.
    unmerged: Vec<Claim>,
}

impl Invariant<Member> for Claims {
    fn note(&mut self, step: &Step<'_, Member>, input: &Input<'_, Member>) {
        let (claims, status_max) = match input {
            Input::Restart { .. } => {
                return drop(self.by_node.insert(step.node, Heard { has_restarted: true, ..Heard::default() }));
            }
            Input::Message(_, Message::PushPull { members }) => return self.unmerged.clone_from(members),
            Input::Message(_, Message::PushPullReply { members }) => (&members[..], Status::Suspect),
            Input::Message(_, message) if !message.news().is_empty() => (message.news(), Status::Dead),
            _ => return,
        };
        self.by_node.entry(step.node).or_default().receive(step, claims, status_max);
    }

    fn check_message(&mut self, step: &Step<'_, Member>, _: NodeId, message: &Message) -> Result<(), String> {
        let claims = match message {
            Message::PushPull { members } | Message::PushPullReply { members } => members,
            _ if message.news().is_empty() => return Ok(()),
            _ => message.news(),
        };
        let heard = self.by_node.entry(step.node).or_default();
        let result = claims.iter().try_for_each(|claim| heard.check(step, *claim));
        if let Message::PushPullReply { .. } = message {
            heard.receive(step, &self.unmerged, Status::Suspect);
        }
        result
    }
}

/// A prober, and the number of its probe.
type Probe = (NodeId, u32);

/// The message with which a member must or may answer the last one that it has received.
#[derive(Clone, Copy)]
enum Due {
    Ack { probe: Probe, is_required: bool },
    Ping { probe: Probe, target: Name },
}

#[derive(Default)]
struct Probing {
    /// `None` from a restart under a new name until the member shows that name.
    generation: Option<u32>,
    due: Option<Due>,
    /// The number and the target of the member's own probe, until its ack.
    open: Option<(u32, Name)>,
    /// By the number of the ping.
    relays: ChunkMap<u32, Probe>,
}

#[derive(Default)]
struct Acks(Vec<Probing>);

impl Acks {
    fn of(&mut self, step: &Step<'_, Member>) -> &mut Probing {
        self.0.resize_with(step.nodes as usize, || Probing { generation: Some(0), ..Probing::default() });
        &mut self.0[step.node.index()]
    }
}

impl Invariant<Member> for Acks {
    fn note(&mut self, step: &Step<'_, Member>, input: &Input<'_, Member>) {
        let own = self.of(step);
        let due = match *input {
            Input::Restart { .. } => {
                *own =
                    Probing { generation: (step.options.restart_name == RestartName::Same).then_some(0), ..Probing::default() };
                None
            }
            Input::Message(from, &Message::Ping { target, number, .. }) => {
                let may_be_meant = target.address == step.node && own.generation.is_none_or(|own| own == target.generation);
                may_be_meant.then_some(Due::Ack { probe: (from, number), is_required: own.generation.is_some() })
            }
            Input::Message(from, &Message::PingReq { target, number, .. }) => {
                (target.address.0 < step.nodes).then_some(Due::Ping { probe: (from, number), target })
            }
            Input::Message(_, &Message::Ack { number, .. }) => {
                own.open.take_if(|(open, _)| *open == number);
                // Without Lifeguard, no nack shows that a relay has expired.
                own.relays.remove(&number).map(|probe| Due::Ack { probe, is_required: step.options.lifeguard })
            }
            _ => None,
        };
        own.due = own.due.filter(|due| !matches!(due, Due::Ack { is_required: false, .. })).or(due);
    }

    fn check_message(&mut self, step: &Step<'_, Member>, to: NodeId, message: &Message) -> Result<(), String> {
        let own = self.of(step);
        match (own.due.take(), message) {
            (Some(Due::Ack { probe, .. }), &Message::Ack { number, .. }) if probe == (to, number) => {}
            (Some(Due::Ack { probe: (prober, number), is_required: true }), _) => {
                return Err(format!("it owes {prober} the ack of probe {number}"));
            }
            (Some(Due::Ping { probe, target: asked }), &Message::Ping { target, number, .. }) if target == asked => {
                own.relays.insert(number, probe);
            }
            (Some(Due::Ping { probe: (prober, _), target }), _) => return Err(format!("it owes {prober} a ping of {target:?}")),
            (_, Message::Ack { .. }) => return Err("it has received no ping for its name, and no ack to relay".to_string()),
            (_, &Message::Ping { target, number, .. }) => own.open = Some((number, target)),
            (_, &Message::PingReq { target, number, .. }) if own.open != Some((number, target)) => {
                return Err("it has no such probe without an ack".to_string());
            }
            (_, &Message::Nack { number, .. }) if own.relays.pop_first().is_none_or(|(_, probe)| probe != (to, number)) => {
                return Err("that is not its oldest relayed probe without an ack".to_string());
            }
            // After a restart, a list begins with its owner.
            (_, Message::PushPull { members } | Message::PushPullReply { members }) => {
                own.generation = own.generation.or(members.first().map(|claim| claim.member.generation));
            }
            _ => {}
        }
        Ok(())
    }
}
