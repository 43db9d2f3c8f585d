//! Starts the programs of a node in its folder.

use crate::abort::{Abort, machine_error};
use crate::cluster::Shared;
use crate::command::Command;
use crate::integration::Test;
use crate::options::invalid;
use crate::roles::{Words, address_of, expand};
use quorate_engine::NodeId;
use quorate_engine::random::{Purpose, RandomStreams};
use quorate_host::{Launch, MachineLaunch, Process};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

impl Shared {
    pub(crate) fn start_process(&self, node: NodeId, restarts: u32, all_tests: &[Test]) -> Result<Box<dyn Process>, Abort> {
        let (options, duties, folder) = (&self.options, &self.options.duties[node.index()], self.folder(node)?);
        // No other draw of this stream uses a lane.
        let seed =
            |index| RandomStreams::from_seed(self.seed).stream(Purpose::Actor).draw_lane(node.0, restarts, u32::MAX - index);
        let expanded = |list: &Words| list.words.iter().map(|word| self.expand(word, node)).collect::<Vec<_>>();
        let launch = |program: &Words, seed: u64| {
            let resolve =
                || Command::resolve(&expanded(program), &options.folder, &expanded(&duties.environment), &duties.files.words);
            let command =
                (!program.words.is_empty()).then(resolve).transpose().map_err(|reason| invalid(program.option, reason))?;
            Ok::<_, Abort>(command.map(|Command { program, arguments, environment }| Launch {
                program,
                arguments,
                environment,
                folder: folder.clone(),
                seed,
                compute_limit: options.compute_limit,
            }))
        };
        let (mut client, mut server) = (launch(&duties.command, seed(0))?, launch(&duties.server, seed(1))?);
        client.iter_mut().chain(&mut server).try_for_each(|launch| self.records.offer(self, node, restarts, launch))?;
        if !folder.exists() {
            self.create_folder(node, &folder)?;
        }
        if let Some(client) = client.as_ref().filter(|_| !options.has_machines) {
            let process = match options.is_real_time {
                true => quorate_host::start_in_real_time(client, self.origin()?),
                false => quorate_host::start_supervised(client),
            };
            return process.map_err(|error| start_error(node, &duties.command, &error));
        }
        let hosts = (0..).zip(&options.node_names).map(|(node, name)| (name.clone(), address_of(NodeId(node)))).collect();
        let restart_after = options.restart_after;
        let mut tests = self.launch_tests(all_tests, node)?;
        tests.iter_mut().try_for_each(|test| self.records.offer(self, node, restarts, &mut test.launch))?;
        let machine = MachineLaunch { hosts, index: node.index(), folder, seed: seed(2), client, server, restart_after };
        quorate_host::start_machine_with_tests(&machine, &tests).map_err(|(launch, error)| match launch {
            Some(launch) => {
                let test = tests.iter().find(|test| test.launch.seed == launch.seed);
                let duty = if launch.seed == seed(0) { &duties.command } else { &duties.server };
                start_error(node, test.map_or(duty, |test| &all_tests[test.id].client), &error)
            }
            None => machine_error(node, &error),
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

    fn create_folder(&self, node: NodeId, folder: &Path) -> Result<(), Abort> {
        let files = &self.options.duties[node.index()].files;
        fs::create_dir_all(folder).map_err(|error| machine_error(node, &error))?;
        for name in &files.words {
            let (source, copy) = (Path::new(&self.options.folder).join(name), folder.join(name));
            let bytes = fs::read(&source).map_err(|error| {
                invalid(files.option, format!("cannot read {}: {error}; name files beside the scenario", source.display()))
            })?;
            let bytes = String::from_utf8(bytes).map_or_else(|other| other.into_bytes(), |text| self.expand(&text, node).into());
            let written = fs::create_dir_all(copy.parent().unwrap_or(folder)).and_then(|()| fs::write(&copy, bytes));
            written.map_err(|error| machine_error(node, &error))?;
        }
        Ok(())
    }
}

fn start_error(node: NodeId, program: &Words, error: &io::Error) -> Abort {
    const ENOEXEC: i32 = 8;
    let cannot_start = |reason: &str| invalid(program.option, format!("cannot start {}: {reason}", program.words[0])).into();
    match error.kind() {
        ErrorKind::NotFound => {
            cannot_start("the interpreter that it names is missing; check its #! line, and that its lines end in LF")
        }
        ErrorKind::PermissionDenied | ErrorKind::InvalidInput => cannot_start(&error.to_string()),
        _ if cfg!(unix) && error.raw_os_error() == Some(ENOEXEC) => {
            cannot_start("it is no program for this machine; a script needs a first line such as #!/usr/bin/env python3")
        }
        _ => machine_error(node, error),
    }
}
