//! Clock synchronisation. A node measures other clocks by round trips (`round`), decides from them what time it is (`ntp`,
//! `average`), and slews or steps its clock to that time (`discipline`).
//!
//! | algorithm | who polls whom | the new time |
//! |---|---|---|
//! | Cristian | each client polls the servers | the answer with the smallest error bound |
//! | NTP | the same | a weighted mean of the servers that agree with a majority of the reachable ones; the rate is corrected too |
//! | Berkeley | node 0 polls all, and sends each its adjustment | the mean of the clocks that agree |
//! | all pairs | each node polls all | the same |

mod accuracy;
mod actor;
mod average;
mod bound;
mod discipline;
mod message;
mod monitor;
mod ntp;
mod options;
mod report;
mod round;

use crate::ns::Ns;
use crate::object::Timestamps;
use actor::Node;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::prelude::*;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

impl Declaration for Node {
    type Actor = Node;
    type Object = Timestamps<Ns>;

    const NAME: &'static str = "clock-sync";
    const FAMILY: &'static str = "clocks";
    const SUMMARY: &'static str = "nodes set their clocks by round trips: Cristian, Berkeley, NTP, or averaging over all pairs";
    const SOURCE: &'static str =
        "Cristian 1989; Gusella and Zatti 1989 (Berkeley); Mills et al., RFC 5905 (NTP); Marzullo 1984; Lundelius and Lynch 1984";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("its time servers are the first nodes");
    const CHECKS: &'static [CheckInfo] = &[bound::ERROR_BOUNDED, monitor::SLEW_LIMITED, monitor::NO_NEGATIVE_DURATION];
    const TIMED_CHECKS: &'static [&'static str] = &["error-bounded", "slew-limited", "no-negative-duration"];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["stepped", "slewing"]), &["slew-limited", "no-negative-duration"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[message::Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "clocks/cristian.toml",
        "clocks/berkeley.toml",
        "clocks/all-pairs.toml",
        "clocks/falseticker.toml",
        "clocks/slewing.toml",
        "clocks/ntp.toml",
        "clocks/ntp-swarm.toml",
        "clocks/sync-swarm.toml",
        "clocks/error-bound-swarm.toml",
        "course/watch.toml",
        "museum/wall-clock-duration.toml",
        "museum/chrony-step-limit.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.add_caution(options::find_too_few_servers);
        bound::declare_promises(rules);
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
