//! What the nodes of one run share. Processes can be neither cloned nor compared, so they live here and not in the actors.

use crate::abort::{Abort, machine_error};
use crate::envelope::excerpt;
use crate::folders::TemporaryFolder;
use crate::foresight::Foresight;
use crate::input_watch;
use crate::inputs::Inputs;
use crate::integration::Test;
use crate::journal::Journal;
use crate::judge::format_time;
use crate::logging::print_note;
use crate::node::crashes::Remains;
use crate::node::start_up::StartUp;
use crate::node::{Life, Progression};
use crate::operator::FaultCommands;
use crate::options::Options;
use crate::own::Probing;
use crate::records::Records;
use crate::services::Services;
use crate::workloads::Clients;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::event_queries::{EventSource, Query};
use quorate_engine::fault::{Fault, TriggerEvent};
use quorate_engine::latency::RandomDuration;
use quorate_engine::setup::Setup;
use quorate_engine::{MessageKind, NodeId, Time};
use quorate_harness::hosted;
use quorate_host::CountingLoops;
use quorate_host::hosting::Observations;
use std::cell::{Cell, OnceCell, RefCell};
use std::io::ErrorKind;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const FIRST_PROGRESS: Duration = Duration::from_secs(20);

pub(crate) struct Shared {
    pub(crate) options: Options,
    pub(crate) seed: u64,
    pub(crate) is_traced: bool,
    /// The delay to and from a service: that of the network's default link.
    pub(crate) service_latency: RandomDuration,
    pub(crate) has_ordered_links: bool,
    /// Whether nothing keeps a message from arriving.
    pub(crate) is_faultless: bool,
    /// Whether a fault may erase a node's folder.
    pub(crate) has_wipes: bool,
    /// The kinds that the engine counts under. The names of most are not known yet.
    pub(crate) kind_slots: &'static [MessageKind],
    pub(crate) records: Records,
    pub(crate) loops: CountingLoops,
    pub(crate) observations: Rc<RefCell<Observations>>,
    /// The environment variables that programs have got.
    pub(crate) variables: RefCell<Inputs>,
    pub(crate) state: RefCell<State>,
    /// The real time after which to say how far the run is.
    next_progress: Cell<Duration>,
    /// Empty until a node starts. Follows `state`, so that the processes end before their folders are removed.
    site: OnceCell<Result<Site, Abort>>,
}

/// What the processes of a run need of the machine.
struct Site {
    /// The real time at which the run began.
    origin: Instant,
    folders: TemporaryFolder,
}

pub(crate) struct State {
    /// Whether `network.packets` gives all messages their headers.
    pub(crate) has_scenario_headers: bool,
    /// For each node, its process while it is up.
    pub(crate) lives: Vec<Option<Life>>,
    /// What each node's last crash lost, until its restart tells so.
    pub(crate) losses: ChunkMap<NodeId, String>,
    /// The unsynced changes that all power failures have lost.
    pub(crate) lost_change_count: u64,
    pub(crate) torn_write_count: u64,
    /// The times of each crashed node's files, until its next process starts.
    pub(crate) file_times: ChunkMap<NodeId, quorate_host::FileTimes>,
    pub(crate) remains: ChunkMap<NodeId, Remains>,
    pub(crate) foresight: Foresight,
    /// For each folder outside their disks, the first path that machines have changed, and the node that did.
    pub(crate) outside_paths: Vec<(NodeId, PathBuf)>,
    pub(crate) start_up: StartUp,
    pub(crate) clients: Clients,
    pub(crate) probing: Probing,
    pub(crate) services: Services,
    pub(crate) kinds: Kinds,
    pub(crate) tests: Vec<Test>,
    pub(crate) progression: Progression,
    pub(crate) faults: FaultCommands,
    /// `None` unless the caller has asked for the logs.
    pub(crate) journal: Option<Journal>,
    /// What the report adds to the evidence of the first violation.
    pub(crate) diagnosis: Option<String>,
    /// The number of lines that all nodes have been given.
    pub(crate) input_count: u64,
    pub(crate) error: Option<Abort>,
}

impl Shared {
    pub(crate) fn new(options: Options, clients: Clients, setup: &Setup, is_traced: bool, loops: CountingLoops) -> Shared {
        let kinds = Kinds::named_in(setup);
        Shared {
            seed: setup.seed,
            is_traced,
            service_latency: setup.network.links[0].latency.clone().into(),
            is_faultless: !setup.may_have_faults()
                && !options.has_fault_commands
                && setup.network.changes.is_empty()
                && setup
                    .network
                    .links
                    .iter()
                    .all(|link| link.loss.is_never() && link.bursts.is_none() && link.corruption.is_none()),
            has_ordered_links: setup.settings.ordered_links || setup.network.links[0].transport.is_tcp(),
            has_wipes: setup
                .faults
                .iter()
                .any(|planned| matches!(planned.fault, Fault::Wipe(_) | Fault::Leave(_) | Fault::Join(_))),
            kind_slots: kinds.slots(),
            records: Records::default(),
            loops,
            observations: Rc::new(
                Observations { opened: input_watch::is_watched().then(ChunkSet::new), ..Observations::default() }.into(),
            ),
            variables: RefCell::default(),
            state: RefCell::new(State {
                has_scenario_headers: setup.network.links.iter().any(|link| link.packets.is_some()),
                lives: (0..setup.nodes).map(|_| None).collect(),
                losses: ChunkMap::new(),
                lost_change_count: 0,
                torn_write_count: 0,
                file_times: ChunkMap::new(),
                remains: ChunkMap::new(),
                foresight: Foresight::default(),
                outside_paths: Vec::new(),
                start_up: StartUp::default(),
                clients,
                probing: Probing::default(),
                services: Services::default(),
                kinds,
                tests: Vec::new(),
                progression: Progression::default(),
                faults: FaultCommands::default(),
                journal: None,
                diagnosis: None,
                input_count: 0,
                error: None,
            }),
            options,
            next_progress: Cell::new(FIRST_PROGRESS),
            site: OnceCell::new(),
        }
    }

    fn site(&self) -> Result<&Site, Abort> {
        let create = || {
            // Files count as the nodes' own, with simulated times, only if they are younger than the first supervised process.
            if !self.options.is_real_time {
                drop(quorate_host::check_supervisor());
            }
            let folders = TemporaryFolder::create().map_err(|error| {
                Abort::Machine(format!(
                    "cannot create a folder for the nodes: {error}; set TMPDIR to a folder that can be written"
                ))
            })?;
            Ok(Site { origin: Instant::now(), folders })
        };
        self.site.get_or_init(create).as_ref().map_err(Abort::clone)
    }

    /// A storm of messages makes a run look stuck. This says on standard error what the nodes do, at doubling intervals.
    pub(crate) fn tell_progress(&self, input_count: u64, now: u64, line: &str) {
        let Some(Ok(site)) = self.site.get().filter(|_| input_count.is_multiple_of(1_024) && !self.options.is_real_time) else {
            return;
        };
        let (elapsed, reached) = (site.origin.elapsed(), format_time(Time(now)));
        if elapsed > self.next_progress.get() {
            self.next_progress.set(2 * elapsed);
            let (seed, seconds, line) = (self.seed, elapsed.as_secs(), excerpt(line.trim_end()));
            print_note(&format!(
                "note: after {seconds} s, seed {seed} is at {reached}; nodes have read {input_count} lines, such as\n  {line}\n"
            ));
        }
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        &self.options.node_names[node.index()]
    }

    pub(crate) fn origin(&self) -> Result<Instant, Abort> {
        Ok(self.site()?.origin)
    }

    pub(crate) fn folder(&self, node: NodeId) -> Result<PathBuf, Abort> {
        Ok(self.site()?.folders.path().join(node.to_string()))
    }

    pub(crate) fn erase_folder(&self, node: NodeId) -> Result<(), Abort> {
        match std::fs::remove_dir_all(self.folder(node)?) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(machine_error(node, &error)),
            _ => Ok(()),
        }
    }
}

/// The kinds of message of a run: the values of `type`, in the order in which they first occur.
pub(crate) struct Kinds(Vec<MessageKind>);

/// Further kinds are counted together.
const KINDS_MAX: usize = 64;
const NAME_LENGTH_MAX: usize = 40;

impl Kinds {
    /// Starts with the kinds that triggers, service times, delays, priorities and measures name, because the engine looks them up before the run.
    fn named_in(setup: &Setup) -> Kinds {
        let patterns = setup.settings.nemesis.iter().flat_map(|nemesis| &nemesis.kinds);
        let events = setup.faults.iter().filter_map(|fault| Some(fault.trigger.as_ref()?.event));
        let triggering = events.chain(patterns.flat_map(|kind| kind.events.iter().copied())).filter_map(|event| match event {
            TriggerEvent::Sent(name) | TriggerEvent::Received(name) => Some(name),
            _ => None,
        });
        let served = setup.hosts.iter().flat_map(|hosts| &hosts.services_by_kind).map(|service| service.kind);
        let served = served.chain(setup.settings.delays_by_kind.keys().chain(&setup.settings.priorities).copied());
        let selections = setup.settings.queries().iter().flat_map(Query::selections);
        let of_messages = selections.filter(|selection| selection.source == EventSource::Messages);
        let measured = of_messages.flat_map(|selection| selection.kinds.iter().flatten().copied());
        let names: ChunkSet<&str> = triggering
            .chain(served)
            .chain(measured)
            .filter(|name| *name != quorate_engine::setup::KindService::CLIENT_REQUEST)
            .collect();
        Kinds(names.into_iter().map(MessageKind::protocol).collect())
    }

    /// The known kinds, followed by unnamed ones.
    fn slots(&self) -> &'static [MessageKind] {
        intern_kinds([&self.0[..], &[MessageKind::protocol(""); KINDS_MAX]].concat())
    }

    /// The index of a `type`. Its name in reports has only plain characters.
    pub(crate) fn index_of(&mut self, body_type: Option<&str>) -> usize {
        let plain =
            |character: char| if character.is_ascii_alphanumeric() || "-.:".contains(character) { character } else { '_' };
        let name: String =
            body_type.filter(|name| !name.is_empty()).unwrap_or("untyped").chars().take(NAME_LENGTH_MAX).map(plain).collect();
        match self.0.iter().position(|kind| kind.name == name) {
            Some(index) => index,
            None if self.0.len() + 1 >= KINDS_MAX && name != "other" => self.index_of(Some("other")),
            None => {
                self.0.push(MessageKind::protocol(hosted::intern(&name)));
                self.0.len() - 1
            }
        }
    }

    pub(crate) fn all(&self) -> &[MessageKind] {
        &self.0
    }
}

/// Stores each distinct list once, until the process ends. An actor returns its kinds as a static list.
fn intern_kinds(kinds: Vec<MessageKind>) -> &'static [MessageKind] {
    static LISTS: Mutex<Vec<&[MessageKind]>> = Mutex::new(Vec::new());
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    let index = lists.iter().position(|list| *list == kinds).unwrap_or_else(|| {
        lists.push(kinds.leak());
        lists.len() - 1
    });
    lists[index]
}
