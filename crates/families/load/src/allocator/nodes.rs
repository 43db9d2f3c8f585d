//! The allocator, the machines and the tenants. Only the allocator has a disk, for the number of its round.

use super::Ctx;
use super::message::{Demand, Event, Message, Offer, Prices, Real, Tasks, Timer, cost, merge, usage};
use super::options::{ALLOCATOR, Mistake, Sharing};
use super::placement::{Cluster, Turns};
use super::sharing::{self, Claim};
use quorate::objects::job::Response;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Allocator {
    pub(super) round: u32,
    is_open: bool,
    demands: ChunkMap<NodeId, Demand>,
    offers: ChunkMap<NodeId, Offer>,
    posted_prices: Option<Prices>,
    turns: Turns,
}

impl Allocator {
    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, rounds: &[u32]) {
        self.round = rounds.last().copied().unwrap_or(0);
        self.posted_prices = (ctx.options().sharing == Sharing::Market).then(|| sharing::initial_prices(ctx.options()));
        self.log_next_round(ctx);
    }

    pub(super) fn log_next_round(&mut self, ctx: &mut Ctx<'_>) {
        self.close_round(ctx);
        self.round += 1;
        ctx.append(self.round);
        ctx.sync();
    }

    /// Runs once the number of the round is durable, so that no number is used twice.
    pub(super) fn open_round(&mut self, ctx: &mut Ctx<'_>) {
        self.is_open = true;
        ctx.broadcast(Message::Call { round: self.round, prices: self.posted_prices });
        ctx.set_timer(Timer::Close, ctx.options().interval / 2);
        ctx.set_timer(Timer::Open, ctx.options().interval);
    }

    pub(super) fn handle_answer(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Demand { round, demand } if self.is_open && round == self.round => _ = self.demands.insert(from, demand),
            Message::Offer { round, offer } if self.is_open && round == self.round => _ = self.offers.insert(from, offer),
            _ => return,
        }
        if self.has_heard_all(ctx) {
            self.close_round(ctx);
        }
    }

    fn has_heard_all(&self, ctx: &Ctx<'_>) -> bool {
        self.demands.len() + self.offers.len() == ctx.others().len() as usize
    }

    pub(super) fn close_round(&mut self, ctx: &mut Ctx<'_>) {
        if !std::mem::take(&mut self.is_open) {
            return;
        }
        ctx.cancel_timer(Timer::Close);
        let (settings, heard_all) = (ctx.options(), self.has_heard_all(ctx));
        let (demands, offers) = (std::mem::take(&mut self.demands), std::mem::take(&mut self.offers));
        let claims = Claim::list(&demands, &merge(offers.values().map(|offer| &offer.kept)));
        let mut cluster = Cluster::new(settings, &offers, &mut self.turns);
        let auction_price = sharing::fill(settings, &claims, &mut cluster);
        let prices = auction_price.map(|price| (Real::new(price), Real::default())).or(self.posted_prices);
        ctx.fact(Event::Closed { round: self.round, heard_all, prices });
        cluster.into_launches().for_each(|(machine, launch)| ctx.send(machine, launch));
        if !offers.is_empty() {
            let supply = offers.keys().map(|machine| settings.capacity(*machine)).sum();
            self.posted_prices = self.posted_prices.map(|prices| sharing::adjust_prices(settings, prices, &claims, supply));
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Machine {
    round: u32,
    /// The running tasks, by the round whose call ends them.
    pub(super) running: ChunkMap<u32, Tasks>,
    open_offer: Option<u64>,
    offer_ids: IdGenerator,
}

impl Machine {
    pub(super) fn handle_message(&mut self, ctx: &mut Ctx<'_>, message: Message) {
        let ignores_offers = ctx.options().mistake == Some(Mistake::StaleOffer);
        match message {
            Message::Call { round, .. } if round > self.round => self.offer(ctx, round),
            Message::Launch { tasks, offer } if self.open_offer == Some(offer) || ignores_offers => self.launch(ctx, tasks),
            _ => {}
        }
    }

    fn offer(&mut self, ctx: &mut Ctx<'_>, round: u32) {
        let used = usage(ctx.options(), &merge(self.running.values()));
        let previous_load = Real::new(used.dominant_share_of(ctx.options().capacity(ctx.node())));
        self.running.retain(|end, _| *end > round);
        let (id, kept) = (self.offer_ids.next(ctx), merge(self.running.values()));
        (self.round, self.open_offer) = (round, Some(id));
        ctx.fact(Event::Offered { round, kept: kept.clone() });
        ctx.send(ALLOCATOR, Message::Offer { round, offer: Offer { id, kept, previous_load } });
    }

    fn launch(&mut self, ctx: &mut Ctx<'_>, tasks: Tasks) {
        self.open_offer = None;
        ctx.fact(Event::Launched { round: self.round, tasks: tasks.clone() });
        for (tenant, count) in tasks {
            let end = self.round + ctx.options().tenant(tenant).task_rounds;
            *self.running.entry(end).or_default().entry(tenant).or_default() += count;
            ctx.send(tenant, Message::Started { tasks: count, round: self.round });
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Tenant {
    round: u32,
    /// For each job of a client, the tasks that have not started.
    jobs: ChunkMap<OpId, u32>,
    /// The sum over `jobs`.
    pub(super) backlog: u64,
    /// The latest round in which each machine started tasks, to recognise duplicates.
    last_starts: ChunkMap<NodeId, u32>,
}

impl Tenant {
    pub(super) fn add_job(&mut self, job: OpId, task_count: u32) {
        self.jobs.entry(job).or_insert_with(|| {
            self.backlog += u64::from(task_count);
            task_count
        });
    }

    pub(super) fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Call { round, prices } if round > self.round => self.ask(ctx, round, prices),
            Message::Started { tasks, round } if self.last_starts.get(&from) < Some(&round) => {
                self.last_starts.insert(from, round);
                self.serve_jobs(ctx, tasks);
            }
            _ => {}
        }
    }

    fn ask(&mut self, ctx: &mut Ctx<'_>, round: u32, prices: Option<Prices>) {
        self.round = round;
        let tenant = ctx.options().tenant(ctx.node());
        let bid = match ctx.options().sharing {
            Sharing::Auction => Some(ctx.draw_fraction() * f64::from(tenant.weight)),
            _ => prices.map(|prices| f64::from(tenant.weight) / cost(prices, tenant.task_size())),
        };
        let tasks = if ctx.chance(tenant.active) { tenant.demand } else { 0 };
        let demand = Demand { tasks, backlog: self.backlog.try_into().unwrap_or(u32::MAX), bid: bid.map(Real::new) };
        ctx.fact(Event::Asked { round, demand });
        ctx.send(ALLOCATOR, Message::Demand { round, demand });
    }

    fn serve_jobs(&mut self, ctx: &mut Ctx<'_>, mut started: u32) {
        while let Some(mut oldest) = self.jobs.first_entry().filter(|_| started > 0) {
            let served = started.min(*oldest.get());
            started -= served;
            self.backlog -= u64::from(served);
            *oldest.get_mut() -= served;
            if *oldest.get() == 0 {
                ctx.reply(oldest.remove_entry().0, Response::Done);
            }
        }
    }
}
