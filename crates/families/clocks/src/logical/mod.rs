//! Timestamps for events. Each request of a client is an event, of which its node notifies others. Receiving a notice is an event
//! too. An event *happened before* another if a chain of such steps and of steps within a node leads from the first to the second.
//!
//! A logical clock gives the later event the greater timestamp. It cannot order events that no chain connects. For those, the
//! option `repair` obtains the event's time on a single clock, that of node 0.

mod actor;
mod monitor;
mod options;
mod repair;
mod report;
mod stamp;

use crate::object::Timestamps;
use actor::Process;
pub(crate) use options::Mistake;
use quorate::options::OptionRules;
use quorate::options::conditions::is_not;
use quorate::prelude::*;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Process>();

impl Declaration for Process {
    type Actor = Process;
    type Object = Timestamps<stamp::Stamp>;

    const NAME: &'static str = "logical-clocks";
    const FAMILY: &'static str = "clocks";
    const SUMMARY: &'static str =
        "events get Lamport, vector, hybrid or physical timestamps, which are compared with their true order";
    const SOURCE: &'static str = "Lamport 1978; Fidge 1988 and Mattern 1989 (vectors); Kulkarni et al. 2014 (hybrid clocks)";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    const CHECKS: &'static [CheckInfo] = &[monitor::CLOCK_CONDITION, monitor::EXACT_CAUSALITY, monitor::NEAR_PHYSICAL];
    const TIMED_CHECKS: &'static [&'static str] = &["near-physical"];
    const CASES: &'static [CasesOfChecks] =
        &[(Cases::Facts(&["stamped", "received"]), &["clock-condition", "exact-causality", "near-physical"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "clocks/lamport.toml",
        "clocks/vector.toml",
        "clocks/hybrid.toml",
        "clocks/venues.toml",
        "clocks/chatter.toml",
        "clocks/logical-swarm.toml",
        "course/photos.toml",
        "museum/hlc-unbounded.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.promise(&["clock-condition"], is_not("clock", "physical"));
    }

    fn report(run: &RunView<'_, Process>, report: &mut Report) {
        report::report(run, report);
    }
}
