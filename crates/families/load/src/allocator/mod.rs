//! A resource allocator: node 0 divides the CPUs and memory of machines among the tasks of tenants.
//!
//! The allocator calls a round. Each tenant answers with its demand, and each machine offers its free room. The allocator divides
//! the room, and tells the machines what to launch. A machine honours only its latest offer, and only once, so no late or repeated
//! message can overfill it.

mod checks;
mod invariants;
mod message;
mod metrics;
mod nodes;
mod options;
mod placement;
mod resources;
mod rounds;
mod sharing;

use crate::timing::round_trip;
use message::{Event, Message, Timer};
use nodes::{Allocator, Machine, Tenant};
pub(crate) use options::Mistake;
use options::Settings;
use quorate::objects::job::{Jobs, Request, Response};
use quorate::options::OptionRules;
use quorate::options::conditions::Scope;
use quorate::options::conditions::custom;
use quorate::prelude::*;

/// The protocol `allocator`.
pub const ALLOCATOR: Protocol = Protocol::on_shared_engine::<Node>();

const TASKS_PER_JOB_MAX: u64 = 1_000_000;

type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Node {
    Allocator(Allocator),
    Machine(Machine),
    Tenant(Tenant),
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    /// The number of a round.
    type Record = u32;
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = checks::CapacityMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[ActionCheck::durable_promises::<checks::OnDisk>(), invariants::CHECK];

    quorate_engine::show_fields!();

    fn new(node: NodeId, _: u32, settings: &Settings) -> Node {
        match node {
            options::ALLOCATOR => Node::Allocator(Allocator::default()),
            _ if node.0 < settings.first_tenant() => Node::Machine(Machine::default()),
            _ => Node::Tenant(Tenant::default()),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, rounds: &[u32]) {
        if let Node::Allocator(allocator) = self {
            allocator.recover(ctx, rounds);
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, _: u64) {
        if let Node::Allocator(allocator) = self {
            allocator.open_round(ctx);
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        let Node::Allocator(allocator) = self else { return };
        match timer {
            Timer::Open => allocator.log_next_round(ctx),
            Timer::Close => allocator.close_round(ctx),
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match self {
            Node::Allocator(allocator) => allocator.handle_answer(ctx, from, message),
            Node::Machine(machine) => machine.handle_message(ctx, message),
            Node::Tenant(tenant) => tenant.handle_message(ctx, from, message),
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match self {
            Node::Tenant(tenant) => tenant.add_job(operation, request.size as u32),
            _ => ctx.refuse(operation),
        }
    }

    /// A job belongs to the tenant that its client asks. For a client at another node, the key selects the tenant.
    fn request_targets(settings: &Settings, _: u32, request: &Request, preferred: NodeId, targets: &mut Vec<NodeId>) {
        let by_key = request.key.checked_rem(settings.tenant_count()).map(|index| NodeId(settings.first_tenant() + index));
        targets.push(by_key.filter(|_| preferred.0 < settings.first_tenant()).unwrap_or(preferred));
    }

    fn summary(&self) -> StateSummary {
        match self {
            Node::Allocator(allocator) => StateSummary::new("allocator", [("round", allocator.round.into())]),
            Node::Machine(machine) => StateSummary::new(
                "machine",
                [("tasks", machine.running.values().flatten().map(|(_, count)| u64::from(*count)).sum())],
            ),
            Node::Tenant(tenant) => StateSummary::new("tenant", [("backlog", tenant.backlog)]),
        }
    }
}

impl Declaration for Node {
    type Actor = Node;
    type Object = Jobs;

    const NAME: &'static str = "allocator";
    const FAMILY: &'static str = "load";
    const SUMMARY: &'static str =
        "divides the CPUs and memory of machines among tenants: by fair shares, priority, demand or price";
    const SOURCE: &'static str = "dominant-resource fairness; Vickrey's auction";
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["launched"]), &["within-capacity"]),
        (Cases::Messages(&["offer", "demand"]), &[invariants::OFFERS_HONOURED]),
    ];
    const METRICS: &'static [MetricInfo] = metrics::METRICS;
    const PARTS: &'static [PartTable] = &[metrics::TENANTS];
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is always the allocator");
    const SCENARIOS: &'static [&'static str] = &[
        "load/allocator-drf.toml",
        "load/allocator-strategies.toml",
        "load/allocator-placement.toml",
        "load/allocator-auction.toml",
        "load/allocator-tokens.toml",
        "load/allocator-swarm.toml",
    ];

    fn request(_: &Settings, number: u64, operation: &ClientOperation) -> Result<Request, String> {
        let job = Jobs::request(number, operation)?;
        match job.size {
            1..=TASKS_PER_JOB_MAX => Ok(job),
            _ => Err(format!("the amount is the number of tasks in a job; write 1 to {TASKS_PER_JOB_MAX}")),
        }
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        let has_time = custom("an interval above two round trips", |scope| scope.number("interval") > 2.0 * round_trip(scope));
        let is_unlimited = |scope: &Scope<'_>| {
            scope.job.setup.network.links.iter().all(|link| link.bandwidth.is_none())
                && scope.job.setup.inbound_bandwidths().next().is_none()
        };
        rules.promise(&[checks::ALLOCATES], has_time.and(custom("links without a limit on bandwidth", is_unlimited)));
        rules.never_draw(&["warm-up-rounds"]);
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let rounds = rounds::reconstruct(run);
        checks::add_checks(run, &rounds, report);
        metrics::add_metrics(run, &rounds, report);
    }
}
