//! Judges what machines ran against their capacity, and against what tenants asked for.

use super::Node;
use super::message::{Event, Message, Real, Tasks, count_of, merge, usage};
use super::options::{ALLOCATOR, Settings, Sharing};
use super::rounds::Round;
use super::sharing::{Claim, Rank};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

pub(super) const WITHIN_CAPACITY: &str = "within-capacity";
const WITHIN_DEMAND: &str = "within-demand";
pub(super) const FAIR_ORDER: &str = "fair-order";
pub(super) const SECOND_PRICE: &str = "second-price";
pub(super) const ALLOCATES: &str = "allocates";

pub(super) const CHECKS: &[CheckInfo] = &[
    CheckInfo::new(WITHIN_CAPACITY, "no machine ever runs more tasks than its CPUs and memory hold"),
    CheckInfo::new(WITHIN_DEMAND, "in a round without losses, no tenant gets a task that it does not want or may not have"),
    CheckInfo::new(FAIR_ORDER, "in a round without losses, no tenant is denied room that stays idle or goes to a weaker claim"),
    CheckInfo::new(SECOND_PRICE, "an auction charges the highest rejected bid or the reserve price, and no winner bid less"),
    CheckInfo::new(ALLOCATES, "once the faults have ended, a machine gets an answer to its offer"),
];

/// The tasks on each machine.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct CapacityMonitor(ChunkMap<NodeId, Tasks>);

impl Monitor<Node> for CapacityMonitor {
    const PROPERTIES: &'static [&'static str] = &[WITHIN_CAPACITY];

    fn fact(&mut self, settings: &Settings, machine: NodeId, event: &Event) -> Result<(), PropertyViolation> {
        let running = match event {
            Event::Offered { kept, .. } => kept.clone(),
            Event::Launched { tasks, .. } => merge(self.0.get(&machine).into_iter().chain([tasks])),
            Event::Asked { .. } | Event::Closed { .. } => return Ok(()),
        };
        let (used, capacity) = (usage(settings, &running), settings.capacity(machine));
        self.0.insert(machine, running);
        if capacity.holds(used) {
            return Ok(());
        }
        Err(PropertyViolation {
            property: WITHIN_CAPACITY,
            evidence: format!("{machine} has {capacity}, but its tasks need {used}"),
        })
    }
}

/// The latest round on the allocator's disk.
#[derive(Clone, Default)]
pub(super) struct OnDisk(u32);

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, round: &u32) {
        self.0 = *round;
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        let Message::Call { round, .. } = *message else { return Ok(()) };
        require_durable(round <= self.0, format_args!("round {round}"))
    }
}

pub(super) fn add_checks(run: &RunView<'_, Node>, rounds: &[Round], report: &mut Report) {
    let settings = run.options;
    let complete: Vec<&Round> = rounds.iter().filter(|round| round.is_complete(settings)).collect();
    let judge = |find: fn(&Settings, &Round) -> Option<String>| {
        if complete.is_empty() {
            return Finding::nothing_seen("no round had the answers and launches of all nodes");
        }
        let violation = complete.iter().find_map(|round| Some(format!("in round {}, {}", round.number, find(settings, round)?)));
        violation.into_finding().with_cases(complete.len())
    };
    let price = match settings.sharing {
        Sharing::Auction => judge(find_wrong_price),
        _ => Finding::not_judged("only sharing = \"auction\" has bids"),
    };
    report.judge_all([
        (WITHIN_DEMAND, judge(find_unwanted_task)),
        (FAIR_ORDER, judge(find_passed_over_tenant)),
        (SECOND_PRICE, price),
        (ALLOCATES, check_progress(run, &report.outcome)),
    ]);
}

/// Each claim, with the tasks that its tenant holds in the end.
fn results(round: &Round) -> impl Iterator<Item = (Claim, u32)> {
    round.claims.iter().map(|claim| (*claim, count_of(&round.held, claim.tenant)))
}

fn find_unwanted_task(settings: &Settings, round: &Round) -> Option<String> {
    let (claim, held) = results(round).find(|(claim, held)| *held > claim.kept && !claim.wants_more(settings, held - 1))?;
    Some(format!("{} runs {held} tasks, which is more than it wants or may have", claim.tenant))
}

fn find_passed_over_tenant(settings: &Settings, round: &Round) -> Option<String> {
    // The tasks of a group have one size, so its strongest unmet claim stands for all. An auction ends at its first.
    let mut strongest: ChunkMap<usize, (Rank, NodeId)> = ChunkMap::new();
    for (claim, held) in results(round).filter(|(claim, held)| claim.wants_more(settings, *held)) {
        let group = if settings.sharing == Sharing::Auction { 0 } else { settings.group_index(claim.tenant) };
        let unmet = (claim.rank(settings, held), claim.tenant);
        strongest.entry(group).and_modify(|other| *other = unmet.min(*other)).or_insert(unmet);
    }
    strongest.into_values().find_map(|(rank, tenant)| {
        let reason = find_room(settings, round, rank, tenant)?;
        Some(format!("{tenant} wants more than its {} tasks, and {reason}", count_of(&round.held, tenant)))
    })
}

/// Looks for room for one task of `tenant` that is idle, or that went to tasks of a later rank.
fn find_room(settings: &Settings, round: &Round, rank: Rank, tenant: NodeId) -> Option<String> {
    let size = settings.tenant(tenant).task_size();
    let mut deserved = Tasks::new();
    for (claim, held) in results(round) {
        let count = (claim.kept..held).take_while(|count| claim.rank(settings, *count) <= rank).count() as u32;
        if claim.kept + count < held && settings.tenant(claim.tenant).task_size().holds(size) {
            return Some(format!("{} was raised to {held} despite a weaker claim", claim.tenant));
        }
        deserved.insert(claim.tenant, count);
    }
    round.launched.iter().find_map(|(machine, launched)| {
        // It is unknown which tasks of a tenant came last, so count those that must be on this machine.
        let undeserved = launched.iter().map(|(other, count)| (*other, count.saturating_sub(count_of(&deserved, *other))));
        let room =
            settings.capacity(*machine) - (usage(settings, &round.running[machine]) - usage(settings, &undeserved.collect()));
        room.holds(size).then(|| format!("{room} of {machine} are idle or went to weaker claims"))
    })
}

fn find_wrong_price(settings: &Settings, round: &Round) -> Option<String> {
    let rejected = results(round).filter(|(claim, held)| *held < claim.demand.need(claim.kept));
    let expected = Real::new(rejected.map(|(claim, _)| claim.bid()).fold(settings.reserve_price, f64::max));
    let (price, _) = round.prices.unwrap_or_default();
    if price != expected {
        return Some(format!("the price is {price:?}, but the highest rejected bid or the reserve price is {expected:?}"));
    }
    let (winner, _) = results(round).find(|(claim, held)| *held > claim.kept && claim.bid() < price.get())?;
    Some(format!("{} pays {price:?}, but bid only {:.3}", winner.tenant, winner.bid()))
}

fn check_progress(run: &RunView<'_, Node>, outcome: &Outcome) -> Finding {
    let is_up = |nodes: std::ops::Range<u32>| run.live().any(|(node, _)| nodes.contains(&node));
    if !is_up(0..1) || !is_up(1..run.options.first_tenant()) || outcome.faults().has_lost_disk(ALLOCATOR) {
        return Finding::not_judged("the allocator or all machines are down at the end, or the allocator has lost its disk");
    }
    let settled_at = outcome.faults().last_benign_change();
    match run.facts.iter().filter(|(time, _, event)| *time >= settled_at && matches!(event, Event::Launched { .. })).count() {
        0 => Finding::stalled(format!("no offer was answered after {settled_at}; `interval` must exceed two round trips")),
        count => Finding::default().with_cases(count),
    }
}
