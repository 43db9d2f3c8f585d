//! Splits the lines that web servers write into cells.

use super::dates::is_date;
use super::{Cell, Diagnostic, Repeated, cell_in};

/// A log shows its format within this many lines.
const FIRST_LINES: usize = 20;

/// The names of the cells of [`split_request`].
pub(super) const REQUEST_COLUMNS: [&str; 6] = ["client", "time", "method", "path", "status", "response_bytes"];

/// Splits a line of the Common or Combined Log Format: `::1 - - [10/Oct/2000:13:55:36 -0700] "GET /a HTTP/1.0" 200 2326`.
pub(super) fn split_request<'a>(text: &'a str, line: &'a str) -> Option<[Cell<'a>; 6]> {
    let (before, rest) = line.split_once(" [")?;
    let (time, rest) = rest.split_once("] \"")?;
    let (request, rest) = rest.split_once("\" ")?;
    let (mut request, mut response) = (request.split_whitespace(), rest.split_whitespace());
    let method = request.next().filter(|method| method.bytes().all(|byte| byte.is_ascii_uppercase()))?;
    let parts = [before.split(' ').next()?, time, method, request.next()?, response.next()?, response.next()?];
    Some(parts.map(|part| cell_in(text, part)))
}

pub(crate) fn is_access_log(text: &str) -> bool {
    text.lines().take(FIRST_LINES).any(|line| split_request(text, line).is_some_and(|cells| is_date(cells[1].text)))
}

/// Calls `visit` for each request of an access log.
pub(super) fn for_each_request<'a>(
    text: &'a str,
    warnings: &mut Vec<Diagnostic>,
    mut visit: impl FnMut(&[Cell<'a>]) -> Result<(), Diagnostic>,
) -> Result<(), Diagnostic> {
    let mut skipped = Repeated::default();
    for line in text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')) {
        match split_request(text, line) {
            Some(cells) => visit(&cells)?,
            None => skipped.add(|| cell_in(text, line).diagnostic("this line has no request such as \"GET /\", and is skipped")),
        }
    }
    warnings.extend(skipped.into_warning());
    Ok(())
}
