//! A hash of a map that follows each change in constant time. See `report_fingerprint`.

use crate::declare::protocol::Runner;
use crate::jobs::job::{Job, JobError, Report};
use quorate_engine::{Actor, Context, Wire};

/// The wrapping sum of the hashes of a map's entries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Fingerprint(u64);

impl Fingerprint {
    /// Notes that the value of `key` changes. `None` means that the map lacks the key.
    pub fn replace<V: Wire>(&mut self, key: u32, old: Option<&V>, new: Option<&V>) {
        let hash = |value: Option<&V>| value.map_or(0, |value| (key, value.wire_digest()).wire_digest());
        self.0 = self.0.wrapping_sub(hash(old)).wrapping_add(hash(new));
    }

    /// Stands for `ctx.report_digest(map.wire_digest())`.
    pub fn report<A: Actor>(self, ctx: &mut Context<'_, A>, map: &impl Wire) {
        ctx.report_fingerprint(self.0, || map.wire_digest());
    }
}

/// Wraps the `run` of a protocol whose actor reports a [`Fingerprint`].
pub fn run_with_fingerprints(job: &Job<'_>, run: Runner<Report>) -> Result<Report, JobError> {
    let mut setup = job.setup.clone();
    setup.settings.allows_fingerprints = !setup.verify;
    run(&Job { setup: &setup, ..*job })
}
