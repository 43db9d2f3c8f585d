//! `quorate playground`: serves the page of `web/` on loopback. Each run takes place in a worker process, so that the page can stop
//! it, and so that neither a crash nor a lack of memory ends the server.

mod admission;
mod confinement;
mod connection;
mod library;
mod watch;
mod worker;

use crate::built_in::bundle;
use crate::built_in::library::{display_name, is_built_in};
use crate::flags::PlaygroundFlags;
use crate::loading::{Loader, scenario_file};
use crate::running::playground::fragment;
use crate::terminal::{CliError, Status, print, print_to_stderr};
use admission::{Address, Rejection};
use connection::{Connection, Head};
use quorate_trace::html::VIEWER_FILES;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use watch::Watch;

const PAGE_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// Further connections wait until one of these ends. Each has a thread.
const CONNECTIONS_MAX: usize = 128;
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

struct Site<'a> {
    address: Address,
    file: Option<&'a Path>,
    /// Taken at the start, because a rebuild unlinks the file of this process.
    executable: PathBuf,
    watch: Watch,
}

enum Answer {
    /// The media type and the content.
    File(&'static str, String),
    /// The request for a worker.
    Run(Vec<u8>),
}

pub(crate) fn serve(loader: &Loader, flags: &PlaygroundFlags) -> Result<Status, CliError> {
    if worker::is_this_process() {
        return worker::answer_request(loader, flags);
    }
    let fields = opening_fields(flags)?;
    let port = flags.port.unwrap_or(0);
    let cannot_listen = |error: &dyn std::fmt::Display| CliError::System(format!("cannot listen on 127.0.0.1:{port}: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|error| cannot_listen(&error))?;
    let site = &Site {
        address: Address::new(listener.local_addr().map_err(|error| cannot_listen(&error))?.port())?,
        file: flags.file.as_deref(),
        executable: std::env::current_exe().map_err(|error| CliError::System(format!("cannot find this program: {error}")))?,
        watch: Watch::default(),
    };
    site.file.into_iter().chain([&*site.executable]).for_each(|path| site.watch.add(path));

    print(&format!("{}{}{}\n", site.address.url(), if fields.is_empty() { "" } else { "#" }, fragment(&fields)))?;
    print_to_stderr("Open this address in a browser. Ctrl-C ends the playground.\n");
    let open_count = &AtomicUsize::new(0);
    std::thread::scope(|scope| {
        loop {
            let has_room = open_count.load(Ordering::Relaxed) < CONNECTIONS_MAX;
            // An error, such as a lack of descriptors, ends when other connections do.
            let Some(Ok((stream, _))) = has_room.then(|| listener.accept()) else {
                std::thread::sleep(ACCEPT_PAUSE);
                continue;
            };
            open_count.fetch_add(1, Ordering::Relaxed);
            let serve = move || {
                site.serve(stream);
                open_count.fetch_sub(1, Ordering::Relaxed);
            };
            if std::thread::Builder::new().spawn_scoped(scope, serve).is_err() {
                open_count.fetch_sub(1, Ordering::Relaxed);
            }
        }
    })
}

/// The fields of the address that opens the run of the command line. A mistake within the file is left for the page to show.
fn opening_fields(flags: &PlaygroundFlags) -> Result<Vec<(&'static str, String)>, CliError> {
    let Some(file) = &flags.file else {
        return match bundle::get().files.is_empty() || !flags.set.is_empty() {
            true => Err(CliError::Input("name the scenario to open".to_string())),
            false => Ok(Vec::new()),
        };
    };
    if file == Path::new("-") || !is_built_in(file) && file.exists() && !file.is_file() {
        return Err(CliError::Input("the playground reads its scenario again and again; name an ordinary file".to_string()));
    }
    scenario_file::read(file)?;
    scenario_file::overrides(&flags.set)?;
    let mut fields = vec![("scenario", display_name(file))];
    fields.extend(flags.set.iter().map(|set| ("set", set.clone())));
    fields.extend(flags.seed.map(|seed| ("seed", seed.to_string())));
    fields.push(("view", "diagram".to_string()));
    Ok(fields)
}

impl Site<'_> {
    fn serve(&self, stream: TcpStream) {
        let Ok(mut connection) = Connection::new(stream) else { return };
        let Some(head) = connection.read_head() else { return };
        let (status, media_type, text) = match head.and_then(|head| self.answer(&head, &mut connection)) {
            Ok(Answer::Run(request)) => return worker::relay(&self.executable, &request, &self.watch, &mut connection.stream),
            Ok(Answer::File(media_type, text)) => (200, media_type, text),
            Err(Rejection(status, reason)) => (status, "text/plain", format!("{reason}\n")),
        };
        // The page may have been closed.
        drop(connection.respond(status, media_type, &text));
    }

    fn answer(&self, head: &Head, connection: &mut Connection) -> Result<Answer, Rejection> {
        let name = self.address.admit(head)?;
        match head.method.as_str() {
            "POST" if name == "run" => connection.read_body(admission::body_length(head)?).map(Answer::Run),
            "GET" => self.content(&name).map(|text| Answer::File(media_type(&name), text)).ok_or(Rejection(404, "no such file")),
            _ => Err(Rejection(405, "this method is not allowed")),
        }
    }

    /// No name is ever looked up on disk.
    fn content(&self, name: &str) -> Option<String> {
        let (files, name) = match name {
            "library.json" => return Some(library::library(self.file).to_string()),
            "version" => return Some(self.watch.version().to_string()),
            "" => (PAGE_FILES, "index.html"),
            "backend.js" => (PAGE_FILES, "native.js"),
            _ => name.strip_prefix("viewer/").map_or((PAGE_FILES, name), |name| (&VIEWER_FILES, name)),
        };
        files.iter().find(|(known, _)| *known == name).map(|(_, text)| text.to_string())
    }
}

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("" | "html") => "text/html",
        Some("js") => "text/javascript",
        Some("css") => "text/css",
        Some("svg") => "image/svg+xml",
        _ => "application/json",
    }
}
