//! The synchronised clock: the node's wall clock plus a correction, which changes by steps or at a limited rate.

use super::actor::Ctx;
use super::message::{Fact, Reading, Timer};
use super::options::Mistake;
use crate::estimate::Estimate;
use crate::ns::{MILLION, Ns};

pub(super) const TRILLION: i64 = 1_000_000_000_000;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Discipline {
    /// The monotonic time of the last adjustment.
    adjusted: Ns,
    /// The correction at that time.
    correction: Ns,
    /// The offset that slewing removes from that time on.
    slew: Ns,
    /// The lasting change of the clock's rate, in parts per trillion.
    frequency_ppt: i64,
    /// The node's knowledge of the right time, from which its error bound follows.
    reference: Option<Estimate>,
    adjustment_count: u32,
}

impl Discipline {
    pub(super) fn read(&self, ctx: &mut Ctx<'_>) -> Reading {
        let (settings, wall, monotonic) = (ctx.options(), Ns::wall(ctx), Ns::monotonic(ctx));
        let elapsed = monotonic - self.adjusted;
        let slewed_max = elapsed.scale(settings.maxslewrate.into(), MILLION);
        let time =
            wall + self.correction + self.slew.clamp(-slewed_max, slewed_max) + elapsed.scale(self.frequency_ppt, TRILLION);
        let drift_ppm = if settings.mistake == Some(Mistake::BoundNeverGrows) { 0 } else { settings.drift_ppm };
        let right_time = self.reference.map(|reference| reference.at(monotonic, drift_ppm));
        Reading { time, bound: right_time.map(|right| (time - right.time).abs() + right.error), wall, monotonic }
    }

    /// Reads the clock, and shows the reading to the checks.
    pub(super) fn sample(&self, ctx: &mut Ctx<'_>) -> Reading {
        let reading = self.read(ctx);
        ctx.fact(Fact::Read(reading));
        reading
    }

    /// Whether the error bound rests on an estimate that is at least as new.
    pub(super) fn knows(&self, estimate: Estimate) -> bool {
        self.reference.is_some_and(|reference| reference.taken >= estimate.taken)
    }

    /// Bases the error bound on a new estimate, and returns the time according to it. `round` names a mean of Berkeley.
    pub(super) fn set_reference(&mut self, ctx: &mut Ctx<'_>, estimate: Estimate, round: Option<u64>) -> Ns {
        let interval = estimate.at(self.sample(ctx).monotonic, ctx.options().drift_ppm);
        self.reference = Some(estimate);
        ctx.fact(Fact::Estimated { interval, round });
        interval.time
    }

    /// Steps or slews the clock, which should now read `target`. Returns the offset.
    pub(super) fn steer(&mut self, ctx: &mut Ctx<'_>, target: Ns, frequency_ppt: i64) -> Ns {
        let Reading { time, wall, monotonic, .. } = self.sample(ctx);
        let by = target - time;
        (self.adjusted, self.frequency_ppt) = (monotonic, frequency_ppt);
        self.adjustment_count += 1;
        let settings = ctx.options();
        if by != Ns::ZERO && (settings.allows_step(by, self.adjustment_count) || settings.mistake == Some(Mistake::AlwaysSteps)) {
            (self.correction, self.slew) = (target - wall, Ns::ZERO);
            ctx.fact(Fact::Stepped { by });
            self.sample(ctx);
        } else {
            (self.correction, self.slew) = (time - wall, by);
            ctx.fact(Fact::Slewing { by });
            ctx.set_timer(Timer::SlewOver, by.scale(MILLION, settings.maxslewrate.into()).0.unsigned_abs() + 1);
        }
        by
    }

    /// Reports the reading at which the clock's rate changes, so that interpolated errors are right.
    pub(super) fn finish_slew(&mut self, ctx: &mut Ctx<'_>) {
        (self.correction, self.slew) = (self.correction + self.slew, Ns::ZERO);
        self.sample(ctx);
    }

    pub(super) fn is_adjusted(&self) -> bool {
        self.adjustment_count > 0
    }

    pub(super) fn is_slewing(&self) -> bool {
        self.slew != Ns::ZERO
    }
}
