//! Admits only the requests of the page that the user opened. Other users of the machine lack the secret, other sites have another
//! `Origin`, and a name that an attacker resolves to 127.0.0.1 has another `Host`.

use crate::terminal::CliError;
use quorate_lab::text::SOURCE_BYTES_MAX;
use sha2::{Digest, Sha256};
use std::io::Read;
use tiny_http::{Method, Request};

/// JSON needs two bytes for each quote and line end of a scenario.
const BODY_BYTES_MAX: usize = 2 * SOURCE_BYTES_MAX;

/// An HTTP status and its reason.
pub(super) struct Rejection(pub(super) u16, pub(super) &'static str);

pub(super) struct Address {
    port: u16,
    secret: String,
}

impl Address {
    pub(super) fn new(port: u16) -> Result<Address, CliError> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes).map_err(|error| CliError::System(format!("cannot draw a secret: {error}")))?;
        Ok(Address { port, secret: format!("{:032x}", u128::from_le_bytes(bytes)) })
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}/{}/", self.port, self.secret)
    }

    /// Returns the rest of the path after the secret.
    pub(super) fn admit(&self, request: &Request) -> Result<String, Rejection> {
        let values = |name: &'static str| {
            Vec::from_iter(request.headers().iter().filter(|header| header.field.equiv(name)).map(|header| header.value.as_str()))
        };
        let port = if self.port == 80 { String::new() } else { format!(":{}", self.port) };
        let host = match values("Host")[..] {
            [host] if matches!(host.strip_suffix(&port), Some("127.0.0.1" | "localhost")) => host,
            _ => return Err(Rejection(403, "this is not the playground's host and port")),
        };
        match values("Origin")[..] {
            [] if *request.method() == Method::Get => {}
            [origin] if origin.strip_prefix("http://") == Some(host) => {}
            _ => return Err(Rejection(403, "the request does not come from the playground's page")),
        }
        match request.url().strip_prefix('/').and_then(|path| path.split_once('/')) {
            // The time that comparing hashes takes says nothing about the secret.
            Some((secret, name)) if Sha256::digest(secret) == Sha256::digest(&self.secret) => Ok(name.to_string()),
            _ => Err(Rejection(403, "open the whole address that the command has printed")),
        }
    }
}

pub(super) fn read_body(request: &mut Request) -> Result<Vec<u8>, Rejection> {
    let length = request.body_length().ok_or(Rejection(411, "the request must state its length"))?;
    if length > BODY_BYTES_MAX {
        return Err(Rejection(413, "the request is too large"));
    }
    let mut body = Vec::new();
    request.as_reader().take(length as u64).read_to_end(&mut body).map_err(|_| Rejection(400, "the request is incomplete"))?;
    Ok(body)
}
