//! Starts the programs of a node in its folder.

use crate::abort::{Abort, machine_error};
use crate::cluster::Shared;
use crate::command::Command;
use crate::integration::{is_inside, list};
use crate::node::console;
use crate::options::invalid;
use crate::roles::{FILES, ROLE, Words, address_of, expand};
use quorate_engine::NodeId;
use quorate_engine::collections::ChunkSet;
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_harness::options::{OptionValue, Values};
use quorate_host::{Launch, MachineLaunch, Process};
use std::fs;
use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

impl Shared {
    /// The node's folder must exist.
    pub(crate) fn start_process(&self, node: NodeId, restarts: u32) -> Result<Box<dyn Process>, Abort> {
        let (options, duties, folder) = (&self.options, &self.options.duties[node.index()], self.folder(node)?);
        // No other draw of this stream uses a lane.
        let seed =
            |index| RandomStreams::from_seed(self.seed).stream(Purpose::Actor).draw_lane(node.0, restarts, u32::MAX - index);
        let (mut client, mut server) =
            (self.launch_of(node, &duties.command, seed(0))?, self.launch_of(node, &duties.server, seed(1))?);
        client.iter_mut().chain(&mut server).try_for_each(|launch| self.records.offer(self, node, restarts, launch))?;
        if let Some(client) = client.as_ref().filter(|_| options.is_real_time) {
            let process = quorate_host::start_in_real_time(client, self.origin()?);
            return process.map_err(|error| start_error(node, &duties.command, &error));
        }
        let (hosts, restart_after) = (self.hosts(), options.restart_after);
        let has_network = options.has_machines;
        let machine =
            MachineLaunch { has_network, hosts, index: node.index(), folder, seed: seed(2), client, server, restart_after };
        let mut machine = quorate_host::start_machine(&machine, &self.hosting(node)).map_err(|(launch, error)| match launch {
            Some(launch) => start_error(node, if launch.seed == seed(0) { &duties.command } else { &duties.server }, &error),
            None => machine_error(node, &error),
        })?;
        self.set_user(node, &mut *machine)?;
        Ok(machine)
    }

    /// How to start a program in the node's folder and environment. `None` if `program` is empty.
    pub(crate) fn launch_of(&self, node: NodeId, program: &Words, seed: u64) -> Result<Option<Launch>, Abort> {
        if program.words.is_empty() {
            return Ok(None);
        }
        let (options, duties) = (&self.options, &self.options.duties[node.index()]);
        let expanded = |list: &Words| list.words.iter().map(|word| self.expand(word, node)).collect::<Vec<_>>();
        let command = Command::resolve(&expanded(program), &options.folder, &expanded(&duties.environment), &duties.files.words);
        let Command { program, arguments, environment } = command.map_err(|reason| options.locating_error(program, reason))?;
        let launch =
            Launch { program, arguments, environment, folder: self.folder(node)?, seed, compute_limit: options.compute_limit };
        Ok(Some(self.finish_launch(launch, &duties.environment)))
    }

    pub(crate) fn hosts(&self) -> Vec<(String, Ipv4Addr)> {
        (0..).zip(&self.options.node_names).map(|(node, name)| (name.clone(), address_of(NodeId(node)))).collect()
    }

    pub(crate) fn set_user(&self, node: NodeId, machine: &mut dyn Process) -> Result<(), Abort> {
        let user = &self.options.duties[node.index()].steps.user;
        let Some(name) = user.words.first().filter(|_| !self.options.is_portable) else { return Ok(()) };
        console(machine).set_user(name).map_err(|_| {
            invalid(user.option, format!("this machine has no user {name:?}; create it, or write another such as \"nobody\""))
                .into()
        })
    }

    /// Only machines have variables.
    pub(crate) fn expand(&self, text: &str, node: NodeId) -> String {
        if self.options.has_machines {
            expand(text, node, &self.options.node_names, &self.options.roles)
        } else {
            text.to_string()
        }
    }

    /// Creates the node's folder, with its `files`.
    pub(crate) fn create_folder(&self, node: NodeId) -> Result<(), Abort> {
        let (files, folder) = (&self.options.duties[node.index()].files, self.folder(node)?);
        fs::create_dir_all(&folder).map_err(|error| machine_error(node, &error))?;
        let originals = Path::new(&self.options.folder);
        let unreadable = |path: &Path, error: io::Error| {
            invalid(
                files.option,
                format!("cannot read {}: {error}; name files beside the scenario", originals.join(path).display()),
            )
        };
        for name in files.words.iter().map(Path::new) {
            let mut paths = ChunkSet::new();
            list(originals, name, &mut paths).map_err(|error| unreadable(name, error))?;
            for path in paths.into_iter().filter(|path| self.is_copied(path)) {
                let (source, copy) = (originals.join(&path), folder.join(&path));
                if source.is_dir() {
                    fs::create_dir_all(copy).map_err(|error| machine_error(node, &error))?;
                    continue;
                }
                self.note_inputs([source.clone()]);
                let bytes = fs::read(&source).map_err(|error| unreadable(&path, error))?;
                let bytes =
                    String::from_utf8(bytes).map_or_else(|other| other.into_bytes(), |text| self.expand(&text, node).into());
                let written = fs::create_dir_all(copy.parent().unwrap_or(&folder)).and_then(|()| fs::write(&copy, bytes));
                // The files of a folder keep their permissions, because it may hold scripts and keys.
                let keep_permissions =
                    |()| if path == name { Ok(()) } else { fs::set_permissions(&copy, source.metadata()?.permissions()) };
                written.and_then(keep_permissions).map_err(|error| machine_error(node, &error))?;
            }
        }
        Ok(())
    }
}

/// The files in `folder` of which nodes get copies.
pub fn files_of_nodes(options: &Values, folder: &Path) -> Vec<PathBuf> {
    let mut found = ChunkSet::new();
    for (path, value) in options.iter() {
        if let OptionValue::Words(names) = value
            && (path == FILES || path.starts_with(ROLE) && path.ends_with(FILES))
        {
            // The run reports a path that cannot be read.
            names.iter().filter(|name| is_inside(name)).for_each(|name| drop(list(folder, Path::new(name), &mut found)));
        }
    }
    found.iter().map(|path| folder.join(path)).filter(|path| path.is_file()).collect()
}

pub(crate) fn start_error(node: NodeId, program: &Words, error: &io::Error) -> Abort {
    const ENOEXEC: i32 = 8;
    const ERROR_BAD_EXE_FORMAT: i32 = 193;
    let cannot_start = |reason: &str| invalid(program.option, format!("cannot start {}: {reason}", program.words[0])).into();
    match error.kind() {
        ErrorKind::NotFound => {
            cannot_start("the interpreter that it names is missing; check its #! line, and that its lines end in LF")
        }
        ErrorKind::PermissionDenied | ErrorKind::InvalidInput => cannot_start(&error.to_string()),
        _ if cfg!(unix) && error.raw_os_error() == Some(ENOEXEC) => {
            cannot_start("it is no program for this machine; a script needs a first line such as #!/usr/bin/env python3")
        }
        _ if cfg!(windows) && error.raw_os_error() == Some(ERROR_BAD_EXE_FORMAT) => {
            cannot_start("it is no program for Windows; name the interpreter of a script before it")
        }
        _ => machine_error(node, error),
    }
}
