//! Application servers with one or two levels of caches in front of a database.
//!
//! Every node is a server with a cache of its own (level 1). Node 0 also runs the database, and the next `l2-nodes` nodes each hold
//! a share of level 2, as memcached does. On a miss, the server asks level 2, then the database, and fills both levels. After a
//! commit, the database invalidates level 2 and then level 1.
//!
//! The staleness bound needs no message. A cache counts the age of a value from before it asked for it, on its own monotonic
//! clock, and adds the age that level 2 reports. If it cannot refresh the value in time, it refuses the read.
//!
//! | file | part |
//! |---|---|
//! | `reads`, `writes` | the server's answers to clients |
//! | `tasks`, `pool` | its requests to level 2 and to the database: retries, batches, connections |
//! | `shared`, `origin` | level 2, and the database |
//! | `expiry` | time to live, the staleness bound, early refresh |

mod actor;
mod expiry;
mod invariants;
mod message;
mod mistake;
mod monitor;
mod object;
mod options;
mod origin;
mod pool;
mod reads;
mod report;
mod shared;
mod tasks;
mod writes;

use crate::caching::invalidations::VERSIONS_RESPECTED;
use crate::conditions::clients_outwait_fetches;
use crate::steps::excuse_lies_and_lost_disks;
use actor::CacheNode;
use invariants::AGES_BOUNDED;
pub(crate) use mistake::Mistake;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, custom, is, is_not, is_on};
use quorate::prelude::*;

/// The protocol's entry in the registry.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<CacheNode>();

impl Declaration for CacheNode {
    type Actor = CacheNode;
    type Object = object::DeletableRegister;

    const NAME: &'static str = "cache";
    const FAMILY: &'static str = "stores";
    const SUMMARY: &'static str = "one or two levels of caches in front of a database on node 0, with a bound on staleness";
    const SOURCE: &'static str = "Nishtala et al. 2013 (leases); Vattani, Chierichetti and Lowenstein 2015 (early refresh)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("node 0 is its only database");
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = report::CHECKS;
    const TIMED_CHECKS: &'static [&'static str] = &["bounded-staleness", "ages-bounded"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Reads, &["bounded-staleness", "stays-invalidated", "versions-respected", "ages-bounded"]),
        (Cases::Answers, &["coherent"]),
        (Cases::Messages(&["read"]), &["one-fetch", "fetches-end"]),
        (Cases::Writes, &["nothing-lost"]),
    ];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[report::Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "stores/cache-look-aside.toml",
        "stores/cache-leases.toml",
        "stores/cache-bounded-staleness.toml",
        "stores/cache-write-back.toml",
        "stores/cache-page.toml",
        "stores/cache-prefetch.toml",
        "stores/cache-hits.toml",
        "stores/cache-stampede.toml",
        "stores/cache-service.toml",
        "stores/cache-swarm.toml",
        "stores/cache-bound-swarm.toml",
        "stores/cache-write-back-swarm.toml",
        "museum/cache-remote-ts.toml",
        "museum/cache-stale-set.toml",
        "museum/cache-stampede.toml",
        "museum/cache-delete-on-error.toml",
        "museum/cache-joined-load.toml",
    ];

    fn counts_values(_: &options::Settings) -> bool {
        true
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.promise(&["cache.unanswered_reads"], clients_outwait_fetches());
        rules.promise(&["bounded-staleness"], above("max-staleness", 0));
        rules.promise(
            &["bounded-staleness", "ages-bounded"],
            custom("clocks that drift by at most drift-ppm", |scope| {
                options::allows_for_drift(scope.job.setup, scope.number("drift-ppm") as i64)
            }),
        );
        rules.promise(&["bounded-staleness", "stays-invalidated", "nothing-lost"], is_not("writes", "write-back"));
        rules.promise(&["stays-invalidated", "coherent"], is("invalidation", "reliable").and(is_on("leases")));
    }

    fn report(run: &RunView<'_, CacheNode>, report: &mut Report) {
        report::report(run, report);
        excuse_lies_and_lost_disks(report, &[VERSIONS_RESPECTED, AGES_BOUNDED]);
        let drifts_more = !options::allows_for_drift(run.job.setup, run.options.drift_ppm.into());
        report.excuse(&[AGES_BOUNDED], drifts_more.then_some("a clock drifts by more than drift-ppm"));
    }
}
