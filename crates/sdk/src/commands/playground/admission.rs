//! Admits only the requests of the page that the user opened. Other users of the machine lack the secret, other sites have another
//! `Origin`, and a name that an attacker resolves to 127.0.0.1 has another `Host`.

use super::connection::Head;
use crate::terminal::CliError;
use quorate_scenario::text::SOURCE_BYTES_MAX;
use sha2::{Digest, Sha256};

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
    pub(super) fn admit(&self, head: &Head) -> Result<String, Rejection> {
        let port = if self.port == 80 { String::new() } else { format!(":{}", self.port) };
        let host = match head.values("Host")[..] {
            [host] if matches!(host.strip_suffix(&port), Some("127.0.0.1" | "localhost")) => host,
            _ => return Err(Rejection(403, "this is not the playground's host and port")),
        };
        match head.values("Origin")[..] {
            [] if head.method == "GET" => {}
            [origin] if origin.strip_prefix("http://") == Some(host) => {}
            _ => return Err(Rejection(403, "the request does not come from the playground's page")),
        }
        match head.path.strip_prefix('/').and_then(|path| path.split_once('/')) {
            // The time that comparing hashes takes says nothing about the secret.
            Some((secret, name)) if Sha256::digest(secret) == Sha256::digest(&self.secret) => Ok(name.to_string()),
            _ => Err(Rejection(403, "open the whole address that the command has printed")),
        }
    }
}

pub(super) fn body_length(head: &Head) -> Result<usize, Rejection> {
    let stated = match head.values("Content-Length")[..] {
        [length] if head.values("Transfer-Encoding").is_empty() => length.parse::<u64>().ok(),
        _ => None,
    };
    let length = stated.ok_or(Rejection(411, "the request must state its length"))?;
    usize::try_from(length).ok().filter(|length| *length <= BODY_BYTES_MAX).ok_or(Rejection(413, "the request is too large"))
}
