//! The options and planted mistakes of `tao`.

use super::layout::Layout;
use crate::conditions::several_regions;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = place_nodes)]
pub(super) struct Settings {
    /// A node of the master region.
    #[option(default = 0, range = 0..=1_000_000_000, when = several_regions())]
    pub master: u32,
    /// Whether the regions take turns as the masters of keys, beginning with the master region for key 0.
    #[option(default = false, when = several_regions())]
    pub spread_masters: bool,
    /// The number of leader caches that divide a region's keys. They follow its first node, which is its database. Every node
    /// also runs a follower cache.
    #[option(default = 1, range = 1..=1_000_000)]
    pub leaders: u32,
    /// The number of keys in each follower. The least recently used key is evicted.
    #[option(default = 10_000, range = 0..=1_000_000_000)]
    pub follower_capacity: u32,
    /// The number of keys in each leader.
    #[option(default = 1_000_000, range = 0..=1_000_000_000)]
    pub leader_capacity: u32,
    /// Whether a follower logs the versions that its clients wrote, and never answers with an older one. If false, a client reads
    /// its write only while a cache holds it, or after replication.
    #[option(default = true)]
    pub track_writes: bool,
    /// How long a cache waits for an answer from the next tier.
    #[option(default = "1s", tunes = Timeout)]
    pub timeout: Nanos,
    /// How often a follower asks again. After that it refuses a read, and leaves a write unanswered.
    #[option(default = 2, range = 0..=1_000)]
    pub retries: u32,
    /// The interval at which a database repeats the rows and invalidations that have been unacknowledged for this long.
    #[option(default = "500ms", tunes = ResendInterval)]
    pub resend: Nanos,
    #[option(computed, default = Layout::default())]
    pub layout: Layout,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A cache stores the answer to a read or write although a newer version was announced in the meantime.
    #[variant(caught_by = "stays-invalidated")]
    #[exempt(search = "needs reads")]
    StaleFill,
    /// The master invalidates the caches of other regions itself, so they can fetch the old value from their database again.
    #[variant(caught_by = "stays-invalidated")]
    #[exempt(worlds = "needs two regions", search = "needs two regions")]
    InvalidateBeforeReplication,
    /// A miss returns the row of the region's database even if the client wrote a newer one.
    #[variant(caught_by = "read-your-writes")]
    #[exempt(worlds = "needs two regions", search = "needs two regions")]
    TrustReplica,
    /// A restarted follower forgets the versions that its clients wrote.
    #[variant(caught_by = "read-your-writes")]
    #[exempt(worlds = "needs two regions", search = "needs two regions")]
    ForgetWrites,
    /// A region's database applies rows in the order of their arrival, whatever their versions.
    #[variant(caught_by = "coherent")]
    #[exempt(worlds = "needs two regions", search = "needs two regions")]
    ApplyOutOfOrder,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

fn place_nodes(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    if settings.master >= job.setup.nodes {
        let message = format!("there is no node {}; write a number below {}", settings.master, job.setup.nodes);
        return Err(OptionError { field: "master", message });
    }
    settings.layout = Layout::new(job.setup, settings)?;
    if let Some(size) = settings.layout.regions.iter().map(|region| region.nodes.len()).min()
        && size < u64::from(settings.leaders)
    {
        let message = format!("each leader needs a node of its region; write at most {size}, the size of the smallest region");
        return Err(OptionError { field: "leaders", message });
    }
    Ok(())
}
