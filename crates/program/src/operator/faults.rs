//! The tables `fault.NAME`: commands that disturb the servers, such as a failover or a change of members.

use super::check_command;
use crate::logging::print_note_once;
use crate::options::{FIELDS, Options, invalid};
use crate::roles::Words;
use quorate_engine::latency::Sampler;
use quorate_engine::random::{Purpose, RandomStreams, mix};
use quorate_engine::time::Nanos;
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::hosted::{COMMAND, intern};
use quorate_harness::job::Job;
use quorate_harness::metric_info::MetricInfo;
use quorate_harness::options::conditions::above;
use quorate_harness::options::{OptionError, OptionRules, Values};

const FAULT: &str = "fault";
const AT: &str = "at";
const EVERY: &str = "every";
const TIMES: &str = "times";
const ON: &str = "on";

/// The lanes above this one seed programs.
const LANE: u32 = u32::MAX - 48;

pub(crate) const METRICS: [MetricInfo; 3] = [
    MetricInfo::count("commands.ok", "Commands of the tables fault.NAME that exited with status 0"),
    MetricInfo::count("commands.failed", "Such commands that failed, were killed by a crash, or had not ended when the run did"),
    MetricInfo::count("commands.skipped", "Such commands that were due while none of their nodes ran, or after the run"),
];

pub(crate) enum Target {
    Leader,
    AnyOf(NodeSet),
}

pub(crate) struct FaultCommand {
    pub(crate) name: &'static str,
    pub(crate) command: Words,
    pub(crate) target: Target,
    /// The times that it has started and not ended.
    pub(crate) open_count: usize,
}

/// One of the times at which a command is due.
pub(crate) struct Occasion {
    pub(crate) at: Nanos,
    /// An index into [`FaultCommands::tables`].
    pub(crate) table: usize,
    pub(crate) has_started: bool,
}

/// The commands of a run, and what has become of them.
#[derive(Default)]
pub(crate) struct FaultCommands {
    pub(crate) tables: Vec<FaultCommand>,
    /// In the order of time.
    pub(crate) occasions: Vec<Occasion>,
    pub(crate) success_count: usize,
    /// When a command last started or ended.
    pub(crate) last_active: Option<Time>,
}

pub(crate) fn has_fault_commands(options: &Values) -> bool {
    options.table_names(FAULT).next().is_some()
}

pub(super) fn declare_rules(rules: &mut OptionRules) {
    rules.require("fault.NAME.every", above(TIMES, 1));
}

impl FaultCommands {
    pub(crate) fn of_job(job: &Job<'_>, options: &Options) -> Result<FaultCommands, OptionError> {
        let mut all = FaultCommands::default();
        let key = RandomStreams::from_seed(job.setup.seed).stream(Purpose::Actor);
        for (table, name) in job.options.table_names(FAULT).enumerate() {
            let values = job.options.of_table(FIELDS, FAULT, name);
            all.tables.push(FaultCommand::of_table(job, options, name, &values)?);
            // Keyed by the name, so that the removal of one table leaves the times of the others.
            let number = name.bytes().fold(0, |hash, byte| mix(hash, byte.into())) as u32;
            let [first, gap] = [AT, EVERY].map(|option| Sampler::new(values.distribution(option).distribution()));
            let mut at: Nanos = 0;
            for index in 0..values.integer(TIMES) as u32 {
                let sampler = if index == 0 { &first } else { &gap };
                at = at.saturating_add(sampler.sample(key.draw_lane(number, index, LANE)));
                all.occasions.push(Occasion { at, table, has_started: false });
            }
        }
        all.occasions.sort_by_key(|occasion| occasion.at);
        Ok(all)
    }

    /// When the last command is due in a run of this duration.
    pub(crate) fn last_due(&self, duration: Nanos) -> Time {
        Time(self.occasions.iter().rfind(|occasion| occasion.at < duration).map_or(0, |occasion| occasion.at))
    }

    /// Call this after the run. A command that has ended with a failure has had its note.
    pub(crate) fn tell_of_idle_commands(&self, seed: u64, ended: Time) {
        for (index, FaultCommand { name, command, open_count, .. }) in self.tables.iter().enumerate() {
            let words = if *open_count > 0 {
                "counts as failed, because it had not ended when its node crashed or the run ended"
            } else if self.occasions.iter().all(|occasion| occasion.table != index || occasion.at >= ended.0) {
                "is due only after the end of the run"
            } else {
                continue;
            };
            print_note_once(command.option, &format!("note: in seed {seed}, the command {name} {words}\n"));
        }
    }

    pub(crate) fn metrics(&self) -> Vec<(&'static str, f64)> {
        let started = self.occasions.iter().filter(|occasion| occasion.has_started).count();
        let counts = [self.success_count, started - self.success_count, self.occasions.len() - started];
        let metrics = METRICS.iter().zip(counts).map(|(metric, count)| (metric.name, count as f64));
        metrics.filter(|_| !self.tables.is_empty()).collect()
    }
}

impl FaultCommand {
    fn of_table(job: &Job<'_>, options: &Options, name: &'static str, values: &Values) -> Result<FaultCommand, OptionError> {
        let table = format!("{FAULT}.{name}");
        let path = |key: &str| intern(&format!("{table}.{key}"));
        let command = Words { option: path(COMMAND), words: values.words(COMMAND) };
        if command.words.is_empty() {
            return Err(OptionError::at(&table, "no program is named; write command = [\"sh\", \"failover.sh\"]".to_string()));
        }
        check_command(&command)?;
        if values.is_omitted(AT) {
            return Err(OptionError::at(&table, "needs a time; write at = \"5s\"".to_string()));
        }
        let nodes = || (0..).map(NodeId).zip(&options.duties);
        let target = match values.text(ON).as_str() {
            "leader" if options.has_leaders() => Target::Leader,
            "leader" if job.setup.settings.roles.get("leader").is_none() => {
                return Err(invalid(path(ON), "no command says which node leads; add the option leader, or name a role"));
            }
            "" if nodes().any(|(_, duties)| duties.has_server()) => {
                Target::AnyOf(nodes().filter(|(_, duties)| duties.has_server()).map(|(node, _)| node).collect())
            }
            "" => Target::AnyOf(NodeSet::range(0, job.setup.nodes)),
            role => Target::AnyOf(job.setup.settings.roles.get(role).cloned().ok_or_else(|| {
                invalid(path(ON), format!("no node has the role {role:?}; name one of [roles], or write \"leader\""))
            })?),
        };
        Ok(FaultCommand { name, command, target, open_count: 0 })
    }
}
