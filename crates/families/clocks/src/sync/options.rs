//! The options and planted mistakes of `clock-sync`.

use super::bound::ERROR_BOUNDED;
use super::monitor::{NO_NEGATIVE_DURATION, SLEW_LIMITED};
use crate::assumptions::all_have_bounds;
use crate::ns::Ns;
use quorate::options::conditions::{Condition, above, custom, is_any, is_not};
use quorate::prelude::*;

/// Each node keeps an estimate of every other.
const ALL_PAIRS_NODES_MAX: u32 = 2_048;

/// The node that polls in the Berkeley algorithm.
pub(super) const COORDINATOR: NodeId = NodeId(0);

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(crate) struct Settings {
    /// How the nodes find the time.
    #[option(default = Algorithm::Ntp)]
    pub algorithm: Algorithm,
    /// For Cristian and NTP: the first this many nodes are time servers, which never adjust their clocks.
    #[option(default = 1, range = 1..=100, when = has_servers())]
    pub servers: u32,
    /// NTP adjusts the clock only if at least this many servers agree, and these are a majority of the reachable ones: those that
    /// have answered one of the last eight polls.
    #[option(default = 1, range = 1..=100, when = is("algorithm", "ntp"))]
    pub minsources: u32,
    /// The bound that a server states for its own error, unless clocks.bound gives it one.
    #[option(default = "0s", range = "0s"..="1h", when = has_servers().and(lacks_bounds()))]
    pub server_error: Nanos,
    /// The time between two polls, as a power of two: 6 is 64 s. Only NTP ever waits longer.
    #[option(default = 6, range = 0..=17)]
    pub minpoll: u32,
    /// The longest time between two polls of NTP, as a power of two: 10 is 1,024 s. A value below minpoll counts as minpoll.
    #[option(default = 10, range = 0..=17, when = is("algorithm", "ntp"))]
    pub maxpoll: u32,
    /// The number of successive round trips to each source in a poll. The shortest one counts.
    #[option(default = 1, range = 1..=1_000)]
    pub probes: u32,
    /// A poll ends after this time, or when the next one is due. Later answers are ignored.
    #[option(default = "1s", tunes = Timeout)]
    pub timeout: Nanos,
    /// How a node removes the offset that it has found.
    #[option(default = Adjust::SlewOrStep)]
    pub adjust: Adjust,
    /// The largest offset that "slew-or-step" slews.
    #[option(default = "128ms", when = is("adjust", "slew-or-step"))]
    pub step_threshold: Nanos,
    /// "slew-or-step" steps only in this many adjustments after a node's start, or with 0 in all. Chrony's `makestep 1 3` is a
    /// step-threshold of 1s and a step-limit of 3.
    #[option(default = 0, range = 0..=1_048_576, when = is("adjust", "slew-or-step"))]
    pub step_limit: u32,
    /// The speed of slewing in parts per million. The default is that of ntpd; chrony has 83333.
    #[option(default = 500, range = 1..=500_000, when = is_not("adjust", "step"))]
    pub maxslewrate: u32,
    /// The assumed bound on the drift of a clock, in parts per million. Error bounds grow at this rate, and NTP corrects no more.
    #[option(default = 200, range = 0..=200_000, when = uses_error_bounds())]
    pub drift_ppm: u32,
    /// The assumed least delay of a message. It narrows the error bound of each round trip.
    #[option(default = "0s", range = "0s"..="1h", when = uses_error_bounds())]
    pub min_delay: Nanos,
    /// For Berkeley and all pairs: the mean includes only the largest group of clocks that are within this of each other.
    #[option(default = "1s", when = is_any("algorithm", &["berkeley", "all-pairs"]))]
    pub tolerance: Nanos,
    /// The means and maxima of error, bound and skew leave out this time at the start of the run.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub warm_up: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Algorithm {
    /// Clients filter the answers of each server, discard servers that contradict a majority, and correct offset and rate.
    Ntp,
    /// Clients take a server's time plus half the round trip. Of several answers, the one with the smallest error bound counts.
    Cristian,
    /// Node 0 averages all clocks, and tells each node how to adjust. The clocks agree, but need not show the true time.
    Berkeley,
    /// Each node measures all others, and moves to the mean at the timeout.
    AllPairs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Adjust {
    /// Steps above the threshold and slews otherwise, like ntpd.
    SlewOrStep,
    /// Runs the clock faster or slower and never sets it back, like chrony without makestep.
    Slew,
    /// Sets the clock at once.
    Step,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node takes the time in an answer as the present time, without adding half the round trip.
    #[variant(caught_by = ERROR_BOUNDED.name)]
    #[exempt(search = "the check needs the true times of a complete run")]
    IgnoresDelay,
    /// A node takes a late or duplicated answer for the answer to its newest request.
    #[variant(caught_by = ERROR_BOUNDED.name)]
    #[exempt(search = "the check needs the true times of a complete run")]
    AcceptsStaleAnswer,
    /// A node's error bound does not grow between polls, although its clock drifts.
    #[variant(caught_by = ERROR_BOUNDED.name)]
    #[exempt(worlds = "needs a drift that exceeds the round trip", search = "the check needs the true times of a complete run")]
    BoundNeverGrows,
    /// NTP follows the nearest server, even if a majority contradicts it.
    #[variant(caught_by = ERROR_BOUNDED.name)]
    #[exempt(worlds = "needs several servers", search = "needs several servers")]
    NoSelection,
    /// NTP takes its error bound from the stretch on which the most servers agree. A slightly wrong server cuts the true time off.
    #[variant(caught_by = ERROR_BOUNDED.name)]
    #[exempt(worlds = "needs several servers", search = "needs several servers")]
    TrustsIntersection,
    /// A node sets its clock where it should slew, so its time can run backwards.
    #[variant(caught_by = SLEW_LIMITED.name)]
    #[exempt(search = "needs an offset below the threshold")]
    AlwaysSteps,
    /// A node measures round trips on its wall clock, so a step back makes one negative, and that answer gets the most weight.
    #[variant(caught_by = NO_NEGATIVE_DURATION.name)]
    #[exempt(worlds = "needs a clock jump during a round trip", search = "needs a clock jump")]
    WallClockDuration,
}

impl Settings {
    pub(super) fn has_servers(&self) -> bool {
        matches!(self.algorithm, Algorithm::Ntp | Algorithm::Cristian)
    }

    pub(super) fn is_server(&self, node: NodeId) -> bool {
        self.has_servers() && node.0 < self.servers
    }

    /// Whether the options let a node remove `offset` by a step. `adjustment` counts from 1 at the node's start.
    pub(super) fn allows_step(&self, offset: Ns, adjustment: u32) -> bool {
        let is_early = self.step_limit == 0 || adjustment <= self.step_limit;
        match self.adjust {
            Adjust::SlewOrStep => is_early && offset.abs() > Ns::of(self.step_threshold),
            Adjust::Slew => false,
            Adjust::Step => true,
        }
    }

    /// The number of servers that may exceed their bound without making a client's bound false.
    pub(super) fn falsetickers_max(&self) -> usize {
        if self.algorithm == Algorithm::Ntp { (self.servers as usize - 1) / 2 } else { 0 }
    }
}

fn has_servers() -> Condition {
    is_any("algorithm", &["ntp", "cristian"])
}

fn lacks_bounds() -> Condition {
    custom("a server that clocks.bound leaves out", |scope| !all_have_bounds(scope.job.setup, scope.number("servers") as u32))
}

/// With all pairs, error bounds only select the best of several round trips.
fn uses_error_bounds() -> Condition {
    is_not("algorithm", "all-pairs").or(above("probes", 1))
}

fn validate(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.maxpoll = settings.maxpoll.max(settings.minpoll);
    let (Settings { algorithm, servers, .. }, nodes) = (&*settings, job.setup.nodes);
    let (field, message) = if settings.has_servers() && *servers >= nodes {
        ("servers", format!("servers = {servers} leaves no node to synchronise; write at least nodes = {}", servers + 1))
    } else if *algorithm == Algorithm::AllPairs && nodes > ALL_PAIRS_NODES_MAX {
        ("algorithm", format!("\"all-pairs\" allows at most {ALL_PAIRS_NODES_MAX} nodes; use fewer, or write \"berkeley\""))
    } else if settings.server_error > 0 && all_have_bounds(job.setup, *servers) {
        ("server-error", "clocks.bound already gives every server a bound; change that, and remove this option".to_string())
    } else {
        return Ok(());
    };
    Err(OptionError { field, message })
}

pub(super) fn find_too_few_servers(job: &Job<'_>) -> Option<OptionError> {
    let (minsources, servers) = (job.options.integer("minsources"), job.options.integer("servers"));
    (job.options.choice("algorithm") == "ntp" && minsources > servers).then(|| OptionError {
        field: "minsources",
        message: format!(
            "this exceeds servers = {servers}, so no client ever adjusts its clock; write at most {servers}, or add servers"
        ),
    })
}
