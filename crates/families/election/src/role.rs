//! A node's role in an election. The node reports each change of role as a fact: an event that checks and fault triggers observe.

use super::clients::{Leader, Request};
use quorate::prelude::*;

/// Role changes that a node reports. If several nodes claim to lead, a fault that targets `"leader"` hits the node with the
/// highest `term`. Each protocol chooses what to report as its term.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A node started or restarted, and knows no leader yet.
    #[fact(no_trigger)]
    #[story(skip)]
    Started,
    /// A node halted itself, without an injected fault.
    #[fact(no_trigger)]
    Stopped,
    /// A node started an election.
    Candidate,
    /// A node became leader.
    #[fact(becomes_leader, term_field = term)]
    Elected { term: u64 },
    /// A leader stepped down.
    #[fact(steps_down)]
    SteppedDown,
    /// A node started to follow a leader.
    #[story("started to follow {leader} in term {term}")]
    Follows { leader: NodeId, term: u64 },
    /// A follower no longer knows a leader.
    #[fact(no_trigger)]
    LostLeader,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub enum Role {
    /// The node knows no leader and is not a candidate.
    #[default]
    Waiting,
    /// The node has started an election that is not decided yet.
    Candidate,
    /// The node follows another node.
    Follower { leader: NodeId, term: u64 },
    /// The node considers itself the leader.
    Leader,
}

impl Role {
    pub fn is_leader(self) -> bool {
        self == Role::Leader
    }

    /// The leader that this node follows; `None` unless this node is a follower.
    pub fn followed_leader(self) -> Option<NodeId> {
        match self {
            Role::Follower { leader, .. } => Some(leader),
            _ => None,
        }
    }

    pub fn become_waiting<A: Actor<Fact = Fact>>(&mut self, ctx: &mut Context<'_, A>) {
        match std::mem::take(self) {
            Role::Leader => ctx.fact(Fact::SteppedDown),
            Role::Follower { .. } => ctx.fact(Fact::LostLeader),
            Role::Waiting | Role::Candidate => {}
        }
    }

    pub fn become_candidate<A: Actor<Fact = Fact>>(&mut self, ctx: &mut Context<'_, A>) {
        self.transition(ctx, Role::Candidate, Fact::Candidate);
    }

    pub fn become_leader<A: Actor<Fact = Fact>>(&mut self, ctx: &mut Context<'_, A>, term: u64) {
        self.transition(ctx, Role::Leader, Fact::Elected { term });
    }

    pub fn become_follower<A: Actor<Fact = Fact>>(&mut self, ctx: &mut Context<'_, A>, leader: NodeId, term: u64) {
        let follower = Role::Follower { leader, term };
        if *self != follower {
            self.transition(ctx, follower, Fact::Follows { leader, term });
        }
    }

    /// Switches to `next_role` and reports `fact`. A leader first reports that it steps down.
    fn transition<A: Actor<Fact = Fact>>(&mut self, ctx: &mut Context<'_, A>, next_role: Role, fact: Fact) {
        if std::mem::replace(self, next_role).is_leader() {
            ctx.fact(Fact::SteppedDown);
        }
        ctx.fact(fact);
    }

    /// Handles a client request. A follower answers `WhoLeads` itself, but redirects `Work` to the leader.
    pub fn handle_request<A: Actor<Response = Leader>>(self, ctx: &mut Context<'_, A>, operation: OpId, request: Request) {
        match (self, request) {
            (Role::Leader, _) => ctx.reply(operation, Leader(ctx.node())),
            (Role::Follower { leader, .. }, Request::WhoLeads) => ctx.reply(operation, Leader(leader)),
            (Role::Follower { leader, .. }, Request::Work) => ctx.redirect(operation, leader),
            (Role::Waiting | Role::Candidate, _) => ctx.refuse(operation),
        }
    }

    /// The state shown in diagrams, with up to two protocol-specific (name, value) pairs.
    pub fn summary(self, protocol_values: &[(&'static str, u64)]) -> StateSummary {
        let role = match self {
            Role::Waiting => "waiting",
            Role::Candidate => "candidate",
            Role::Follower { .. } => "follower",
            Role::Leader => "leader",
        };
        let leader = self.followed_leader().map(|leader| ("leader", u64::from(leader.0)));
        StateSummary::new(role, protocol_values.iter().copied().chain(leader)).highlighted_if(self.is_leader())
    }
}
