//! Defines [`Plan`]: a validated scenario with all defaults filled in, as plain data. [`crate::scenario::parse_with`] creates plans.
//!
//! *Planned operations* are listed in the scenario with fixed times, whereas a *population* is a group of clients that generate
//! their own operations. The *nemesis* injects random faults.

mod branches;
mod data_files;
pub mod distribution;
mod draws;
pub(crate) mod editing_session;
mod engine_network;
mod event_measures;
mod fault_times;
pub mod faults;
pub(crate) mod fresh_keys;
pub(crate) mod measures;
mod memo;
pub(crate) mod network;
pub(crate) mod provisos;
mod resend_interval;
mod scope;
mod shared_links;
mod timer_scale;
pub(crate) mod traces;
mod unlinked;
pub(crate) mod window;

pub use branches::branch_off;
pub(crate) use data_files::{ColumnUsage, DataFiles, Skipped};
pub use data_files::{DataContent, DataFile, Direction, DurationRange, Reading};
pub use draws::{DrawnValue, Draws};
pub use engine_network::{DEFAULT_CLASS, REGION_CLASSES};
pub(crate) use engine_network::{InvalidLinks, LINKS_MAX, engine_network};
pub(crate) use fault_times::{FaultRanges, TimelineEvent};
pub use faults::is_of_machine;
pub use faults::{FaultAction, FaultEntry, Flapping};
pub use fresh_keys::KeyChoice;
pub(crate) use measures::default_interval;
pub(crate) use memo::Memo;
pub use network::{ChangeEntry, ChangeKind, LinkEntry, LinkOptions, LinkSelection, Matrix, NetworkPlan, NodeSelection, Region};
pub(crate) use provisos::SetAside;
pub use quorate_harness::registry::ProtocolRef;
pub use scope::PlanScope;
pub(crate) use shared_links::SharedBandwidths;
pub(crate) use traces::{LISTED_ROWS_MAX, VALUE_BYTES_MAX, reference_table, select_rows, with_mean_size};
pub(crate) use unlinked::starts_with_node_and_edge_counts;

use crate::arithmetic::Quantity;
use crate::expect::alerts::split_alert_metric;
use crate::expect::{DerivedMetric, Expectation, MetricRef, NamedMeasure, Proviso, RelativeBound, SIMULATED_TIME};
use crate::metrics::{Meaning, Unit, for_protocol};
use editing_session::EditingSession;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::id::NodeSet;
use quorate_engine::monitoring_settings::Monitoring;
use quorate_engine::nemesis::{Nemesis, NemesisContext};
use quorate_engine::outcome::Digest;
use quorate_engine::random::{Draw, Probability, Purpose, RandomStreams};
use quorate_engine::script::Script;
use quorate_engine::setup::{
    Branch, ClockGroup, DiskGroup, HostGroup, Network, Population, Settings, Setup, StopCondition, TieBreak,
};
use quorate_engine::time::{Nanos, SECOND, Time};
use quorate_engine::wire::Wire;
use quorate_engine::workload::Access;
use quorate_harness::check_info::CheckInfo;
use quorate_harness::hosted::PROBE;
use quorate_harness::job::{ClientOperation, Job, ReportDetail, ScheduledOperation};
use quorate_harness::options::{Field, OptionValue, Values};
pub(crate) use resend_interval::{default_at_round_trip, request_round_trip, resend_intervals};
use std::sync::Arc;
pub(crate) use timer_scale::scaled_timer;

/// The key `schema` of every scenario that quorate writes, and the meaning of a file without that key.
pub const SCENARIO_SCHEMA: u32 = 2;

/// Default number of seeds for continuous integration.
pub const CI_SEEDS: u32 = 20;

/// A valid scenario.
#[derive(Clone, PartialEq, Debug)]
pub struct Plan {
    /// Contains only a-z, 0-9 and -.
    pub name: String,
    /// A one-sentence description of the scenario. May be empty.
    pub summary: String,
    /// What students can learn from the scenario.
    pub teaches: Option<String>,
    pub seed: u64,
    /// The run ends at this time.
    pub duration: Nanos,
    /// The condition, if any, that ends the run before `duration`.
    pub until: StopCondition,
    pub protocol: ProtocolRef,
    /// The factor by which the defaults of the protocol's timers are longer. At least 1.
    pub timer_scale: u32,
    /// The protocol's options. Each is within its bounds; the protocol validates their combination when it starts.
    pub options: Values,
    /// Options that are chosen at random for each seed, with their candidate values (at least two). `options` holds the first.
    pub drawn: Vec<(&'static str, Vec<OptionValue>)>,
    /// `right` for the correct protocol, or the name of a variant with a planted mistake.
    pub variant: &'static str,
    /// How simultaneous events are ordered.
    pub ties: TieBreak,
    /// Number of nodes: at least 1.
    pub nodes: u32,
    /// The named parameters with their values, in the order of the file. Expressions in other fields are already evaluated.
    pub parameters: Vec<(String, Quantity)>,
    /// Number of clients that send planned operations. Each replica that receives a planned operation has its own client.
    pub clients: u32,
    pub regions: Vec<Region>,
    /// `[network]` as written.
    pub network: NetworkPlan,
    /// The network for the engine. Derived from `network` and `regions`.
    pub links: Network,
    /// Each run starts from these settings.
    pub settings: Settings,
    /// Processing times, inbox limits and egress bandwidths of hosts.
    pub hosts: Vec<HostGroup>,
    /// Write latencies and capacities of disks.
    pub disks: Vec<DiskGroup>,
    /// Clock offsets, drifts and jumps. A node without an entry has a perfect clock.
    pub clocks: Vec<ClockGroup>,
    /// `[[faults]]` as written.
    pub faults: Vec<FaultEntry>,
    /// The faults for the engine, in ascending order of time. Derived from `faults`.
    pub timeline: Vec<ScheduledFault>,
    pub nemesis: Option<Nemesis>,
    pub populations: Vec<PopulationEntry>,
    /// The entries of `[workload]` with planned operations.
    pub asks: Vec<OperationEntry>,
    /// The recorded editing session to replay.
    pub trace: Option<SessionEntry>,
    /// All planned operations, in ascending order of time. Derived from `asks` and `trace`.
    pub workload: Vec<ScheduledOperation>,
    /// Scripted outcomes that replace random draws.
    pub schedule: Schedule,
    pub expectations: Vec<Expectation>,
    /// Filtered message counts, such as `messages(kind = append)`, and the metrics of alerts. Every run measures them. No duplicates.
    pub slices: Vec<MetricRef>,
    /// Those that a figure has asked the runs to keep.
    pub distributions: Vec<distribution::Distribution>,
    pub ci: Ci,
    /// What the seeds have yet to draw.
    pub draws: Option<Arc<Draws>>,
    /// The values that [`Plan::for_seed`] has drawn for this plan.
    pub drawn_values: Vec<DrawnValue>,
    /// The comparisons that bound these runs.
    pub relative_bounds: Vec<RelativeBound>,
    /// The names of the entries of `[expect]` that name a case.
    pub comparisons_of_cases: Vec<String>,
    /// Whether a comparison needs the latencies of all operations.
    pub compares_latencies: bool,
    /// The entries of `[measures]`.
    pub measures: Vec<NamedMeasure>,
    /// By the name of the expectation, whether it applies or not.
    pub provisos: Vec<(String, Proviso)>,
    /// The entries of `[expect]` that do not apply, in file order.
    pub set_aside: Vec<SetAside>,
    /// The entries of `slices` that each run computes from its other metrics.
    pub derived_metrics: Vec<DerivedMetric>,
    /// The expectations whose bounds use a drawn key, with the written value. `expectations` has them as
    /// conditions, which each seed evaluates with its own value.
    pub drawn_bounds: Vec<Expectation>,
    pub data_files: DataFiles,
    pub shared_bandwidths: SharedBandwidths,
    /// The entries of `[inputs]`. They describe one file, so a plan is written without them.
    pub inputs: Vec<(String, String)>,
    /// `ci.points`, which is 0 unless the scenario is graded.
    pub points: u32,
    /// Whether `[ci]` omits `seeds`, so that the gate or a statistic may choose their number.
    pub has_default_seeds: bool,
    /// Whether the plan is one seed of a scenario with `draw`.
    pub is_drawn: bool,
    /// `judge-histories = false`.
    pub only_measures: bool,
    pub fault_ranges: Option<FaultRanges>,
    /// What the seeds of a scenario with `draw` share.
    pub draw_template: Memo,
    /// Enabled in the plan of one seed, whose draws are validated with the faults that its run needs again.
    pub nemesis_faults: Memo,
}

/// An entry of `[workload]` with planned operations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationEntry {
    /// Time of the first operation.
    pub at: Time,
    /// The replicas that receive the operation. A separate client sends it to each replica.
    pub from: NodeSet,
    /// Number of operations per replica: at least 1.
    pub count: u32,
    /// Time between two operations. Always set if `count` is above 1.
    pub every: Option<Nanos>,
    /// Time after which a client gives up.
    pub timeout: Option<Nanos>,
    /// The operation to request. Its key counts only if it is [given](KeyChoice::Given).
    pub ask: ClientOperation,
    pub key_choice: KeyChoice,
}

/// A recorded editing session to replay.
#[derive(Clone, Debug)]
pub struct SessionEntry {
    /// The recording as JSON text, or the path of its file. [`Plan::to_json`] writes this value back.
    pub written: String,
    /// The file name for error messages, or `None` if the recording is embedded in the scenario.
    pub file: Option<String>,
    pub session: Arc<EditingSession>,
}

/// Compares only the recordings and ignores whether they came from a file.
impl PartialEq for SessionEntry {
    fn eq(&self, other: &SessionEntry) -> bool {
        self.session == other.session
    }
}

/// An entry of `[[workload.clients]]`.
#[derive(Clone, PartialEq, Debug)]
pub struct PopulationEntry {
    pub name: Option<String>,
    /// Probability that a run includes this population.
    pub odds: Probability,
    /// The population's `number` is a hash of `name`, or the entry's index if there is no name.
    pub population: Population,
}

/// The `[schedule]` section: scripted outcomes that replace random draws.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Schedule {
    /// The digest of the run that was recorded.
    pub digest: Option<Digest>,
    /// The version of quorate that recorded the digest. Recordings before 0.1.8 lack it.
    pub version: Option<String>,
    pub script: Arc<Script>,
}

impl Schedule {
    /// A schedule whose run has not been recorded.
    pub fn of_script(script: Script) -> Schedule {
        Schedule { script: Arc::new(script), ..Schedule::default() }
    }

    /// Notes the digest of the run that this version makes of the schedule.
    pub fn record(&mut self, digest: Digest) {
        self.digest = Some(digest);
        self.version = Some(env!("CARGO_PKG_VERSION").to_string());
    }
}

/// Settings for continuous integration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ci {
    /// Number of seeds: at least 1.
    pub seeds: u32,
    /// Whether `quorate check` skips the scenario.
    pub skip: bool,
}

impl Plan {
    /// The bodies of the requests that the workload spells out.
    pub fn request_bodies(&self) -> Vec<serde_json::Value> {
        quorate_harness::hosted::parse_bodies(&self.settings.request_bodies)
    }

    /// Whether the nodes are real programs, which makes each run thousands of times as expensive.
    pub fn is_hosted(&self) -> bool {
        self.protocol.starts_programs
    }

    /// For a protocol in Python, words that change with its code. A real program has no such mark.
    pub fn checksum_of_class(&self) -> Option<&'static str> {
        let protocol = self.protocol.0;
        (protocol.has_outside_code && !protocol.starts_programs).then_some(self.protocol.source)
    }

    /// Builds the engine setup for the run with this seed. The key `draw` and ranges of times have no effect here; see [`Plan::for_seed`].
    pub fn setup(&self, seed: u64) -> Setup {
        Setup { faults: self.faults_of(seed, self.branches()), ..self.setup_without_faults(seed) }
    }

    pub(crate) fn setup_without_faults(&self, seed: u64) -> Setup {
        let populations = self.populations_of(seed);
        Setup {
            seed,
            nodes: self.nodes,
            clients: self.clients,
            duration: self.duration,
            until: self.until,
            ties: self.ties,
            network: self.links.clone(),
            settings: self.settings_of(seed, &populations),
            populations,
            hosts: self.hosts.clone(),
            disks: self.disks.clone(),
            clocks: self.clocks.clone(),
            faults: Vec::new(),
            script: self.schedule.script.clone(),
            records: false,
            round: self.round_length(seed),
            verify: false,
        }
    }

    /// Returns the populations that the run with this seed includes. Each population is drawn independently.
    fn populations_of(&self, seed: u64) -> Vec<Population> {
        self.included_population_indices(seed).into_iter().map(|index| self.populations[index].population.clone()).collect()
    }

    /// Merges the timeline with the nemesis's faults for this seed. The sort is stable, so timeline faults come first on ties.
    fn faults_of(&self, seed: u64, branches: &[Branch]) -> Vec<ScheduledFault> {
        let mut faults = self.timeline.clone();
        faults.extend(self.nemesis_faults(seed, branches));
        faults.compact_sort_by_key(|fault| fault.at);
        faults
    }

    fn is_swarm(&self) -> bool {
        self.draws.is_some() || self.is_drawn || self.nemesis.as_ref().is_some_and(|nemesis| nemesis.swarm)
    }

    /// Those of `checks` that an expectation names. No others are run.
    fn expected_among(&self, checks: &[CheckInfo]) -> Vec<&'static str> {
        let is_expected = |name: &&str| self.expectations.iter().any(|expectation| expectation.claim.check() == Some(*name));
        checks.iter().map(|check| check.name).filter(is_expected).collect()
    }

    /// The settings of the run with this seed and these populations.
    fn settings_of(&self, seed: u64, populations: &[Population]) -> Settings {
        let mut settings = self.settings.clone();
        settings.expected_costs = self.expected_among(self.protocol.cost_checks);
        settings.expected_orders = self.expected_among(self.protocol.order_checks);
        settings.withholds_freed_records |= self.is_swarm();
        // The engine meters the queues within the window. Signatures queue in any scenario.
        if !populations.is_empty() || self.workload.len() > 1 {
            settings.metered_periods = self.window(populations, |_| None).periods;
        }
        // A seed uses only some triggered patterns, or the preset. They belong to `nemesis`, so a plan without one has neither.
        if let Some(reactive) = &self.settings.nemesis {
            settings.nemesis = self.nemesis.as_ref().map(|nemesis| reactive.for_seed(seed, nemesis).0);
            let branches = self.branches();
            settings.faults_before_branches = (0..branches.len()).map(|count| self.faults_of(seed, &branches[..count])).collect();
        }
        settings
    }

    /// The protocol's options in the run with this seed. Each random option is chosen independently of the others.
    pub fn options_of(&self, seed: u64) -> Values {
        let mut options = self.options.clone();
        if self.drawn.is_empty() {
            return options;
        }
        let stream = RandomStreams::from_seed(seed).stream(Purpose::Options);
        for (name, values) in &self.drawn {
            let index = Draw(stream.draw(name.wire_digest() as u32, 0)).below(values.len() as u64);
            options.set_value(name, values[index as usize].clone());
        }
        options
    }

    /// Returns the protocol's `interval` option for this seed, or one second if the protocol has no such option.
    pub fn round_length(&self, seed: u64) -> Nanos {
        self.interval(seed).unwrap_or(SECOND)
    }

    /// Number of combinations of random options.
    pub fn option_combinations(&self) -> u64 {
        self.drawn.iter().map(|(_, values)| values.len() as u64).product()
    }

    /// Returns the options of one combination in `0..`[`Plan::option_combinations`]. The index is read as a mixed-radix number
    /// with one digit per random option.
    pub fn options_of_combination(&self, mut combination: u64) -> Values {
        let mut options = self.options.clone();
        for (name, values) in &self.drawn {
            options.set_value(name, values[(combination % values.len() as u64) as usize].clone());
            combination /= values.len() as u64;
        }
        options
    }

    /// Builds the job for one run. `setup` and `options` must come from [`Plan::setup`] and [`Plan::options_of`] with the same
    /// seed.
    pub fn job<'a>(&'a self, setup: &'a Setup, options: &'a Values) -> Job<'a> {
        let text = self.trace.as_ref().map(|entry| entry.session.end.as_str());
        Job { setup, options, variant: self.variant, workload: &self.workload, text, keep: ReportDetail::Metrics }
    }

    /// Whether every seed is meant to get random faults. A swarm draws some runs without any.
    pub fn has_fixed_nemesis(&self) -> bool {
        self.nemesis.as_ref().is_some_and(|nemesis| !nemesis.swarm)
    }

    pub fn monitoring(&self) -> Option<&Monitoring> {
        self.settings.monitoring.as_ref()
    }

    /// Whether the scenario spells out requests to a program, and its clients generate none.
    pub fn has_only_listed_requests(&self) -> bool {
        let is_listed =
            |entry: &PopulationEntry| matches!(entry.population.load_model, quorate_engine::workload::LoadModel::Listed { .. });
        !self.settings.request_bodies.is_empty() && self.populations.iter().all(is_listed)
    }

    pub(crate) fn has_clients_with_fresh_keys(&self) -> bool {
        self.populations.iter().any(|entry| entry.population.has_fresh_keys)
    }

    /// Whether the program is asked for a state that must converge.
    pub fn has_probes(&self) -> bool {
        let names_state = |name| self.options.get(&format!("operation.{name}.converges")).is_some();
        self.protocol.options_define_test
            && (self.options.flag(PROBE) || self.options.table_names(quorate_harness::hosted::OPERATION).any(names_state))
    }

    /// The checks whose `client` is an integration test of real servers.
    pub fn integration_tests(&self) -> Vec<&'static str> {
        let key = quorate_harness::hosted::CHECK;
        let is_test =
            |name: &&str| self.protocol.options_define_test && self.options.get(&format!("{key}.{name}.client")).is_some();
        self.options.table_names(key).filter(is_test).collect()
    }

    /// Whether nodes are read repeatedly apart from the updates, as measuring a program's convergence needs.
    pub fn has_repeated_reads(&self) -> bool {
        let planned_reads = self.asks.iter().filter(|entry| entry.ask.access() == Access::Read);
        planned_reads.map(|entry| u64::from(entry.count)).sum::<u64>() > 1
            || self.has_probes()
            || self.populations.iter().any(|entry| entry.population.mix.updates == 0)
    }

    /// Reuses the sampling tables of the distributions that `other` has too, because building them takes longer than a short run.
    pub fn share_sampling_tables(&mut self, other: &Plan) {
        if self.links == other.links {
            self.links = other.links.clone();
        }
        if self.disks == other.disks {
            self.disks = other.disks.clone();
        }
        if self.hosts == other.hosts {
            self.hosts = other.hosts.clone();
        }
        if self.nemesis == other.nemesis {
            self.nemesis = other.nemesis.clone();
        }
        for (entry, other) in self.populations.iter_mut().zip(&other.populations) {
            if entry.population.load_model == other.population.load_model {
                entry.population.load_model = other.population.load_model.clone();
            }
        }
    }

    /// Returns the indices of the populations that the run with this seed includes.
    pub fn included_population_indices(&self, seed: u64) -> Vec<usize> {
        if self.populations.is_empty() {
            return Vec::new();
        }
        let stream = RandomStreams::from_seed(seed).stream(Purpose::Options);
        let is_included = |entry: &PopulationEntry| entry.odds.happens(stream.draw(entry.population.number, 1));
        (0..self.populations.len()).filter(|index| is_included(&self.populations[*index])).collect()
    }

    /// The faults of the nemesis's timed patterns in the run with this seed and these branches, in order of time.
    pub fn nemesis_faults(&self, seed: u64, branches: &[Branch]) -> Vec<ScheduledFault> {
        let Some(nemesis) = &self.nemesis else { return Vec::new() };
        if self.settings.nemesis.as_ref().is_some_and(|reactive| !reactive.for_seed(seed, nemesis).1) {
            return Vec::new();
        }
        let context = NemesisContext {
            node_count: self.nodes,
            has_clients: self.clients > 0 || !self.populations.is_empty(),
            regions: &Region::with_zones(&self.regions),
            clocks: &self.clocks,
            scenario_faults: &self.timeline,
            first_number: self.faults.len() as u32,
        };
        let schedule = || nemesis.schedule(seed, branches, &context);
        let memo = &self.nemesis_faults;
        if !memo.is_enabled() || !branches.is_empty() {
            return schedule();
        }
        let NemesisContext { node_count, has_clients, regions, clocks, scenario_faults, first_number } = context;
        let inputs = (
            seed,
            nemesis.clone(),
            node_count,
            has_clients,
            regions.to_vec(),
            clocks.to_vec(),
            scenario_faults.to_vec(),
            first_number,
        );
        memo.get_or_compute(|(known, _)| inputs.eq(known), || (inputs.clone(), schedule())).1.clone()
    }

    pub fn interval(&self, seed: u64) -> Option<Nanos> {
        let is_random = self.drawn.iter().any(|(name, _)| *name == "interval");
        let options = if is_random { &self.options_of(seed) } else { &self.options };
        match options.get("interval") {
            Some(OptionValue::Duration(nanos)) => Some(nanos),
            _ => None,
        }
    }

    /// The value of an option that the scenario omits, presets aside.
    pub fn option_default(&self, field: &Field) -> OptionValue {
        let round_trip = request_round_trip(&self.links, &self.hosts, &self.disks, &self.settings, self.nodes);
        let default = default_at_round_trip(field, &self.protocol, round_trip);
        scaled_timer(field, &self.protocol, self.timer_scale, &default).unwrap_or(default)
    }

    /// Makes every run measure `metric` if runs do so only on request. Ignores other metrics and duplicates.
    pub fn add_message_count(&mut self, metric: &MetricRef) {
        if self.is_sampled(metric) {
            self.take_samples();
        }
        let is_listed =
            |name: &str| for_protocol(self.protocol.0).any(|listed| listed.name == name) || split_alert_metric(name).is_some();
        let is_on_request = metric.is_derived() || metric.is_event_rate() || !is_listed(&metric.name);
        if is_on_request && !self.slices.contains(metric) {
            self.slices.push(metric.clone());
        }
        // Sweeps can then plot each of them.
        let statistics = metric.program_statistics().into_iter().filter(|other| !self.slices.contains(other));
        self.slices.extend(statistics.collect::<Vec<_>>());
        if metric.is_event_rate() && self.slices.iter().all(|slice| *slice.name != *SIMULATED_TIME) {
            self.slices.push(MetricRef::new(SIMULATED_TIME, Unit::Seconds, Meaning::PLAIN));
        }
    }
}
