//! TAO (Bronson et al., "TAO: Facebook's distributed data store for the social graph", ATC 2013), with registers as its objects.
//!
//! Each region has a database, leader caches in front of it, and follower caches that answer clients. A read that misses goes from
//! the follower to the leader and on to the region's database. A write passes both, then the leader and the database of the master
//! region, and its answer updates the caches on the way back. The master replicates asynchronously. Each database invalidates the
//! caches of its region only when it has the new row, so that they cannot fetch the old one again.
//!
//! A cached write gives read-your-writes only until the cache loses it. A follower therefore also records the versions that its
//! clients wrote, and a leader asks the master if the region's database is older than that.

mod actor;
mod caches;
mod databases;
mod invariants;
mod layout;
mod message;
mod monitor;
mod options;
mod report;

use crate::caching::invalidations::VERSIONS_RESPECTED;
use crate::conditions::clients_outwait_fetches;
use crate::steps::excuse_lies_and_lost_disks;
use actor::TaoNode;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::prelude::*;

/// The protocol's entry in the registry.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<TaoNode>();

impl Declaration for TaoNode {
    type Actor = TaoNode;
    type Object = objects::Register;

    const NAME: &'static str = "tao";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str =
        "a database and two tiers of caches in each region; reads are local, and writes go to a master region";
    const SOURCE: &'static str = "Bronson et al. 2013";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("its option `master` places the master region");
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Reads, &["read-your-writes", "stays-invalidated", "versions-respected"]),
        (Cases::Answers, &["coherent"]),
        (Cases::Writes, &["nothing-lost"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["stores/tao-write.toml", "stores/tao-read-your-writes.toml", "stores/tao-regions.toml", "stores/tao-swarm.toml"];

    fn counts_values(_: &options::Settings) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.promise(&["cache.unanswered_reads"], clients_outwait_fetches());
        rules.promise(&["read-your-writes"], is_on("track-writes"));
    }

    fn report(run: &RunView<'_, TaoNode>, report: &mut Report) {
        report::report(run, report);
        excuse_lies_and_lost_disks(report, &[VERSIONS_RESPECTED]);
    }
}
