//! Runs the option `setup`, which fills a node's folder before its first start.
//!
//! The setup runs on a machine of its own, whose seed depends only on the node. The node always starts from a copy of the stored
//! result, so a run cannot tell whether the cache had it.

use super::cache::{Entry, Traces, fingerprint};
use super::tree::{Tree, digest};
use crate::abort::{Abort, machine_error};
use crate::cluster::Shared;
use crate::command::search_folders;
use crate::integration::Progress;
use crate::launch::start_error;
use crate::logging::print_note_once;
use crate::node::{console, describe_failure};
use crate::options::invalid;
use crate::roles::node_at;
use quorate_engine::NodeId;
use quorate_engine::time::{Nanos, SECOND};
use quorate_host::storage::Storage;
use quorate_host::{Clocks, Launch, MachineLaunch, Next, Process, TestEnd, TestLaunch};
use std::io;
use std::path::{Path, PathBuf};

const TIMEOUT: Nanos = 300 * SECOND;
/// The setup's wall clock, relative to the start of a run. Nothing that it dates lies in the server's future.
const WALL_CLOCK_START: i64 = -3_600 * SECOND as i64;

impl Shared {
    /// The node's folder must have its `files`.
    pub(crate) fn set_up(&self, node: NodeId) -> Result<Traces, Abort> {
        let steps = &self.options.duties[node.index()].steps;
        let Some(launch) = self.launch_of(node, &steps.setup, node.0.into())? else { return Ok(Traces::default()) };
        let (folder, failed) = (launch.folder.clone(), |error: io::Error| machine_error(node, &error));
        let key = self.cache_key(node, &launch).map_err(failed)?;
        let own_entry = || Entry::at(folder.with_extension("setup"));
        let entry = Entry::of_user(&key).map_or_else(own_entry, Ok).map_err(failed)?;
        if let Some((files, traces, opened)) = entry.load() {
            self.note_inputs(opened);
            return files.copy_to(&folder).map(|()| traces).map_err(failed);
        }
        let (traces, mut inputs) = self.run_setup(node, launch)?;
        // A file beside the node's folder vanishes with the run. The report names it.
        if traces.outside_paths.iter().any(|path| path.is_relative()) {
            return Ok(traces);
        }
        inputs.extend(traces.outside_paths.iter().map(|path| (path.clone(), false)));
        // This name differs between runs.
        let run_name = folder.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        let files = Tree::of(&folder).map_err(failed)?;
        if let Some(path) = files.find(&run_name).map_err(failed)? {
            let (option, path) = (steps.setup.option, quorate_check::visible::one_line(&path.to_string_lossy()).into_owned());
            let note = format!("note: {option} is not cached, because {path} names the node's folder; use relative paths\n");
            print_note_once(option, &note);
            return Ok(traces);
        }
        let is_simulated = |path: &Path| ["/proc", "/sys", "/dev"].iter().any(|root| path.starts_with(root));
        inputs.retain(|(path, _)| !is_simulated(path) && path.iter().all(|part| *part != *run_name));
        entry.store(&files, &traces, &inputs).and_then(|stored| stored.copy_to(&folder)).map_err(failed)?;
        Ok(traces)
    }

    /// Covers all that the setup is given, and the supervisor that runs it.
    fn cache_key(&self, node: NodeId, launch: &Launch) -> io::Result<String> {
        let Launch { program, arguments, environment, folder, .. } = launch;
        let (user, names) = (&self.options.duties[node.index()].steps.user.words, &self.options.node_names);
        let programs = [&std::env::current_exe()?, program].map(|path| fingerprint(path, true));
        let (files, temporary) = (Tree::of(folder)?.digest()?, std::env::temp_dir());
        // An own path may be relative to the scenario's folder, which may be relative to the working directory.
        let disk = (self.disk_settings(node), std::path::absolute(Path::new(".").join(&self.options.folder))?);
        let given = (
            node.0,
            names,
            user,
            program,
            programs,
            arguments,
            (environment, self.options.has_fixed_paths.then(search_folders)),
            files,
            temporary,
            disk,
            self.options.is_portable,
            self.options.shows_real_folder,
        );
        Ok(digest(format!("{given:?}").as_bytes()))
    }

    /// Also returns the setup's [`quorate_host::Console::inputs`].
    fn run_setup(&self, node: NodeId, launch: Launch) -> Result<(Traces, Vec<(PathBuf, bool)>), Abort> {
        let (setup, folder) = (&self.options.duties[node.index()].steps.setup, launch.folder.clone());
        let failed = |error: io::Error| machine_error(node, &error);
        let machine = MachineLaunch {
            has_network: true,
            hosts: self.hosts(),
            index: node.index(),
            folder: folder.clone(),
            seed: launch.seed,
            client: None,
            server: None,
            restart_after: None,
        };
        let mut machine = quorate_host::start_machine(&machine, &self.hosting(node)).map_err(|(_, error)| failed(error))?;
        machine.share_loops(&self.loops);
        self.set_user(node, &mut *machine)?;
        self.set_up_storage(node, storage(&mut *machine))?;
        console(&mut *machine).watch_inputs();
        let test = TestLaunch { id: 0, launch, start: 0, timeout: Some(TIMEOUT) };
        console(&mut *machine).start_test(&test).map_err(|error| start_error(node, setup, &error))?;
        let (mut progress, mut lines, mut now, mut called_peer) = (Progress::default(), Vec::new(), 0, None);
        let end = loop {
            let slice = machine.run(Clocks { monotonic: now, wall: WALL_CLOCK_START + now as i64 }).map_err(failed)?;
            self.require_fixed_folder()?;
            for test in machine.take_test_slices() {
                lines.extend(progress.add(&test, now, &folder.to_string_lossy()));
            }
            if let Some(flood) = progress.output.flood(self.options.lines_per_second_max) {
                break Some(flood);
            }
            if let Some((_, end)) = &progress.end {
                break (*end != TestEnd::Passed).then(|| describe_failure(end, TIMEOUT));
            }
            called_peer = called_peer.or(slice.packets.first().map(|packet| node_at(*packet.destination.ip())));
            slice.sync.into_iter().for_each(|sync| machine.finish_sync(sync, true));
            now = match slice.next {
                Next::Sleeps(until) if slice.sync.is_none() => until,
                _ => slice.until,
            };
        };
        let Some(failure) = end else {
            let outside_paths = storage(&mut *machine).take_outside_paths();
            return Ok((Traces { lines, outside_paths }, console(&mut *machine).inputs()));
        };
        let remedy = called_peer.map(|peer| format!("; a setup runs alone and cannot reach {}, but clone can", self.name(peer)));
        let refuses_root = self.options.duties[node.index()].steps.user.words.is_empty() && progress.quote().contains("as root");
        let remedy = remedy.or(refuses_root.then(|| "; if it refuses root, write user = \"nobody\"".to_string()));
        let (name, remedy) = (self.name(node), remedy.unwrap_or_default());
        let message = format!("on {name}, {} {failure}{remedy}{}", setup.words[0], progress.quote());
        self.options.refuse_missing(&message)?;
        Err(invalid(setup.option, message).into())
    }
}

fn storage(machine: &mut dyn Process) -> &mut dyn Storage {
    machine.storage().expect("a setup runs on a machine")
}
