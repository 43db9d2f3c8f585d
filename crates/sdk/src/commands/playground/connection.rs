//! One HTTP request and its response. Each has a connection of its own, with limits on size and time, so that no client can hold the
//! server's memory or threads.

use super::admission::Rejection;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// Browsers send the cookies of every server on the same host.
const HEAD_BYTES_MAX: usize = 256 << 10;
const HEADERS_MAX: usize = 100;
/// The time for a whole request, and for each write.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the rest of a refused request is read, so that closing does not discard the response.
const LINGER: Duration = Duration::from_secs(1);

const RESPONSE_HEADERS: &str = "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\n\
                                Cross-Origin-Resource-Policy: same-origin\r\nConnection: close\r\n";

pub(super) struct Head {
    pub(super) method: String,
    pub(super) path: String,
    headers: Vec<(String, String)>,
}

impl Head {
    pub(super) fn values(&self, name: &str) -> Vec<&str> {
        self.headers.iter().filter(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str()).collect()
    }
}

pub(super) struct Connection {
    pub(super) stream: TcpStream,
    deadline: Instant,
    /// What has been read, and not yet used.
    received: Vec<u8>,
}

impl Connection {
    pub(super) fn new(stream: TcpStream) -> io::Result<Connection> {
        stream.set_write_timeout(Some(PATIENCE))?;
        stream.set_nodelay(true)?;
        Ok(Connection { stream, deadline: Instant::now() + PATIENCE, received: Vec::new() })
    }

    /// `None` if the client has sent nothing, as a browser does on a connection that it opens in advance.
    pub(super) fn read_head(&mut self) -> Option<Result<Head, Rejection>> {
        self.receive().ok()?;
        loop {
            match parse_head(&self.received) {
                Ok(Some((head, length))) => {
                    self.received.drain(..length);
                    return Some(Ok(head));
                }
                Ok(None) => {}
                Err(rejection) => return Some(Err(rejection)),
            }
            if let Err(rejection) = self.receive() {
                return Some(Err(rejection));
            }
        }
    }

    pub(super) fn read_body(&mut self, length: usize) -> Result<Vec<u8>, Rejection> {
        while self.received.len() < length {
            self.receive()?;
        }
        self.received.truncate(length);
        Ok(std::mem::take(&mut self.received))
    }

    pub(super) fn respond(mut self, status: u16, media_type: &str, text: &str) -> io::Result<()> {
        let content = format!("Content-Type: {media_type}; charset=utf-8\r\nContent-Length: {}", text.len());
        self.stream.write_all(format!("HTTP/1.1 {status} \r\n{RESPONSE_HEADERS}{content}\r\n\r\n{text}").as_bytes())?;
        self.stream.shutdown(Shutdown::Write)?;
        self.deadline = Instant::now() + LINGER;
        while self.receive().is_ok() {
            self.received.clear();
        }
        Ok(())
    }

    fn receive(&mut self) -> Result<(), Rejection> {
        let mut buffer = [0; 16 << 10];
        let time_left = self.deadline.saturating_duration_since(Instant::now());
        // A timeout of zero is an error.
        match self.stream.set_read_timeout(Some(time_left)).and_then(|()| self.stream.read(&mut buffer)) {
            Ok(0) => Err(Rejection(400, "the request is incomplete")),
            Ok(length) => {
                self.received.extend_from_slice(&buffer[..length]);
                Ok(())
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(()),
            Err(_) => Err(Rejection(408, "the request has taken too long")),
        }
    }
}

/// Returns the head and its length in bytes, or `None` if more must follow.
fn parse_head(bytes: &[u8]) -> Result<Option<(Head, usize)>, Rejection> {
    const TOO_LARGE: Rejection = Rejection(431, "the headers are too large; delete the cookies of this host");
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let length = match request.parse(&bytes[..bytes.len().min(HEAD_BYTES_MAX)]) {
        Ok(httparse::Status::Complete(length)) => length,
        Ok(httparse::Status::Partial) if bytes.len() < HEAD_BYTES_MAX => return Ok(None),
        Ok(httparse::Status::Partial) | Err(httparse::Error::TooManyHeaders) => return Err(TOO_LARGE),
        Err(_) => return Err(Rejection(400, "this is no HTTP request")),
    };
    let to_pair = |header: &httparse::Header<'_>| (header.name.to_string(), String::from_utf8_lossy(header.value).into_owned());
    let head = Head {
        method: request.method.unwrap_or_default().to_string(),
        path: request.path.unwrap_or_default().to_string(),
        headers: request.headers.iter().map(to_pair).collect(),
    };
    Ok(Some((head, length)))
}
