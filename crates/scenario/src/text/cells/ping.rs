//! Reads the output of `ping`, in any language: the round trips, and the packets that were lost.

use super::{Cell, Diagnostic, Repeated, cell_in};
use crate::numbers::{format_count, format_number};
use quorate_engine::collections::ChunkSet;
use std::net::IpAddr;

/// What ends the number of a round trip. Spanish Windows cuts `<1ms` short.
const MILLISECONDS: [&str; 6] = ["ms", "мс", "毫秒", "ミリ秒", "밀리초", "m "];
const LOSS_WORDS: [&str; 3] = ["timed out", "timeout", "unreachable"];
const UNDECODED: char = char::REPLACEMENT_CHARACTER;
/// A sequence number that falls by more than this has wrapped around, or belongs to a new session.
const REORDERING_MAX: u64 = 100;

/// The round trips, as numbers of milliseconds. `None` for a text that `ping` has not written.
pub(crate) fn read_round_trips<'a>(text: &'a str, warnings: &mut Vec<Diagnostic>) -> Option<Vec<Cell<'a>>> {
    is_output(text).then_some(())?;
    let lines = Vec::from_iter(lines_of(text));
    let mut reader = Reader { text, ..Reader::default() };
    for (index, line) in lines.iter().enumerate() {
        // A script may print a time for a lost packet too.
        match find_round_trip(line).filter(|_| has_ttl(line) || !reports_loss(line)) {
            Some((time, is_bound)) => reader.add_reply(line, time, is_bound),
            None => reader.add_other(line, lines.get(index + 1).copied().unwrap_or_default()),
        }
    }
    Some(reader.finish(warnings))
}

/// Whether `ping` has written the text.
pub(crate) fn is_output(text: &str) -> bool {
    let has_source = |line: &str| is_from_host(line) || line.contains("seq=") || line.contains(" from ");
    let is_reply = |line: &str| line.contains(['=', '<']) && has_source(line) && find_round_trip(line).is_some();
    lines_of(text).any(|line| is_reply(line) || find_unnamed_round_trip(line).is_some())
}

fn lines_of(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim_start().starts_with('#') && !line.contains("DUP!"))
}

fn reports_loss(line: &str) -> bool {
    let lowercase = line.to_lowercase();
    LOSS_WORDS.iter().any(|word| lowercase.contains(word))
}

/// The error for a text that has replies, but none with a round trip.
pub(crate) fn unreadable_reply(text: &str) -> Option<Diagnostic> {
    let message = "this output of ping has no round trip that can be read; write one in each line, such as 12.5ms";
    text.lines().find(|line| has_ttl(line)).map(|line| cell_in(text, line).diagnostic(message))
}

#[derive(Default)]
struct Reader<'a> {
    text: &'a str,
    times: Vec<Cell<'a>>,
    session: Session<'a>,
    /// The packets of the sessions that have ended.
    sent: u64,
    lost: u64,
    hosts: ChunkSet<IpAddr>,
    /// The first reply of a second host.
    other_host: Option<&'a str>,
    /// Whether the clock has gone back since the last reply. The next one then has the time 0 in place of a negative one.
    has_clock_jumped: bool,
    bounds: Repeated,
    skipped: Repeated,
}

/// One call of `ping`, before its statistics.
#[derive(Default)]
struct Session<'a> {
    /// With its first line, it is known to count from 0 or 1.
    has_start: bool,
    reply_count: u64,
    answered: ChunkSet<u64>,
    unanswered: ChunkSet<u64>,
    /// The lines that report a loss without a sequence number.
    timeout_count: u64,
    /// The lines after the first reply that are not understood, each with the number of replies before it.
    unknown: Vec<(&'a str, u64)>,
}

impl<'a> Reader<'a> {
    fn add_reply(&mut self, line: &'a str, time: &'a str, is_bound: bool) {
        let time = cell_in(self.text, time);
        if is_bound {
            self.bounds.add(|| {
                time.diagnostic(format!("this round trip is only known to be below {0}ms, and counts as {0}ms", time.text))
            });
        }
        let is_zero = time.text.bytes().all(|byte| b"0.,".contains(&byte));
        if std::mem::take(&mut self.has_clock_jumped) && is_zero {
            self.skipped.add(|| time.diagnostic("the clock went back during this round trip, so it is skipped"));
        } else {
            self.times.push(time);
        }
        if line.matches("seq=").count() > 1 {
            self.skipped
                .add(|| cell_in(self.text, line).diagnostic("this line has parts of several replies, and only one is read"));
        }
        if sequence_number(line).is_some_and(|number| self.session.answered.contains(&number) || self.session.is_far_past(number))
        {
            self.end_session(None);
        }
        self.session.answered.extend(sequence_number(line));
        self.session.reply_count += 1;
        self.hosts.extend(find_address(line));
        if self.hosts.len() > 1 {
            self.other_host.get_or_insert(line);
        }
    }

    fn add_other(&mut self, line: &'a str, next_line: &str) {
        let lowercase = line.to_lowercase();
        let has_share = line.contains('%') || next_line.contains('%');
        if lowercase.contains("time of day goes back") {
            self.has_clock_jumped = true;
        } else if has_ttl(line) {
            self.skipped
                .add(|| cell_in(self.text, line).diagnostic("this reply has no round trip that can be read, and is skipped"));
            self.session.answered.extend(sequence_number(line));
        } else if let Some(number) = sequence_number(line) {
            if self.session.is_far_past(number) {
                self.end_session(None);
            }
            self.session.unanswered.insert(number);
        } else if let Some(counts) = packet_counts(line).filter(|_| has_share) {
            self.end_session(Some(counts));
        } else if reports_loss(line) {
            self.session.timeout_count += 1;
        } else if let Some(percent) = lost_percent(line).filter(|percent| *percent < 100.0 && self.session.reply_count > 0) {
            let received = self.session.reply_count;
            self.end_session(Some(((received as f64 * 100.0 / (100.0 - percent)).round() as u64, received)));
        } else if lowercase.starts_with("ping ") && !lowercase.contains("statisti") || lowercase.starts_with("pinging ") {
            self.end_session(None);
            self.session.has_start = true;
        } else if self.session.reply_count > 0 && !line.trim().is_empty() {
            self.session.unknown.push((line, self.session.reply_count));
        }
    }

    /// `counts` are the packets that were sent and received, if the session's statistics give them.
    fn end_session(&mut self, counts: Option<(u64, u64)>) {
        let session = std::mem::take(&mut self.session);
        let (sent, received) = counts.unwrap_or_else(|| session.counts());
        self.sent = self.sent.saturating_add(sent);
        // Windows counts "Destination host unreachable" as received.
        self.lost = self.lost.saturating_add(session.timeout_count.clamp(sent - received, sent));
        let between_replies = session.unknown.iter().filter(|(_, earlier)| *earlier < session.reply_count && counts.is_none());
        for (line, _) in between_replies {
            self.skipped
                .add(|| cell_in(self.text, line).diagnostic("this line is no reply, and is skipped; it may be a lost packet"));
        }
    }

    fn finish(mut self, warnings: &mut Vec<Diagnostic>) -> Vec<Cell<'a>> {
        self.end_session(None);
        warnings.extend([self.bounds, self.skipped].into_iter().filter_map(Repeated::into_warning));
        if self.lost > 0 {
            let percent = format_number(100.0 * self.lost as f64 / self.sent as f64);
            let loss = format!("ping lost {} of {} packets ({percent} %)", format_count(self.lost), format_count(self.sent));
            let advice = "to lose messages, set network.loss, which applies to each way";
            warnings.push(Diagnostic::new(0..0, format!("{loss}, which have no samples; {advice}")));
        }
        if let Some(line) = self.other_host {
            let problem = format!("the replies come from {} hosts, and every link draws from all of them", self.hosts.len());
            warnings.push(cell_in(self.text, line).diagnostic(format!("{problem}; to keep them apart, write a network.matrix")));
        }
        self.times
    }
}

impl Session<'_> {
    fn is_far_past(&self, number: u64) -> bool {
        self.answered.last().max(self.unanswered.last()).is_some_and(|highest| highest.saturating_sub(number) > REORDERING_MAX)
    }

    /// The packets that were sent and received, as far as the lines before the statistics show them.
    fn counts(&self) -> (u64, u64) {
        let numbers = || self.answered.iter().chain(self.unanswered.iter()).copied();
        match numbers().min().zip(numbers().max()) {
            Some((lowest, highest)) => {
                let first = if self.has_start { lowest.min(1) } else { lowest };
                ((highest - first).saturating_add(1), self.answered.len() as u64)
            }
            None => (self.reply_count + self.timeout_count, self.reply_count),
        }
    }
}

fn has_ttl(line: &str) -> bool {
    line.contains("ttl=") || line.contains("TTL=")
}

/// Windows prints no TTL for IPv6.
fn is_from_host(line: &str) -> bool {
    has_ttl(line) || find_address(line).is_some()
}

/// Finds the number in `time=4.1 ms`, `Zeit=4ms` or `time<1ms`, and whether it is only a bound. The statistics at the end have a
/// space before their `=`, but come from no host.
fn find_round_trip(line: &str) -> Option<(&str, bool)> {
    let is_reply = is_from_host(line);
    let units = if is_reply { &MILLISECONDS[..] } else { &MILLISECONDS[..1] };
    let named = line.match_indices(['=', '<']).find_map(|(offset, sign)| {
        let value = &line[offset + 1..];
        let rest = value.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || c == ',');
        let name = if is_reply { line[..offset].trim_end() } else { &line[..offset] };
        // In a code page, only ASCII can be read. The unit then differs from the next word by following the number at once.
        let is_unreadable =
            is_reply && rest.starts_with(|c: char| !c.is_ascii() && !c.is_whitespace()) && line.contains(UNDECODED);
        let has_unit = is_unreadable || units.iter().any(|unit| rest.trim_start().starts_with(unit));
        let is_time = name.ends_with(|c: char| c.is_alphabetic() || !c.is_ascii()) && rest.len() < value.len() && has_unit;
        is_time.then(|| (&value[..value.len() - rest.len()], sign == "<"))
    });
    named.or_else(|| Some((find_unnamed_round_trip(line)?, false)))
}

/// Finds the number in `a : [0], 64 bytes, 4.1 ms (…)` of fping, or in `Reply from 192.0.2.1: 4.1ms` of psping.
fn find_unnamed_round_trip(line: &str) -> Option<&str> {
    let of_psping = || line.rsplit_once(": ").filter(|(before, _)| before.contains(" from "));
    let (_, rest) = line.split_once(" bytes, ").filter(|(before, _)| before.contains(" : [")).or_else(of_psping)?;
    Some(rest.split_once("ms")?.0.trim_end()).filter(|number| number.parse::<f64>().is_ok())
}

/// Reads `icmp_seq=5`, `seq=5` or `icmp_seq 5`.
fn sequence_number(line: &str) -> Option<u64> {
    let rest = line.split_once("seq")?.1.strip_prefix(['=', ' '])?;
    rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// Reads `4 packets transmitted, 3 received` or `Packets: Sent = 4, Received = 3`.
fn packet_counts(line: &str) -> Option<(u64, u64)> {
    let mut counts = line.split([',', '、', '，']).map(|part| part.split([' ', '=']).find_map(|word| word.parse::<u64>().ok()));
    let (sent, received) = (counts.next()??, counts.next()??);
    (received <= sent).then_some((sent, received))
}

fn lost_percent(line: &str) -> Option<f64> {
    let number = line.split_once('%')?.0.trim_end().rsplit([' ', '(']).next()?;
    number.replace(',', ".").parse().ok().filter(|percent| *percent >= 0.0)
}

fn find_address(line: &str) -> Option<IpAddr> {
    line.split([' ', '(', ')', '%', UNDECODED]).find_map(parse_address)
}

/// The address may be followed by a colon.
fn parse_address(word: &str) -> Option<IpAddr> {
    let word = word.trim();
    word.strip_suffix(':').and_then(|address| address.parse().ok()).or_else(|| word.parse().ok())
}
