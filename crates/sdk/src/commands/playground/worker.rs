//! Both ends of a worker: this program with the same command line, which answers one request. It reads the request as one line,
//! writes a line for each message, and ends with its children as soon as its standard input is closed.

use super::confinement::Confinement;
use super::watch::Watch;
use crate::flags::PlaygroundFlags;
use crate::loading::Loader;
use crate::terminal::{CliError, Status, print_raw, print_to_stderr};
use quorate_playground::answer::answer;
use quorate_playground::request::Request;
use serde_json::json;
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

const WORKER_VARIABLE: &str = "QUORATE_PLAYGROUND_WORKER";
/// These begin the worker's own lines. A user's protocol may print others.
const MESSAGE_MARK: &str = "\u{1e}message ";
const FILE_MARK: &str = "\u{1e}file ";
/// Only a write tells the server that the page no longer waits.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn is_this_process() -> bool {
    std::env::var_os(WORKER_VARIABLE).is_some()
}

pub(super) fn answer_request(loader: &Loader, flags: &PlaygroundFlags) -> Result<Status, CliError> {
    let line = io::stdin().lines().next().and_then(Result::ok).unwrap_or_default();
    std::thread::spawn(|| {
        drop(io::copy(&mut io::stdin(), &mut io::sink()));
        #[cfg(unix)]
        let _ = rustix::process::kill_process_group(rustix::process::getpid(), rustix::process::Signal::KILL);
        std::process::exit(4);
    });
    let request =
        Request::parse(line.as_bytes()).ok_or_else(|| CliError::Input("the request has no scenario text".to_string()))?;
    let watch = |path: &Path| drop(print_raw(&format!("{FILE_MARK}{}\n", path.display())));
    let mut emit = |message| drop(print_raw(&format!("{MESSAGE_MARK}{message}\n")));
    match Confinement::new(loader, flags, &request, &watch) {
        Ok(host) => answer(&host, &request, &mut emit),
        Err(error) => emit(json!({ "kind": "problems", "problems": [{ "text": error.reason() }] })),
    }
    Ok(Status::Held)
}

/// Sends each message of the worker as a chunk of the HTTP response.
pub(super) fn relay(executable: &Path, request: &[u8], watch: &Watch, connection: &mut dyn Write) {
    const HEAD: &str =
        "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n";
    // If the page has gone, each write fails, and nobody is left to tell.
    drop(connection.write_all(HEAD.as_bytes()));
    let mut send = |line: &str| {
        connection.write_all(format!("{:x}\r\n{line}\n\r\n", line.len() + 1).as_bytes()).and_then(|()| connection.flush())
    };
    let status = start(executable).and_then(|mut worker| {
        drop(forward(&mut worker, request, watch, &mut send));
        // Waiting closes the worker's input.
        worker.wait()
    });
    let last = match status {
        Ok(status) if status.success() => json!({ "kind": "done" }),
        Ok(status) => json!({ "kind": "crash", "message": format!("The run ended with {status}. The terminal may say why.") }),
        Err(error) => json!({ "kind": "crash", "message": format!("The run could not start: {error}.") }),
    };
    drop(send(&last.to_string()));
    drop(connection.write_all(b"0\r\n\r\n").and_then(|()| connection.flush()));
}

fn start(executable: &Path) -> io::Result<Child> {
    let mut command = Command::new(executable);
    command.args(std::env::args_os().skip(1)).env(WORKER_VARIABLE, "1").stdin(Stdio::piped()).stdout(Stdio::piped());
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    command.spawn()
}

fn forward(worker: &mut Child, request: &[u8], watch: &Watch, send: &mut dyn FnMut(&str) -> io::Result<()>) -> io::Result<()> {
    let (input, output) = worker.stdin.as_mut().zip(worker.stdout.take()).expect("both are piped");
    input.write_all(&Vec::from_iter(request.iter().copied().filter(|byte| *byte != b'\n').chain(*b"\n")))?;
    let (sender, lines) = sync_channel(16);
    std::thread::Builder::new().spawn(move || BufReader::new(output).split(b'\n').try_for_each(|line| sender.send(line).ok()))?;
    let mut probed_at = Instant::now();
    loop {
        if probed_at.elapsed() >= PROBE_INTERVAL {
            send("")?;
            probed_at = Instant::now();
        }
        let line = match lines.recv_timeout(PROBE_INTERVAL) {
            Ok(line) => line?,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        };
        let line = String::from_utf8_lossy(&line);
        if let Some((printed, message)) = line.split_once(MESSAGE_MARK) {
            print_to_stderr(printed);
            send(message)?;
        } else if let Some(path) = line.strip_prefix(FILE_MARK) {
            watch.add(Path::new(path));
        } else {
            print_to_stderr(&format!("{line}\n"));
        }
    }
}
