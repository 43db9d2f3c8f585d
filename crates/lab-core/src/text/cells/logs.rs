//! Splits the lines that `ping` and web servers write into cells.

use super::dates::is_date;
use super::{Cell, Diagnostic, Repeated, offset_in};
use crate::units::quoted;

/// A log shows its format within this many lines.
const FIRST_LINES: usize = 20;

/// The names of the cells of [`split_request`].
pub(super) const REQUEST_COLUMNS: [&str; 6] = ["client", "time", "method", "path", "status", "response_bytes"];

fn cell_in<'a>(text: &'a str, part: &'a str) -> Cell<'a> {
    let start = offset_in(text, part);
    Cell { text: part, span: start..start + part.len() }
}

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

/// Finds the round trip in a reply to `ping`, in any language: `time=4.1 ms`, `Zeit=4ms` or `time<1ms`. Also returns whether it is
/// only a bound. The statistics at the end have a space before their `=`.
fn find_round_trip(line: &str) -> Option<(&str, bool)> {
    line.match_indices(['=', '<']).find_map(|(offset, sign)| {
        let value = &line[offset + 1..];
        let after_number = value.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || c == ',');
        let rest = after_number.trim_start().strip_prefix("ms")?;
        let is_reply = line[..offset].ends_with(char::is_alphabetic) && after_number.len() < value.len();
        is_reply.then(|| (&value[..value.len() - rest.len()], sign == "<"))
    })
}

/// The round trips in the output of `ping`, or `None` for any other text.
pub(crate) fn ping_times<'a>(text: &'a str, warnings: &mut Vec<Diagnostic>) -> Option<Vec<Cell<'a>>> {
    let is_reply =
        |line: &str| ["ttl=", "TTL=", "seq=", " from "].iter().any(|word| line.contains(word)) && find_round_trip(line).is_some();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.clone().any(is_reply).then_some(())?;
    let (mut times, mut bounds, mut losses) = (Vec::new(), Repeated::default(), Repeated::default());
    for line in lines.filter(|line| !line.contains("DUP!")) {
        if let Some((time, is_bound)) = find_round_trip(line) {
            let time = cell_in(text, time);
            if is_bound {
                bounds.add(|| {
                    time.diagnostic(format!("this round trip is only known to be below {0}, and counts as {0}", time.text))
                });
            }
            times.push(time);
        } else if let Some(loss) =
            line.split([' ', '(']).find(|word| word.ends_with('%') && word.contains(|c| ('1'..='9').contains(&c)))
        {
            let message =
                format!("ping lost {} of its packets, which have no samples; to lose messages, set network.loss", quoted(loss));
            losses.add(|| cell_in(text, loss).diagnostic(message));
        }
    }
    warnings.extend([bounds, losses].into_iter().filter_map(Repeated::into_warning));
    Some(times)
}
