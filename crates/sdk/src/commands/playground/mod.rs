//! `quorate playground`: serves the page of `web/` on loopback. Each run takes place in a worker process, so that the page can stop
//! it, and so that neither a crash nor a lack of memory ends the server.

mod admission;
mod confinement;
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
use quorate_trace::internal::VIEWER_FILES;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use tiny_http::{Header, Method, Request, Response, Server};
use watch::Watch;

const PAGE_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

const HEADERS: [(&str, &str); 4] = [
    ("Cache-Control", "no-store"),
    ("X-Content-Type-Options", "nosniff"),
    ("X-Frame-Options", "DENY"),
    ("Cross-Origin-Resource-Policy", "same-origin"),
];

struct Site<'a> {
    address: Address,
    file: Option<&'a Path>,
    /// Taken at the start, because a rebuild unlinks the file of this process.
    executable: PathBuf,
    watch: Watch,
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
    let server = Server::from_listener(listener, None).map_err(|error| cannot_listen(&error))?;
    print(&format!("{}{}{}\n", site.address.url(), if fields.is_empty() { "" } else { "#" }, fragment(&fields)))?;
    print_to_stderr("Open this address in a browser. Ctrl-C ends the playground.\n");
    std::thread::scope(|scope| {
        loop {
            let request = server.recv().map_err(|error| cannot_listen(&error))?;
            // Without a thread, the request is dropped, which answers it with an error.
            drop(std::thread::Builder::new().spawn_scoped(scope, move || site.respond(request)));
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
    fn respond(&self, mut request: Request) {
        let content = match (self.address.admit(&request), request.method()) {
            (Ok(name), Method::Post) if name == "run" => match admission::read_body(&mut request) {
                Ok(body) => return worker::relay(&self.executable, &body, &self.watch, &mut request.into_writer()),
                Err(rejection) => Err(rejection),
            },
            (Ok(name), Method::Get) => {
                self.content(&name).map(|text| (media_type(&name), text)).ok_or(Rejection(404, "no such file"))
            }
            (Ok(_), _) => Err(Rejection(405, "this method is not allowed")),
            (Err(rejection), _) => Err(rejection),
        };
        let (status, (media_type, text)) = match content {
            Ok(content) => (200, content),
            Err(Rejection(status, reason)) => (status, ("text/plain", format!("{reason}\n"))),
        };
        let mut response = Response::from_data(text).with_status_code(status);
        for (name, value) in HEADERS.into_iter().chain([("Content-Type", &*format!("{media_type}; charset=utf-8"))]) {
            response.add_header(Header::from_bytes(name, value).expect("the headers are ASCII"));
        }
        // The page may have been closed.
        drop(request.respond(response));
    }

    /// No name is ever looked up on disk.
    fn content(&self, name: &str) -> Option<String> {
        let (files, name) = match name {
            "library.json" => return Some(library::library(self.file).to_string()),
            "version" => return Some(self.watch.version().to_string()),
            "" => (PAGE_FILES, "index.html"),
            "backend.js" => (PAGE_FILES, "native.js"),
            _ => name.strip_prefix("viewer/").map_or((PAGE_FILES, name), |name| (VIEWER_FILES, name)),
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
