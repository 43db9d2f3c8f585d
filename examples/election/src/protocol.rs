use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub struct Settings {
    /// The time between two heartbeats of the leader.
    #[option(default = "50ms")]
    heartbeat: Nanos,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A node votes for every candidate of its term.
    #[variant(caught_by = Rule::OneLeader)]
    VotesTwice,
    /// A vote leaves before it is on disk.
    #[variant(caught_by = Rule::DurablePromises)]
    EarlyVote,
    /// A node assumes that it gets votes only while it is a candidate.
    #[variant(caught_by = "no-panics")]
    ExpectsCandidate,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    RequestVote { term: u64 },
    Vote { term: u64 },
    Heartbeat { term: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Alarm {
    Election,
    Heartbeat,
}

/// A record in a node's log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Voted {
    term: u64,
    candidate: NodeId,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Event {
    /// The node has won an election.
    #[fact(becomes_leader, term_field = term)]
    Elected { term: u64 },
    /// The leader has seen a later term.
    #[fact(steps_down)]
    Deposed,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, NodeState)]
pub struct Node {
    /// The latest term that the node knows.
    #[state]
    term: u64,
    /// The candidate for which it has voted in that term.
    #[state]
    voted_for: Option<NodeId>,
    /// The nodes that have voted for it, while it is a candidate.
    #[state]
    votes: Option<BTreeSet<NodeId>>,
    /// The leader of that term, if the node knows it.
    #[state]
    leader: Option<NodeId>,
    /// Holds messages back until the log is on disk.
    outbox: Outbox<Message, ()>,
}

impl Node {
    fn enter_term(&mut self, ctx: &mut Context<'_, Node>, term: u64) {
        if self.leader.take() == Some(ctx.node()) {
            ctx.fact(Event::Deposed);
            ctx.cancel_timer(Alarm::Heartbeat);
        }
        self.term = term;
        self.voted_for = None;
        self.votes = None;
        await_leader(ctx);
    }

    fn vote(&mut self, ctx: &mut Context<'_, Node>, candidate: NodeId) {
        let term = self.term;
        self.voted_for = Some(candidate);
        self.outbox.append(ctx, Voted { term, candidate });
        if ctx.options().mistake == Some(Mistake::EarlyVote) {
            ctx.send(candidate, Message::Vote { term });
        } else {
            self.outbox.send(ctx, candidate, Message::Vote { term });
        }
    }

    fn count_vote(&mut self, ctx: &mut Context<'_, Node>, voter: NodeId) {
        if self.votes.is_none() && ctx.options().mistake != Some(Mistake::ExpectsCandidate) {
            return;
        }
        let votes = self.votes.as_mut().expect("only a candidate gets votes");
        votes.insert(voter);
        if votes.len() >= majority(ctx.nodes()) as usize {
            self.votes = None;
            self.leader = Some(ctx.node());
            ctx.fact(Event::Elected { term: self.term });
            ctx.cancel_timer(Alarm::Election);
            self.timer(ctx, Alarm::Heartbeat);
        }
    }
}

fn await_leader(ctx: &mut Context<'_, Node>) {
    let heartbeat = ctx.options().heartbeat;
    ctx.set_timer_within(Alarm::Election, 5 * heartbeat, 8 * heartbeat);
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Alarm;
    type Record = Voted;
    type Fact = Event;
    type Request = ();
    type Response = ();
    type Monitor = Leaders;

    const RULES: Rules<Self> = Rule::ALL;
    show_state!();

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node::default()
    }

    /// Starts a node, or restarts it after a crash with the records that are on its disk.
    fn recover(&mut self, ctx: &mut Context<'_, Node>, records: &[Voted]) {
        if let Some(last) = records.last() {
            self.term = last.term;
            self.voted_for = Some(last.candidate);
        }
        self.outbox = Outbox::recovered(records);
        await_leader(ctx);
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        let (Message::RequestVote { term } | Message::Vote { term } | Message::Heartbeat { term }) = message;
        if term > self.term {
            self.enter_term(ctx, term);
        }
        let may_vote = self.voted_for.is_none() || ctx.options().mistake == Some(Mistake::VotesTwice);
        match message {
            _ if term < self.term => {}
            Message::RequestVote { .. } if may_vote => self.vote(ctx, from),
            Message::RequestVote { .. } => {}
            Message::Vote { .. } => self.count_vote(ctx, from),
            Message::Heartbeat { .. } => {
                self.leader = Some(from);
                await_leader(ctx);
            }
        }
    }

    fn timer(&mut self, ctx: &mut Context<'_, Node>, alarm: Alarm) {
        match alarm {
            Alarm::Election => {
                self.enter_term(ctx, self.term + 1);
                self.votes = Some(BTreeSet::new());
                self.vote(ctx, ctx.node());
                for peer in ctx.others().iter() {
                    self.outbox.send(ctx, peer, Message::RequestVote { term: self.term });
                }
            }
            Alarm::Heartbeat => {
                ctx.broadcast(Message::Heartbeat { term: self.term });
                ctx.set_timer(Alarm::Heartbeat, ctx.options().heartbeat);
            }
        }
    }

    fn synced(&mut self, ctx: &mut Context<'_, Node>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }

    fn request(&mut self, _: &mut Context<'_, Node>, _: OpId, _: ()) {}
}

impl Declaration for Node {
    type Actor = Node;
    /// The protocol has no clients.
    type Object = ();

    const NAME: &'static str = "election";
    const SUMMARY: &'static str = "a majority elects one leader in each term";
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::Majority;
}

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

#[derive(Clone, Copy, Checks)]
#[checks(of = Node)]
enum Rule {
    /// No term has two leaders.
    #[check(monitor, facts = [Event::Elected])]
    OneLeader,
    /// At the end, every running node knows a leader.
    #[check(at_end = leader_known)]
    LeaderKnown,
    /// A node never campaigns twice in a term, nor in an earlier one.
    #[check(invariant = Campaigns, messages = [Message::RequestVote])]
    TermsRise,
    #[check(durable_state = OnDisk)]
    DurablePromises,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Leaders(BTreeMap<u64, NodeId>);

impl Monitor<Node> for Leaders {
    fn fact(&mut self, _: &Settings, node: NodeId, event: &Event) -> Result<(), PropertyViolation> {
        let Event::Elected { term } = *event else { return Ok(()) };
        match self.0.insert(term, node) {
            Some(first) => Err(Rule::OneLeader.violated(format!("{first} and {node} both lead term {term}"))),
            None => Ok(()),
        }
    }
}

fn leader_known(run: &RunView<'_, Node>, _: &Report) -> Option<Finding> {
    let (id, _) = run.live().find(|(_, node)| node.leader.is_none())?;
    Some(Finding::stalled(format!("n{id} knows no leader")).on(NodeId(id)))
}

/// The last term in which each node has asked each other node for its vote.
#[derive(Default)]
struct Campaigns(BTreeMap<(NodeId, NodeId), u64>);

impl Invariant<Node> for Campaigns {
    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: &Message) -> Result<(), String> {
        let Message::RequestVote { term } = *message else { return Ok(()) };
        match self.0.insert((step.node, to), term) {
            Some(last) if last >= term => Err(format!("it has already campaigned in term {last}")),
            _ => Ok(()),
        }
    }
}

/// The term of the last vote on a node's disk.
#[derive(Clone, Default)]
struct OnDisk(u64);

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, record: &Voted) {
        self.0 = record.term;
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let Message::Vote { term } = *message else { return Ok(()) };
        require_durable(term <= self.0, format_args!("its vote in term {term}"))
    }
}
