//! Balancers pass each job to a random server, or to the less loaded of two (Mitzenmacher, "The power of two choices in
//! randomized load balancing", 2001). The host of a server queues the jobs and takes their service time.

use quorate::objects::job::{Jobs, Request, Response};
use quorate::prelude::*;

const BALANCER: &str = "balancer";
const SERVER: &str = "server";

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub struct Settings {
    /// The share of jobs for which a balancer compares two random servers. The other jobs go to one random server.
    #[option(default = 1.0, range = 0.0..=1.0)]
    two_choices: f64,
    /// A balancer refuses a job if it believes that the chosen server already has this many.
    #[option(default = 1_000, range = 1..=1_000_000)]
    limit: u32,
    /// The time between two load reports of a server.
    #[option(default = uniform("500ms", "1500ms"))]
    report_every: RandomDuration,
}

fn validate(settings: &mut Settings, _: &Job<'_>) -> Result<(), OptionError> {
    if settings.report_every.distribution().mean() < 100_000.0 {
        let message = "the reports would flood the network; write a mean of at least 100us".to_string();
        return Err(OptionError { field: "report-every", message });
    }
    Ok(())
}

#[derive(Clone, Copy, Debug, Metric)]
pub enum Measure {
    /// Time from a balancer's choice of a server until it hears that the job is done.
    #[metric("job.time", duration)]
    JobTime,
    /// Jobs that a server still has when it finishes one.
    #[metric("server.queue")]
    Queue,
    /// Whether a balancer refused a job.
    #[metric("job.refused", ratio)]
    Refused,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    Job { operation: OpId, sent_at: Nanos },
    Done { operation: OpId, sent_at: Nanos, load: u32 },
    Load(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct ReportLoad;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// At a balancer: the load that each server last reported, plus the jobs sent to it since then.
    loads: BTreeMap<NodeId, u32>,
}

impl Node {
    fn load_of(&self, server: NodeId) -> u32 {
        self.loads.get(&server).copied().unwrap_or(0)
    }

    fn choose_server(&self, ctx: &mut Context<'_, Node>) -> NodeId {
        let servers = ctx.nodes_of(SERVER);
        let first = ctx.choose_node(servers);
        if !ctx.chance(ctx.options().two_choices) {
            return first;
        }
        let second = ctx.choose_node(servers);
        if self.load_of(second) < self.load_of(first) { second } else { first }
    }

    fn schedule_report(ctx: &mut Context<'_, Node>) {
        let delay = ctx.draw(&ctx.options().report_every);
        ctx.set_timer(ReportLoad, delay);
    }
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = ReportLoad;
    type Record = ();
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node::default()
    }

    fn recover(&mut self, ctx: &mut Context<'_, Node>, _: &[()]) {
        if ctx.role() == Some(SERVER) {
            Node::schedule_report(ctx);
        }
    }

    fn request(&mut self, ctx: &mut Context<'_, Node>, operation: OpId, _: Request) {
        if ctx.role() != Some(BALANCER) {
            let balancer = ctx.choose_node(ctx.nodes_of(BALANCER));
            return ctx.redirect(operation, balancer);
        }
        let server = self.choose_server(ctx);
        let is_full = self.load_of(server) >= ctx.options().limit;
        ctx.observe(Measure::Refused, is_full);
        if is_full {
            return ctx.refuse(operation);
        }
        *self.loads.entry(server).or_default() += 1;
        let sent_at = ctx.monotonic_clock();
        ctx.send(server, Message::Job { operation, sent_at });
    }

    fn message(&mut self, ctx: &mut Context<'_, Node>, from: NodeId, message: Message) {
        match message {
            // The handler runs when the host has served the job.
            Message::Job { operation, sent_at } => {
                let load = ctx.inbox_len();
                ctx.observe(Measure::Queue, load);
                ctx.send(from, Message::Done { operation, sent_at, load });
            }
            Message::Done { operation, sent_at, load } => {
                self.loads.insert(from, load);
                let now = ctx.monotonic_clock();
                ctx.observe(Measure::JobTime, now - sent_at);
                ctx.reply(operation, Response::Done);
            }
            Message::Load(load) => {
                self.loads.insert(from, load);
            }
        }
    }

    // Without reports, a balancer would avoid a server for ever after losing jobs to it.
    fn timer(&mut self, ctx: &mut Context<'_, Node>, _: ReportLoad) {
        ctx.multicast(ctx.nodes_of(BALANCER).iter(), Message::Load(ctx.inbox_len()));
        Node::schedule_report(ctx);
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl Declaration for Node {
    type Actor = Node;
    type Object = Jobs;

    const NAME: &'static str = "load-balancer";
    const SUMMARY: &'static str = "balancers pass jobs to the less loaded of two random servers";
    const ROLES: &'static [&'static str] = &[BALANCER, SERVER];
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
}

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();
