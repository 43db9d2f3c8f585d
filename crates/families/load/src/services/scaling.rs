//! Autoscaling. Replicas report how busy their workers were to the first replica of their service. That one divides the sum by the
//! target utilisation, and tells the callers after a delay how many replicas to use.

use super::Ctx;
use super::agenda::Alarm;
use super::messages::{Event, Msg};
use super::metrics::Measure;
use super::replica::{Replica, own_service};
use quorate::prelude::*;

/// The autoscaler waits for the reports for one part in this many of its interval.
const COLLECTION_PARTS: u64 = 10;

/// Counts the busy workers of a replica, and integrates that number over time.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Workers {
    busy: u32,
    busy_ns: u128,
    counted_until: Nanos,
}

impl Workers {
    pub(super) fn busy(&self) -> u32 {
        self.busy
    }

    pub(super) fn acquire(&mut self, now: Nanos) {
        self.count_until(now);
        self.busy += 1;
    }

    pub(super) fn release(&mut self, now: Nanos) {
        self.count_until(now);
        self.busy -= 1;
    }

    fn count_until(&mut self, now: Nanos) {
        self.busy_ns += u128::from(self.busy) * u128::from(now - self.counted_until);
        self.counted_until = now;
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Autoscaler {
    /// The reports since the last decision.
    usage_permille: ChunkMap<NodeId, u64>,
    replicas: u32,
}

impl Autoscaler {
    pub(super) fn record_usage(&mut self, from: NodeId, permille: u64) {
        self.usage_permille.insert(from, permille);
    }
}

impl Replica {
    pub(super) fn start_scaling(&mut self, ctx: &mut Ctx<'_>) {
        let service = own_service(ctx);
        let options = &service.options;
        if options.max_replicas > options.replicas {
            self.agenda.add(options.scale_every, Alarm::ReportUsage);
            if ctx.node().0 == service.nodes.start {
                self.autoscaler.replicas = options.replicas;
                self.agenda.add(options.scale_every + options.scale_every / COLLECTION_PARTS, Alarm::DecideScale);
            }
        }
    }

    pub(super) fn report_usage(&mut self, ctx: &mut Ctx<'_>) {
        let service = own_service(ctx);
        self.server.workers.count_until(self.agenda.now);
        let capacity_ns = u128::from(service.options.workers) * u128::from(service.options.scale_every);
        let busy_ns = std::mem::take(&mut self.server.workers.busy_ns).min(capacity_ns);
        ctx.send(NodeId(service.nodes.start), Msg::Usage { permille: (1_000 * busy_ns / capacity_ns) as u64 });
        self.agenda.add(service.options.scale_every, Alarm::ReportUsage);
    }

    pub(super) fn decide_scale(&mut self, ctx: &mut Ctx<'_>) {
        let service = own_service(ctx);
        let options = &service.options;
        let usage_permille: u64 = std::mem::take(&mut self.autoscaler.usage_permille).values().sum();
        let needed = (usage_permille as f64 / (1_000.0 * options.target_utilisation)).ceil() as u32;
        ctx.observe_as(service.name, Measure::Replicas, self.autoscaler.replicas);
        self.agenda.add(options.scale_delay, Alarm::Scale { replicas: needed.clamp(options.replicas, options.max_replicas) });
        self.agenda.add(options.scale_every, Alarm::DecideScale);
    }

    /// Also announces an unchanged number, because a caller may have missed it or restarted.
    pub(super) fn scale(&mut self, ctx: &mut Ctx<'_>, replicas: u32) {
        if std::mem::replace(&mut self.autoscaler.replicas, replicas) != replicas {
            ctx.fact(Event::Scaled { replicas });
        }
        ctx.multicast(own_service(ctx).callers.iter(), Msg::Scale { replicas });
    }
}
