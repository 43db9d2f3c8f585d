//! The keys of `[protocol.program]`.

use crate::disks::{self, DiskOptions};
use crate::fixed_paths::FIXED_PATHS;
use crate::integration::{self, has_tests};
use crate::logging::Logging;
use crate::operator::{self, has_fault_commands};
use crate::own::{OWN, Operations, OwnCheck};
use crate::portable::PORTABLE;
use crate::process_settings;
use crate::roles::{Duties, ENVIRONMENT, FILES, SERVER};
use quorate_check::checks::{Check, describe_unchecked_model, find_check_or_alias};
use quorate_check::history::Model;
use quorate_engine::collections::ChunkSet;
use quorate_engine::latency::Distribution;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND};
use quorate_engine::{NodeId, Roles};
use quorate_harness::body_template::{OPERATION_BODY, OPERATION_READ_ONLY, OPERATION_WEIGHT};
use quorate_harness::hosted::{COMMAND, FOLDER, PROBE, PROBE_EVERY, REAL_TIME, WORKLOAD};
use quorate_harness::job::Job;
use quorate_harness::options::conditions::{Scope, custom, is, is_any, is_off, is_on};
use quorate_harness::options::{Choice, Field, OptionError, OptionRules, OptionType};
use std::time::Duration;

const fn choice(name: &'static str, doc: &'static str) -> Choice {
    Choice { name, doc }
}

pub(crate) const LEADER_QUORUM: &str = "leader-quorum";

const LEADER_QUORUMS: &[Choice] = &[
    choice("unknown", "The measure failover.leader assumes a majority, and leader.* ignore followers that are down."),
    choice("majority", "More than half of the nodes, as in etcd."),
    choice("none", "The leader serves however many others are down, as an asynchronous primary does."),
];

/// The workloads, under Maelstrom's names.
pub const WORKLOADS: &[Choice] = ALL_WORKLOADS.split_at(10).0;

const ALL_WORKLOADS: &[Choice] = &[
    choice("echo", "Each reply repeats its request."),
    choice("unique-ids", "No id is generated twice."),
    choice("broadcast", "Every acknowledged message reaches every node."),
    choice("g-set", "A set that only grows, and loses no acknowledged element."),
    choice("g-counter", "A counter that only grows, and ends with the acknowledged sum."),
    choice("pn-counter", "The same, with negative additions too."),
    choice("lin-kv", "Linearizable registers with read, write and compare-and-set."),
    choice("txn-list-append", "Transactions that read and append to lists."),
    choice("txn-rw-register", "Transactions that read and write registers."),
    choice("kafka", "Logs with offsets, whose consumers neither skip nor repeat a message."),
    choice("queue", "A queue that delivers each acknowledged element at least once."),
    choice("lock", "Locks that no two clients hold at once."),
    choice("fenced-lock", "Locks that may expire, but whose fencing tokens grow."),
    choice("lease", "Keys that keep their lease while clients renew it."),
    choice("watch", "Writes that each node's watcher gets once, in the order of their revisions."),
    choice(OWN, "Only the scenario's own operations and checks. The default if it has a table operation.NAME."),
];

/// The neighbours that the workload `broadcast` can suggest.
pub const TOPOLOGIES: &[Choice] = &[
    choice("grid", "A square grid: up to four neighbours."),
    choice("line", "A line: up to two neighbours."),
    choice("total", "All other nodes."),
    choice("tree", "The same as tree2."),
    choice("tree2", "A tree with two children per node."),
    choice("tree3", "A tree with three children per node."),
    choice("tree4", "A tree with four children per node."),
];

const fn one_of(name: &'static str, choices: &'static [Choice], default: &'static str, doc: &'static str) -> Field {
    Field { name, kind: OptionType::Choice { choices, default }, doc }
}

const fn duration(name: &'static str, low: Nanos, default: Nanos, doc: &'static str) -> Field {
    Field { name, kind: OptionType::Duration { low, high: 3_600 * SECOND, default }, doc }
}

const fn distribution(name: &'static str, default: &'static Distribution, doc: &'static str) -> Field {
    Field { name, kind: OptionType::Distribution { default }, doc }
}

const MACHINES: &str = "machines";
const START_SPREAD: &str = "start-spread";

#[rustfmt::skip]
pub(crate) const FIELDS: &[Field] = &[
    Field::words(COMMAND, &[], "The program and its arguments. Words that name a file in `folder`, or a folder with a slash, become absolute paths."),
    Field::text(FOLDER, ".", "Where the files of `command` are, relative to the scenario. Each node runs in an empty folder of its own."),
    Field::words(ENVIRONMENT, &[], "Further environment variables: \"NAME=value\", or \"NAME\" to pass on that of quorate."),
    one_of(WORKLOAD, ALL_WORKLOADS, "lin-kv", "What clients ask, and what is checked."),
    one_of("topology", TOPOLOGIES, "grid", "The neighbours that `broadcast` suggests to the nodes. The network has its own topology."),
    Field::words("consistency-models", &["strict-serializable"], "The isolation levels that transactions must have."),
    Field::integer("max-writes-per-key", 1, u32::MAX as u64, 16, "After this many writes, clients replace a register, list or log by a new one."),
    duration("settle", 0, 10 * SECOND,
        "A read is final, and must show all acknowledged updates, if it starts this long after the last update and the last fault. Nodes have as long to converge."),
    duration("lease-ttl", MILLISECOND, 2 * SECOND, "The time for which clients of `lease` ask to renew a lease."),
    Field::flag(PROBE, false, "Whether quorate reads each node's set or counter at fixed intervals, for the check `converges` and the times of propagation."),
    duration(PROBE_EVERY, MILLISECOND, 100 * MILLISECOND, "How often each node is asked for the state that `probe`, or an operation's `converges`, names."),
    Field::words("node-names", &[], "What the programs call the nodes, instead of n0, n1 and so on."),
    Field::integer("first-node-number", 0, 1, 0, "The number in the name of the first node. Without --node-count, Maelstrom begins with n1."),
    duration(START_SPREAD, 0, SECOND,
        "Nodes start at random times within this span, and time 0 is when the last one is ready, as in Maelstrom. With 0, they start within 1 ms after time 0."),
    Field::flag("like-maelstrom", false,
        "Whether every echo must succeed, a reply's msg_id must be an integer, consumers of kafka also ask for no key and for several, and services ignore unknown types."),
    duration("compute-limit", 100 * MILLISECOND, 5 * SECOND, "Real processor time that a node may use without reading, writing or waiting."),
    Field::integer("lines-per-second", 1, u32::MAX as u64, 50_000, "Lines that a node may write in one simulated second, to both streams."),
    Field::flag(REAL_TIME, false, "Whether the programs run freely, in real time. Such a run does not repeat."),
    Field::flag(PORTABLE, true,
        "Whether programs see one fixed computer, so that a seed gives the same run with another user, folder or cache. Also brings inotify."),
    Field::flag(FIXED_PATHS, false,
        "Whether portable programs also see one fixed PATH, and what is installed on the real one in fixed folders."),
    Field::words(SERVER, &[], "A server that runs beside `command`, which is then its client. Nodes become `machines`."),
    Field::words(FILES, &[], "Files and folders in `folder` of which each node gets a copy before its first start."),
    Field::flag(MACHINES, false,
        "Whether nodes have TCP and UDP even without a `server`. On machines, {node}, {name} and {address} are variables in arguments, environment and files."),
    duration("restart-after", 0, 0, "A server that ends starts again after this time. With 0, its end violates keeps-running."),
    Field::words(disks::PATHS, &[], "Folders, such as \"/tmp\" or \"/var/lib/NAME\", of which each node has its own on its disk. They start empty."),
    one_of(disks::FILE_SYSTEM, disks::FILE_SYSTEMS, "ext4", "What a node's disk makes durable without a sync."),
    one_of(disks::CRASH, disks::CRASHES, "power-failure", "What the fault `crash` does to a node."),
    one_of(disks::FAILED_SYNC, disks::FAILED_SYNCS, "no-space", "What a sync does while the fault `full-disk` lasts."),
    Field::words(disks::CORRUPT_FILES, &[], "The files and folders of a node in which the fault `corrupt` flips bits, such as \"wal/*.log\". Default: all but `files`."),
    Field::words(crate::INSTALL, &[], "Lines that say what to install. If a server, a client, a step or a library of theirs is missing, the run ends with an error that shows them."),
    Field::text("user", "", "The user that the programs of a node with a server take themselves for. Their real permissions do not change."),
    Field::words("setup", &[], "A command that fills a server's folder before its first start, such as initdb. It runs alone, and its result is cached."),
    Field::words("clone", &[], "A command that fills a server's folder from other nodes before its first start. It is repeated until it succeeds."),
    Field::words("bootstrap", &[], "A command that runs beside the first server until it has succeeded once, such as one that forms the cluster."),
    Field::words("ready", &[], "A command that succeeds once the node's server is ready. Time 0, when clients and faults begin, is when all are."),
    duration("ready-within", MILLISECOND, 60 * SECOND, "The time that a node has for `clone`, `bootstrap` and `ready` before time 0."),
    Field::words("leader", &[], "A command that succeeds on a node whose server leads. Faults can then name \"leader\"."),
    duration("leader-every", MILLISECOND, 500 * MILLISECOND, "The pause between two runs of `leader` on a node."),
    one_of(LEADER_QUORUM, LEADER_QUORUMS, "unknown", "The nodes that a leader must reach in order to serve. It decides when a run is without a leader."),
    Field::words("fault.NAME.command", &[], "A command that disturbs the servers, such as a failover. It runs on one node, in its folder."),
    distribution("fault.NAME.at", &Distribution::Constant { ns: 0 }, "When the command first runs. Required."),
    Field::integer("fault.NAME.times", 1, 10_000, 1, "How often it runs."),
    distribution("fault.NAME.every", &Distribution::Constant { ns: SECOND }, "The time from one start to the next."),
    Field::text("fault.NAME.on", "", "\"leader\", or a role among whose running nodes the seed chooses. Default: those with a server."),
    OPERATION_BODY,
    OPERATION_WEIGHT,
    OPERATION_READ_ONLY,
    Field::text("operation.NAME.converges", "", "A field of the reply, or an expression of its fields, on which all nodes must come to agree. Makes the operation a read."),
    Field::text("check.NAME.expression", "", "A condition on the requests and replies of the run, such as sum(reserve.request.seats) <= 30."),
    Field::words("check.NAME.command", &[], "A program that reads the history as JSON lines. Exit status 0 means held, 3 undecided, and any other violated."),
    Field::words("role.NAME.command", &[], "Replaces `command` for the nodes of a role in [roles]. An empty list means no client."),
    Field::words("role.NAME.server", &[], "Replaces `server` for the nodes of the role. An empty list means no server."),
    Field::words("role.NAME.environment", &[], "Replaces `environment` for the nodes of the role."),
    Field::words("role.NAME.files", &[], "Replaces `files` for the nodes of the role."),
    Field::text("role.NAME.user", "", "Replaces `user` for the nodes of the role."),
    Field::words("role.NAME.setup", &[], "Replaces `setup` for the nodes of the role."),
    Field::words("role.NAME.clone", &[], "Replaces `clone` for the nodes of the role."),
    Field::words("role.NAME.bootstrap", &[], "Like `bootstrap`, on the first node of the role."),
    Field::words("role.NAME.ready", &[], "Replaces `ready` for the nodes of the role."),
    Field::words("role.NAME.leader", &[], "Replaces `leader` for the nodes of the role."),
    Field::words("check.NAME.client", &[], "An integration test that runs once on a node, and must exit with status 0. Nodes become `machines`."),
    duration("check.NAME.at", 0, 0, "When `client` starts, if it is not to wait for the last fault. With `after-faults` too, the later time counts."),
    duration("check.NAME.after-faults", 0, 2 * SECOND, "How long after the last fault or repair `client` starts. The default applies only without `at`."),
    Field::text("check.NAME.on", "", "The role of the node that runs `client`. Among several nodes, or all by default, it is the first that stays up longest."),
    duration("check.NAME.timeout", 0, 0, "The check is violated if `client` takes longer. With 0, it may take the rest of the run."),
    Field::words("check.NAME.environment", &[], "Like `environment`, for `client`."),
    Field::words("check.NAME.files", &[], "Files and folders in `folder` of which `client` gets copies, besides those that its arguments name."),
];

/// States when the options apply.
pub(crate) fn declare_rules(rules: &mut OptionRules) {
    const INHERITED: &str = "a node whose role does not replace it";
    rules.require(COMMAND, custom(INHERITED, |scope| has_node(scope, |node| node.command.option == COMMAND)));
    rules.require(SERVER, custom(INHERITED, |scope| has_node(scope, |node| node.server.option == SERVER)));
    rules.require(
        ENVIRONMENT,
        custom(INHERITED, |scope| {
            let is_used =
                |node: &Duties| node.environment.option == ENVIRONMENT && (node.has_server() || !node.command.words.is_empty());
            let is_checker = |name| scope.job.options.get(&format!("check.{name}.command")).is_some();
            has_node(scope, is_used) || scope.job.options.table_names("check").any(is_checker)
        }),
    );
    rules.require(FILES, custom(INHERITED, |scope| has_node(scope, |node| node.files.option == FILES)));
    rules.require("topology", is(WORKLOAD, "broadcast"));
    rules.require("consistency-models", is_any(WORKLOAD, &["txn-list-append", "txn-rw-register"]));
    rules.require("max-writes-per-key", is_any(WORKLOAD, &["lin-kv", "txn-list-append", "txn-rw-register", "kafka"]));
    let has_probes = custom("probe, or an operation with converges", |scope| {
        Options::of_job(scope.job).ok().is_none_or(|options| !options.operations.probes.is_empty())
    });
    let has_final_reads = is_any(WORKLOAD, &["broadcast", "g-set", "g-counter", "pn-counter", "kafka", "queue", "watch"]);
    rules.require("settle", has_final_reads.or(has_probes.clone()));
    rules.require("lease-ttl", is(WORKLOAD, "lease"));
    rules.require(PROBE_EVERY, has_probes);
    rules.require(
        "first-node-number",
        custom("nodes without node-names", |scope| scope.job.options.words("node-names").is_empty()),
    );
    rules.require(PORTABLE, is_off(REAL_TIME));
    rules.require(FIXED_PATHS, is_on(PORTABLE).and(is_off(REAL_TIME)));
    rules.require("compute-limit", is_off(REAL_TIME));
    rules.require(
        MACHINES,
        custom("a cluster in which no node has a server or a test", |scope| {
            !has_node(scope, Duties::has_server) && !has_tests(scope.job.options)
        }),
    );
    integration::declare_rules(rules);
    disks::declare_rules(rules);
    operator::declare_rules(rules);
    rules.require("restart-after", custom("a server", |scope| has_node(scope, Duties::has_server)));
    rules.add_caution(unexpanded_variable);
}

/// Whether the nodes have sockets. False for invalid options.
pub fn has_machines(job: &Job<'_>) -> bool {
    Options::of_job(job).is_ok_and(|options| options.has_machines)
}

fn unexpanded_variable(job: &Job<'_>) -> Option<OptionError> {
    Options::of_job(job).ok().filter(|options| !options.has_machines)?;
    [COMMAND, "environment"].into_iter().find_map(|option| {
        let words = job.options.words(option);
        let variable = ["{address}", "{node}", "{name}"].into_iter().find(|name| words.iter().any(|word| word.contains(name)))?;
        Some(invalid(option, format!("the program gets {variable} as it stands; variables and sockets need machines = true")))
    })
}

/// Also true for invalid options, which get an error.
pub(crate) fn has_node(scope: &Scope<'_>, is_selected: fn(&Duties) -> bool) -> bool {
    Options::of_job(scope.job).ok().is_none_or(|options| options.duties.iter().any(is_selected))
}

/// The validated options of a run.
pub(crate) struct Options {
    /// For each node.
    pub(crate) duties: Vec<Duties>,
    pub(crate) roles: Roles,
    /// Whether nodes have a simulated network.
    pub(crate) has_machines: bool,
    /// Whether an earlier attempt at this run has shown that a program writes records.
    pub(crate) wants_records: bool,
    /// Whether an earlier attempt has shown that a portable program uses the folders around the scenario's.
    pub(crate) shows_real_folder: bool,
    pub(crate) restart_after: Option<Nanos>,
    pub(crate) ready_within: Nanos,
    pub(crate) leader_interval: Nanos,
    pub(crate) has_fault_commands: bool,
    pub(crate) folder: String,
    pub(crate) install: Vec<String>,
    pub(crate) disks: DiskOptions,
    pub(crate) workload: &'static str,
    pub(crate) operations: Operations,
    pub(crate) checks: Vec<OwnCheck>,
    pub(crate) probe_interval: Nanos,
    /// The option `environment`, whatever roles replace it with.
    pub(crate) environment: Vec<String>,
    pub(crate) topology: &'static str,
    pub(crate) isolation_checks: Vec<&'static Check>,
    pub(crate) writes_per_key_max: u64,
    pub(crate) settle: Nanos,
    pub(crate) lease_ttl: Nanos,
    /// One name for each node.
    pub(crate) node_names: Vec<String>,
    pub(crate) start_spread: Nanos,
    pub(crate) is_like_maelstrom: bool,
    pub(crate) compute_limit: Duration,
    pub(crate) lines_per_second_max: u64,
    pub(crate) is_real_time: bool,
    pub(crate) is_portable: bool,
    pub(crate) has_fixed_paths: bool,
    pub(crate) are_programs_allowed: bool,
    pub(crate) logging: Vec<Logging>,
}

/// Each node is a process with several descriptors, and its threads run one at a time.
const NODES_MAX: u32 = 500;

impl Options {
    pub(crate) fn of_job(job: &Job<'_>) -> Result<Options, OptionError> {
        let values = job.options;
        if job.setup.nodes > NODES_MAX {
            return Err(invalid(
                COMMAND,
                format!("{} processes are too many; write at most nodes = {NODES_MAX}", job.setup.nodes),
            ));
        }
        let duties = Duties::of_all_nodes(job)?;
        let has_machines = values.flag(MACHINES) || duties.iter().any(Duties::has_server) || has_tests(values);
        let has_machines = has_machines || has_fault_commands(values) || duties.iter().any(|node| !node.steps.is_empty());
        if has_machines && job.setup.network.has_tcp() {
            return Err(invalid(COMMAND, "servers and machines have their own TCP, packet by packet; remove network.transport"));
        }
        let operations = Operations::of_job(job)?;
        let (settings, folder) = (process_settings::settings().clone(), values.text(FOLDER));
        let is_portable = values.flag(PORTABLE) && !values.flag(REAL_TIME);
        Ok(Options {
            duties,
            roles: job.setup.settings.roles.clone(),
            has_machines,
            wants_records: false,
            shows_real_folder: false,
            restart_after: Some(values.duration("restart-after")).filter(|delay| *delay > 0),
            ready_within: values.duration("ready-within"),
            leader_interval: values.duration("leader-every"),
            has_fault_commands: has_fault_commands(values),
            folder: settings.unpacked.get(&folder).cloned().unwrap_or(folder),
            install: values.words(crate::INSTALL),
            disks: DiskOptions::of_values(values)?,
            workload: values.choice(WORKLOAD),
            checks: OwnCheck::all_of_job(job, &operations)?,
            operations,
            probe_interval: values.duration(PROBE_EVERY),
            environment: values.words(ENVIRONMENT),
            topology: values.choice("topology"),
            isolation_checks: isolation_checks(&values.words("consistency-models"))?,
            writes_per_key_max: values.integer("max-writes-per-key"),
            settle: values.duration("settle"),
            lease_ttl: values.duration("lease-ttl"),
            node_names: node_names(values.words("node-names"), values.integer("first-node-number"), job.setup.nodes)?,
            start_spread: values.duration(START_SPREAD),
            is_like_maelstrom: values.flag("like-maelstrom"),
            compute_limit: Duration::from_nanos(values.duration("compute-limit")),
            lines_per_second_max: values.integer("lines-per-second"),
            is_real_time: values.flag(REAL_TIME),
            is_portable,
            has_fixed_paths: is_portable && values.flag(FIXED_PATHS),
            are_programs_allowed: settings.are_programs_allowed,
            logging: settings.logging,
        })
    }

    /// Whether quorate simulates the nodes' disks. In real time, a node's folder is a real one.
    pub(crate) fn has_disks(&self) -> bool {
        !self.is_real_time
    }

    pub(crate) fn has_leaders(&self) -> bool {
        self.duties.iter().any(Duties::has_leader_command)
    }

    /// Whether time 0 is when the servers are ready.
    pub(crate) fn waits_for_servers(&self) -> bool {
        self.duties.iter().any(|node| node.steps.delays_run())
    }

    /// Whether the node runs a program that reads and writes messages.
    pub(crate) fn has_command(&self, node: NodeId) -> bool {
        !self.duties[node.index()].command.words.is_empty()
    }
}

pub(crate) fn invalid(field: &'static str, message: impl Into<String>) -> OptionError {
    OptionError { field, message: message.into() }
}

fn isolation_checks(names: &[String]) -> Result<Vec<&'static Check>, OptionError> {
    let is_level = |check: &&Check| check.models == quorate_check::isolation::MODELS && check.models.contains(&Model::RwRegister);
    let unknown = |problem: String| {
        let levels: Vec<&str> = quorate_check::checks::CHECKS.iter().filter(is_level).map(|check| check.name).collect();
        invalid("consistency-models", format!("{problem}; write some of: {}", levels.join(", ")))
    };
    let find = |name: &String| {
        if let Some(reason) = describe_unchecked_model(name) {
            return Err(invalid("consistency-models", reason));
        }
        find_check_or_alias(name).filter(is_level).ok_or_else(|| unknown(format!("{name:?} is not an isolation level")))
    };
    if names.is_empty() { Err(unknown("the list is empty".to_string())) } else { names.iter().map(find).collect() }
}

/// Surplus names are dropped, so that shrinking can remove nodes.
fn node_names(mut names: Vec<String>, first_number: u64, count: u32) -> Result<Vec<String>, OptionError> {
    if names.is_empty() {
        return Ok((first_number..).take(count as usize).map(|number| format!("n{number}")).collect());
    }
    if names.len() < count as usize {
        return Err(invalid("node-names", format!("{} names are too few for {count} nodes", names.len())));
    }
    names.truncate(count as usize);
    let mut seen = ChunkSet::new();
    let is_taken = |name: &&String| crate::envelope::reserved_address(name).is_some() || !seen.insert(name.to_string());
    match names.iter().find(is_taken) {
        Some(name) => Err(invalid("node-names", format!("{name:?} is already the name of a node, a client or a service"))),
        None => Ok(names),
    }
}
