//! Writes the flags of `quorate test` as a scenario, with Maelstrom's defaults and phases.

use crate::flags::apply_challenge;
use crate::flags::{Concurrency, LatencyKind, NemesisKind, ProgramTest};
use crate::terminal::CliError;
use quorate_check::checks::find_check_or_alias;
use quorate_check::visible::{is_hidden, one_line};
use quorate_engine::time::{MILLISECOND, Nanos, SECOND, format_duration};
use quorate_scenario::plan::SCENARIO_SCHEMA;
use serde_json::Value;

/// Maelstrom's latency of 0 is that of real pipes and threads: it varies, but keeps the order of messages.
const PIPE_LATENCY: &str = "latency = { uniform = [\"20us\", \"300us\"] }\nordered = true";
/// Real processes start far enough apart that their timers are out of phase. The value is an assumption.
const START_SPREAD: Nanos = 400 * MILLISECOND;
const TIME_LIMIT: Nanos = 60 * SECOND;
/// The default of the option `settle`.
const SETTLE: Nanos = 10 * SECOND;
const READ_INTERVAL: Nanos = 100 * MILLISECOND;

/// Whether the argument is a flag that a word processor or a broken line has disguised.
fn is_mistyped_flag(argument: &str) -> bool {
    let is_dash = |letter| matches!(letter, '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}');
    let visible = argument.trim_start_matches(|letter: char| letter.is_whitespace() || is_hidden(letter));
    visible.starts_with(is_dash) || visible.starts_with('-') && visible != argument
}

/// A test with its defaults filled in.
struct Test {
    flags: ProgramTest,
    workload: String,
    node_count: u32,
    /// How long clients wait for a reply.
    timeout: Nanos,
    /// The time from the end of the requests to the final reads.
    settle: Nanos,
    /// The time from the end of the requests to the end of the run.
    tail: Nanos,
}

/// Returns the scenario as TOML, and warnings about flags without effect.
pub(crate) fn scenario_text(flags: &ProgramTest, seed: Option<u64>) -> Result<(String, Vec<String>), CliError> {
    let mut flags = flags.clone();
    let limits = apply_challenge(&mut flags);
    if flags.node_count.is_some() {
        flags.nodes.clear();
    }
    let workload = flags.workload.clone().unwrap_or_else(|| "lin-kv".to_string());
    let node_count = flags.node_count.unwrap_or(if flags.nodes.is_empty() { 5 } else { flags.nodes.len() as u32 });
    let timeout = if workload == "lin-kv" { SECOND.max(flags.latency.unwrap_or(0).saturating_mul(10)) } else { 5 * SECOND };
    let settle = SETTLE.max(flags.converges_within.unwrap_or(0).next_multiple_of(READ_INTERVAL));
    let mut test = Test { flags, workload, node_count, timeout, settle, tail: timeout };
    test.refuse_unchecked_claims()?;
    test.tail += if test.has_final_reads() { settle } else { 0 };
    let sections =
        [test.header(seed), test.protocol(), test.network(), test.clients(), test.reads(), test.nemesis(), test.expect(limits)];
    Ok((sections.into_iter().flatten().collect::<Vec<_>>().join("\n"), test.warnings()))
}

fn duration(nanos: Nanos) -> String {
    format!("\"{}\"", format_duration(nanos))
}

/// JSON's strings are valid in TOML, except for the character DEL.
fn list(words: &[String]) -> String {
    format!(
        "[{}]",
        words.iter().map(|word| Value::from(word.as_str()).to_string().replace('\x7f', "\\u007f")).collect::<Vec<_>>().join(", ")
    )
}

impl Test {
    fn has_convergent_state(&self) -> bool {
        ["broadcast", "g-set", "g-counter", "pn-counter"].contains(&self.workload.as_str())
    }

    fn has_final_reads(&self) -> bool {
        self.has_convergent_state() || self.workload == "kafka"
    }

    fn has_transactions(&self) -> bool {
        self.workload.starts_with("txn-")
    }

    fn has_keys(&self) -> bool {
        self.has_transactions() || self.workload == "kafka" || self.workload == "lin-kv"
    }

    /// Refuses a flag that asks for a verdict which the workload cannot give.
    fn refuse_unchecked_claims(&self) -> Result<(), CliError> {
        let workload = &self.workload;
        if self.flags.converges_within.is_some() && !self.has_convergent_state() {
            return Err(CliError::Input(format!(
                "--converges-within: the workload {workload} does not measure convergence; remove the flag, or test broadcast, \
                 g-set, g-counter or pn-counter"
            )));
        }
        // For operations on single keys, the two models are the same.
        let is_linearizability = |model: &str| {
            find_check_or_alias(model).is_some_and(|check| ["linearizable", "strict-serializable"].contains(&check.name))
        };
        let is_checked = |model: &str| self.has_transactions() || workload == "lin-kv" && is_linearizability(model);
        match self.flags.consistency_models.iter().map(|model| model.trim()).find(|model| !is_checked(model)) {
            Some(model) => Err(CliError::Input(format!(
                "--consistency-models: the workload {workload} has no check for {}; remove the flag, or test txn-list-append or \
                 txn-rw-register",
                one_line(model)
            ))),
            None => Ok(()),
        }
    }

    fn header(&self, seed: Option<u64>) -> Option<String> {
        let name = self.flags.challenge.as_ref().map_or_else(|| self.workload.clone(), |name| format!("challenge-{name}"));
        let seed = seed.map(|seed| format!("seed = {seed}\n")).unwrap_or_default();
        let (tail, limit) = (format_duration(self.tail), duration(self.flags.time_limit.unwrap_or(TIME_LIMIT)));
        Some(format!(
            "schema = {SCENARIO_SCHEMA}\nname = \"{name}\"\n{seed}duration = \"limit + {tail}\"\nnodes = \"n\"\n\n\
             [parameters]\nn = {}\nlimit = {limit} # requests and faults end at this time\n",
            self.node_count
        ))
    }

    fn protocol(&self) -> Option<String> {
        let flags = &self.flags;
        let command = [std::slice::from_ref(&flags.bin), &flags.leading_arguments, &flags.arguments].concat();
        let trimmed = |words: &[String]| list(&words.iter().map(|word| word.trim().to_string()).collect::<Vec<_>>());
        let options = [
            Some(format!("command = {}", list(&command))),
            Some(format!("workload = \"{}\"", self.workload)),
            Some("like-maelstrom = true".to_string()),
            Some(format!("start-spread = {} # time 0 is when the last node is ready", duration(START_SPREAD))),
            (self.settle != SETTLE && self.has_final_reads()).then(|| format!("settle = {}", duration(self.settle))),
            flags.topology.as_ref().filter(|_| self.workload == "broadcast").map(|name| format!("topology = \"{name}\"")),
            (!flags.consistency_models.is_empty() && self.has_transactions())
                .then(|| format!("consistency-models = {}", trimmed(&flags.consistency_models))),
            flags.max_writes_per_key.filter(|_| self.has_keys()).map(|count| format!("max-writes-per-key = {count}")),
            (!flags.nodes.is_empty()).then(|| format!("node-names = {}", trimmed(&flags.nodes))),
            (flags.nodes.is_empty() && flags.node_count.is_none()).then(|| "first-node-number = 1".to_string()),
            (!flags.env.is_empty()).then(|| format!("environment = {}", list(&flags.env))),
            flags.real_time.then(|| "real-time = true".to_string()),
        ];
        Some(format!("[protocol.program]\n{}\n", options.into_iter().flatten().collect::<Vec<_>>().join("\n")))
    }

    fn network(&self) -> Option<String> {
        let Some(mean) = self.flags.latency.filter(|mean| *mean > 0) else { return Some(format!("[network]\n{PIPE_LATENCY}\n")) };
        let latency = match self.flags.latency_dist.unwrap_or(LatencyKind::Constant) {
            LatencyKind::Constant => duration(mean),
            LatencyKind::Uniform => format!("{{ uniform = [\"0s\", {}] }}", duration(mean.saturating_mul(2))),
            LatencyKind::Exponential => format!("{{ exponential = {{ mean = {} }} }}", duration(mean)),
        };
        Some(format!("[network]\nlatency = {latency}\n"))
    }

    fn clients(&self) -> Option<String> {
        let flags = &self.flags;
        let rate = Some(flags.rate.unwrap_or(5.0)).filter(|rate| *rate > 0.0)?;
        let count = match flags.concurrency.unwrap_or(Concurrency::PerNode(1)) {
            Concurrency::Clients(count) => count.to_string(),
            Concurrency::PerNode(1) => "\"n\"".to_string(),
            Concurrency::PerNode(count) => format!("\"{count} * n\""),
        };
        let mix = match self.workload.as_str() {
            "echo" | "unique-ids" => "updates = 1".to_string(),
            "lin-kv" => "reads = 3, updates = 1, cas = 2".to_string(),
            _ if self.has_transactions() => format!("transactions = 1, length = [1, {}]", flags.max_txn_length.unwrap_or(4)),
            _ => "reads = 1, updates = 1".to_string(),
        };
        let keys = match flags.key_count {
            count if self.has_transactions() => format!("keys = {{ count = {}, zipf = 1 }}\n", count.unwrap_or(10)),
            count if self.has_keys() => format!("keys = {}\n", count.unwrap_or(3)),
            _ => String::new(),
        };
        Some(format!(
            "[[workload.clients]]\ncount = {count}\nrate = \"{rate}/s\"\none-at-a-time = true\nuntil = \"limit\"\nmix = {{ {mix} }}\n\
             {keys}timeout = {}\n",
            duration(self.timeout)
        ))
    }

    fn reads(&self) -> Option<String> {
        let (settle, timeout) = (format_duration(self.settle), duration(self.timeout));
        let reads = |times: String| format!("[workload.reads]\nfrom = \"all\"\n{times}\ntimeout = {timeout}\n");
        let repetition =
            format!("at = \"limit\"\ncount = {}\nevery = {}", self.settle / READ_INTERVAL + 1, duration(READ_INTERVAL));
        self.has_final_reads().then(|| match (self.flags.converges_within, self.has_convergent_state()) {
            (Some(_), true) => format!(
                "# A last update, so that no idle time before the reads counts as convergence.time.\n\
                 [workload.updates]\nfrom = 0\nat = \"limit\"\ntimeout = {timeout}\n\n{}",
                reads(repetition)
            ),
            (None, true) => {
                reads(format!("at = \"limit + {settle}\" # --converges-within repeats them, to measure convergence.time"))
            }
            (_, false) => reads(format!("at = \"limit + {settle}\"")),
        })
    }

    fn nemesis(&self) -> Option<String> {
        let interval = self.flags.nemesis_interval.unwrap_or(10 * SECOND);
        let times =
            |low: Nanos, mean: Nanos| format!("{{ uniform = [{}, {}] }}", duration(low), duration(mean.saturating_mul(2)));
        // Maelstrom's first fault begins at once. This one begins in the first half of the test.
        let gap = interval.min(self.flags.time_limit.unwrap_or(TIME_LIMIT) / 4);
        let (every, lasts) = (times(0, gap), times(MILLISECOND, interval));
        // The second variety of each fault is the rarer one.
        let rarely = times(0, interval.saturating_mul(3));
        let pattern = |name: &str, common: &str, rare: Option<&str>| {
            let rare = rare.map(|keys| format!("    {{ every = {rarely}, lasts = {lasts}, {keys} }},\n")).unwrap_or_default();
            format!("{name} = [\n    {{ every = {every}, lasts = {lasts}, {common} }},\n{rare}]\n")
        };
        let ring = (self.node_count > 3).then_some(r#"ways = ["ring-of-majorities"]"#);
        let all = (self.node_count > 1).then_some(r#"count = "all""#);
        let partition = (self.node_count > 1).then(|| pattern("partition", r#"ways = ["isolate", "halves"]"#, ring));
        let patterns = [
            (NemesisKind::Partition, partition.unwrap_or_default()),
            (NemesisKind::Kill, pattern("crash", "count = 1", all)),
            (NemesisKind::Pause, pattern("pause", "count = 1", all)),
        ];
        let lines: String =
            patterns.into_iter().filter(|(kind, _)| self.flags.nemesis.contains(kind)).map(|(_, lines)| lines).collect();
        (!lines.is_empty()).then(|| format!("[nemesis]\nquiet = {}\n{lines}", duration(self.tail)))
    }

    fn expect(&self, limits: &[(&str, &str)]) -> Option<String> {
        let availability = self
            .flags
            .availability
            .filter(|share| *share > 0.0)
            .map(|share| format!("available = \"availability >= {share}\"\n"));
        let bound = self.flags.converges_within;
        let convergence = bound.map(|bound| format!("agreement = \"convergence.time <= {}\"\n", format_duration(bound)));
        let limits = limits.iter().map(|(name, condition)| format!("{name} = \"{condition}\"\n"));
        let lines: String = availability.into_iter().chain(convergence).chain(limits).collect();
        (!lines.is_empty()).then(|| format!("[expect]\n{lines}"))
    }

    fn warnings(&self) -> Vec<String> {
        let flags = &self.flags;
        let workload = format!("on the workload {}", self.workload);
        let unused = [
            ("--topology", flags.topology.is_some() && self.workload != "broadcast", workload.as_str()),
            ("--max-txn-length", flags.max_txn_length.is_some() && !self.has_transactions(), &workload),
            ("--key-count", flags.key_count.is_some() && !self.has_keys(), &workload),
            ("--max-writes-per-key", flags.max_writes_per_key.is_some() && !self.has_keys(), &workload),
            ("--latency-dist", flags.latency_dist.is_some() && flags.latency.unwrap_or(0) == 0, "without --latency"),
            ("--nemesis-interval", flags.nemesis_interval.is_some() && flags.nemesis.is_empty(), "without --nemesis"),
            ("--nemesis partition", flags.nemesis.contains(&NemesisKind::Partition) && self.node_count == 1, "on a single node"),
        ];
        let mistyped = flags.arguments.iter().filter(|argument| is_mistyped_flag(argument)).map(|argument| {
            let remedy = "a flag must begin with two plain hyphens; write --arg before it if it is meant for the program";
            format!("warning: the argument \"{}\" goes to the program; {remedy}", one_line(argument))
        });
        unused
            .iter()
            .filter(|(_, is_unused, _)| *is_unused)
            .map(|(flag, _, place)| format!("warning: {flag} has no effect {place}"))
            .chain(mistyped)
            .collect()
    }
}
