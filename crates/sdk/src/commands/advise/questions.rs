//! Collects the requirements of an operation for `quorate advise`, from flags or by asking on the terminal.

use crate::flags::{AdviseFlags, YesNo};
use crate::terminal::{CliError, append_wrapped, print_to_stderr, program};
use quorate_engine::time::{MILLISECOND, Nanos};
use quorate_scenario::units::parse_duration;
use std::io::BufRead;

/// At this size, PBFT sends two million messages per change.
const NODES_MAX: u32 = 1_000;
/// The experiments wait three seconds for a change, which must be enough for the nine message delays of HotStuff.
const LATENCY_MAX: Nanos = 150 * MILLISECOND;

const NETWORKS: [&str; 3] = ["one-region", "three-zones", "five-regions"];

/// The user's answers. See the questions in [`collect`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Requirements {
    pub(super) commutes: bool,
    pub(super) fresh_reads: bool,
    pub(super) natural_key: bool,
    pub(super) offline_writes: bool,
    pub(super) liars: bool,
    pub(super) nodes: u32,
    pub(super) network: Network,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Network {
    Named(&'static str),
    /// Every link has this one-way latency.
    Latency(Nanos),
}

/// Takes each answer from its flag, or else from `terminal`. Without a terminal, the default applies.
pub(super) fn collect(flags: &AdviseFlags, terminal: Option<&mut dyn BufRead>) -> Result<Requirements, CliError> {
    let mut interview = Interview { terminal };
    let is_interactive = interview.terminal.is_some();
    let mut yes_or_no = |flag: &str, given: Option<YesNo>, question: &str, default: Option<&str>| {
        let given = given.map(|answer| if answer == YesNo::Yes { "yes" } else { "no" });
        interview.ask(flag, given, &format!("{question} (yes or no)"), default, parse_yes_or_no)
    };
    let commutes = "Do changes give the same result in any order, as additions to a counter do?";
    let fresh_reads = "Must a read see every change that was acknowledged before it?";
    let natural_key = "Does each operation touch a single key, such as a user ID, by which the data can be sharded?";
    let offline_writes = "Must nodes that are cut off from the majority still accept changes?";
    let network = format!("Where do the nodes run? ({}, or a one-way latency such as 20ms)", NETWORKS.join(", "));
    let required = [("--commutes", flags.commutes, commutes), ("--fresh-reads", flags.fresh_reads, fresh_reads)];
    let missing = required.iter().filter(|(_, given, _)| given.is_none());
    let missing: Vec<String> = missing.map(|(flag, _, question)| format!("{flag} is missing: {question}")).collect();
    if !is_interactive && !missing.is_empty() {
        let example = format!("{} advise --commutes no --fresh-reads yes", program());
        return Err(CliError::Input(format!("{}\nAnswer yes or no, for example: {example}", missing.join("\n"))));
    }
    Ok(Requirements {
        commutes: yes_or_no("--commutes", flags.commutes, commutes, None)?,
        fresh_reads: yes_or_no("--fresh-reads", flags.fresh_reads, fresh_reads, None)?,
        natural_key: yes_or_no("--natural-key", flags.natural_key, natural_key, Some("no"))?,
        offline_writes: yes_or_no("--offline-writes", flags.offline_writes, offline_writes, Some("no"))?,
        liars: yes_or_no(
            "--liars",
            flags.liars,
            "Can a node be malicious, for example because someone else runs it?",
            Some("no"),
        )?,
        nodes: interview.ask("--nodes", flags.nodes.as_deref(), "How many nodes are there?", Some("5"), parse_nodes)?,
        network: interview.ask("--network", flags.network.as_deref(), &network, Some(NETWORKS[0]), parse_network)?,
    })
}

struct Interview<'a> {
    terminal: Option<&'a mut dyn BufRead>,
}

impl Interview<'_> {
    /// Repeats the question until the answer is valid. Questions go to standard error, so that the report can be redirected.
    fn ask<T>(
        &mut self,
        flag: &str,
        given: Option<&str>,
        question: &str,
        default: Option<&str>,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<T, CliError> {
        let unanswered = || CliError::Input(format!("{flag} is missing: {question}"));
        let Some(terminal) = self.terminal.as_mut().filter(|_| given.is_none()) else {
            let answer = given.or(default).ok_or_else(unanswered)?;
            return parse(answer).map_err(|reason| CliError::Input(format!("{flag} {answer}: {reason}")));
        };
        loop {
            let mut prompt = String::new();
            append_wrapped(
                &mut prompt,
                "",
                &format!("{question}{}", default.map(|word| format!(" [{word}]")).unwrap_or_default()),
            );
            print_to_stderr(&format!("{prompt}> "));
            let mut line = String::new();
            let length =
                terminal.read_line(&mut line).map_err(|error| CliError::System(format!("cannot read the answer: {error}")))?;
            if length == 0 {
                return Err(unanswered());
            }
            match parse(Some(line.trim()).filter(|answer| !answer.is_empty()).or(default).unwrap_or_default()) {
                Ok(answer) => return Ok(answer),
                Err(reason) => print_to_stderr(&format!("Please {reason}.\n")),
            }
        }
    }
}

fn parse_yes_or_no(answer: &str) -> Result<bool, String> {
    match answer.to_lowercase().as_str() {
        "y" | "yes" => Ok(true),
        "n" | "no" => Ok(false),
        _ => Err("write yes or no".to_string()),
    }
}

fn parse_nodes(answer: &str) -> Result<u32, String> {
    answer
        .parse()
        .ok()
        .filter(|nodes| (3..=NODES_MAX).contains(nodes))
        .ok_or_else(|| format!("write a whole number from 3 to {NODES_MAX}"))
}

fn parse_network(answer: &str) -> Result<Network, String> {
    let named = NETWORKS.into_iter().find(|name| *name == answer).map(Network::Named);
    let latency = || parse_duration(answer).ok().filter(|latency| (1..=LATENCY_MAX).contains(latency)).map(Network::Latency);
    let limit_ms = LATENCY_MAX / MILLISECOND;
    named.or_else(latency).ok_or_else(|| format!("write {}, or a one-way latency of up to {limit_ms}ms", NETWORKS.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terminal::Format;

    #[test]
    fn skips_answered_questions_repeats_invalid_ones_and_applies_defaults() {
        let flags = AdviseFlags {
            commutes: None,
            fresh_reads: Some(YesNo::Yes),
            natural_key: None,
            offline_writes: None,
            liars: None,
            nodes: None,
            network: None,
            format: Format::Text,
            threads: None,
        };
        let answer = |typed: &str| collect(&flags, Some(&mut typed.as_bytes())).map_err(|error| error.reason());
        let expected = Requirements {
            commutes: false,
            fresh_reads: true,
            natural_key: true,
            offline_writes: false,
            liars: false,
            nodes: 9,
            network: Network::Latency(20 * MILLISECOND),
        };
        assert_eq!(answer("\nperhaps\nN\ny\n\nno\n2\n9\nmoon\n20ms\n"), Ok(expected));
        assert!(answer("no\n").unwrap_err().contains("--natural-key is missing"));
    }
}
