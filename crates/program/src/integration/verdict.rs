//! Keeps the end of a test's output, and judges the test after the run.

use super::Test;
use crate::cluster::Shared;
use crate::envelope::shorten;
use crate::judge::format_time;
use crate::node::{describe_lacking, tell_once};
use crate::output::without_colours;
use crate::output::{Output, Stream};
use quorate_engine::Time;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::format_duration;
use quorate_harness::judge::Finding;
use quorate_host::{TestEnd, TestSlice};
use std::collections::VecDeque;

/// How much of each stream the evidence quotes. That is room for the last failure and the summary of a test framework.
const LINES_MAX: usize = 20;
const LINE_LENGTH_MAX: usize = 240;

/// What a test has done so far. Times are those of its node's monotonic clock.
#[derive(Default)]
pub(crate) struct Progress {
    pub(crate) started: Option<u64>,
    pub(crate) end: Option<(u64, TestEnd)>,
    pub(crate) output: Output,
    /// For each stream.
    last_lines: [VecDeque<String>; 2],
    /// Sentences about the system calls that failed because they are not simulated.
    lacking: Vec<String>,
}

impl Progress {
    /// Returns the lines that the slice completes. The test's `folder` differs between runs, so they have a dot for it.
    pub(crate) fn add(&mut self, slice: &TestSlice, now: u64, folder: &str) -> Vec<String> {
        self.started = Some(slice.started);
        self.end = slice.end.clone().map(|end| (now, end));
        slice.lacking.iter().for_each(tell_once);
        self.lacking.extend(slice.lacking.iter().filter(|lacking| !lacking.is_optional).map(describe_lacking));
        self.output.start_slice(now, 0);
        let mut all_lines = Vec::new();
        for (stream, bytes) in [(Stream::Messages, &slice.output), (Stream::Errors, &slice.errors)] {
            let lines = self.output.add(stream, bytes).into_iter().chain(slice.end.as_ref().map(|_| self.output.finish(stream)));
            let last_lines = &mut self.last_lines[stream as usize];
            for line in lines.filter(|line| !line.trim().is_empty()).map(|line| line.replace(folder, ".")) {
                last_lines.push_back(shorten(&line, LINE_LENGTH_MAX));
                all_lines.push(line);
            }
            last_lines.drain(..last_lines.len().saturating_sub(LINES_MAX));
        }
        all_lines
    }

    /// The end of both streams, to be appended to a sentence of evidence.
    pub(crate) fn quote(&mut self) -> String {
        let mut text = String::new();
        for (stream, caption) in [(Stream::Messages, "output"), (Stream::Errors, "error")] {
            let lines = &mut self.last_lines[stream as usize];
            lines.extend(Some(shorten(&self.output.finish(stream), LINE_LENGTH_MAX)).filter(|line| !line.trim().is_empty()));
            if !lines.is_empty() {
                text += &format!("\nIts standard {caption} ends with:");
                text.extend(lines.iter().map(|line| format!("\n  | {}", without_colours(line))));
            }
        }
        text.extend(self.lacking.iter().map(|sentence| format!("\n{sentence}")));
        if text.is_empty() { text } else { format!(".{text}") }
    }
}

pub(crate) fn judge_tests(tests: &mut [Test], shared: &Shared, outcome: &Outcome) -> Vec<(&'static str, Finding)> {
    tests.iter_mut().map(|test| (test.name, test.judge(shared.name(test.node), outcome).on(test.node))).collect()
}

impl Test {
    fn judge(&mut self, node_name: &str, outcome: &Outcome) -> Finding {
        let (output, command) = (self.progress.quote(), shorten(&self.client.words.join(" "), LINE_LENGTH_MAX));
        let started = format_time(Time(self.progress.started.unwrap_or_default()));
        let subject = format!("{command}, started on {node_name} at {started},");
        let violated = |at: u64, words: &str| {
            Finding::violated(format!("{subject} {words} at {}{output}", format_time(Time(at)))).at(Time(at)).with_cases(1)
        };
        match (self.progress.started, &self.progress.end) {
            (_, Some((_, TestEnd::Passed))) => Finding::default().with_cases(1),
            (_, Some((at, TestEnd::Failed(how)))) => violated(*at, how),
            (_, Some((at, TestEnd::TimedOut))) => violated(*at, "reached its timeout"),
            _ if !outcome.violations.is_empty() => Finding::not_judged("the run ended early"),
            (None, _) => Finding::undecided(format!("{command} never started, because {}", self.obstacle(node_name, outcome))),
            (Some(started), _) => {
                let crash = outcome.faults().outages().find(|(node, outage)| *node == self.node && outage.from.0 >= started);
                Finding::undecided(match crash {
                    Some((_, outage)) => format!(
                        "{subject} was killed when that node went down at {}; with `on`, name a role that faults spare{output}",
                        format_time(outage.from)
                    ),
                    None => format!(
                        "{subject} had not ended when the run did; raise the duration, or set a timeout that ends before it{output}"
                    ),
                })
            }
        }
    }

    /// Why the test has not started.
    fn obstacle(&self, node_name: &str, outcome: &Outcome) -> String {
        let due = format_time(Time(self.start));
        match self.after_faults {
            _ if self.start < outcome.ended.0 => {
                format!("{node_name} did not run from {due} on; with `on`, name a role that faults spare")
            }
            Some(delay) if self.start > self.at => format!(
                "it was due at {due}, {} after the last fault; raise the duration, or the nemesis's quiet",
                format_duration(delay)
            ),
            _ => format!("it was due at {due}; raise the duration"),
        }
    }
}
