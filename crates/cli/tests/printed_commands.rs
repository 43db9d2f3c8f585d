//! Runs the commands that quorate prints for the user, through a shell, as if they had been pasted. Each must work, and a command
//! that replays a failure must show it.

#![cfg(unix)]

use crate::common::{Output, TestFolder, assert_contains, capture, effort, sample, words};
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

/// About half of the runs take longer than the bounds in [`FAILING`].
const SCENARIO: &str = "schema = 1\nname = \"lossy\"\nduration = \"3s\"\nnodes = 6\n\n[protocol.gossip]\nfanout = 1\n\
    interval = \"100ms\"\n\n[network]\nloss = 0.3\n\n[[workload.updates]]\nat = \"100ms\"\nfrom = 0\n";

/// Entries of `[expect]` that fail over 20 seeds, and whether a single run shows the failure.
const FAILING: [(&str, bool); 15] = [
    ("soon = 'convergence.time <= 300ms'", true),
    ("soon = 'mean(convergence.time) <= 200ms'", true),
    ("soon = 'p90(convergence.time) <= 300ms'", true),
    ("soon = 'median(convergence.time) <= 100ms with 95% confidence'", true),
    ("soon = 'min(convergence.time) >= 300ms'", true),
    ("slow = 'p99(op.latency, over = operations) >= 1s'", true),
    ("soon = 'rate(convergence.time <= 300ms) >= 99% with 95% confidence'", true),
    ("late = 'rate(convergence.time > (1 + 2) * interval) <= 5%'", true),
    ("quiet = 'rate(messages(kind = push-pull) < 5) >= 90%'", true),
    ("copies = 'rate(messages.duplicated == 0) < 50%'", true),
    ("\"-it's $HOME \\u001b[31m\\n##[x]\" = 'rate(convergence.time <= 300ms) >= 90%'", true),
    ("converges = 'convergence.time <= 300ms'", true),
    ("steady = 'stddev(convergence.time) <= 1ms'", false),
    ("rarely = 'rate(converges) <= 10%'", false),
    ("exact = 'rate(convergence.time <= 300ms) == 1%'", false),
];

impl TestFolder {
    /// Runs a command line in bash, with quorate in the path.
    fn shell(&self, line: &str) -> Output {
        let programs = Path::new(crate::common::executable()).parent().unwrap();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("bash");
        capture(shell.args(["-c", line]).current_dir(self.path("")).env_clear().env("PATH", path).stdin(Stdio::null()))
    }

    /// Runs a command line, and returns both of its output streams followed by the text of the `files` that it writes.
    fn printed_by(&self, line: &str, files: &[&str]) -> String {
        let Output { stdout, stderr, .. } = self.shell(line);
        let entities = [("&#39;", "'"), ("&apos;", "'"), ("&quot;", "\""), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
        let decode = |name: &&str| {
            let text =
                Regex::new("</?(code|pre|td|dd|failure|error)[^>]*>").unwrap().replace_all(&self.read(name), "\n").into_owned();
            entities.iter().fold(text, |text, (entity, character)| text.replace(entity, character))
        };
        stdout + &stderr.replace("%25", "%") + &files.iter().map(decode).collect::<String>()
    }

    /// Runs the commands in `text`, which reports a failure, and then the commands that those print. Returns all of them.
    #[track_caller]
    fn follow_failure(&self, text: &str) -> BTreeSet<String> {
        let runs = effort(3, 30);
        let all = commands(text);
        let mut followed = all.clone();
        for command in &all {
            let is_shrink = command.starts_with("quorate shrink");
            let line =
                if is_shrink && !command.contains("--runs") { format!("{command} --runs {runs}") } else { command.clone() };
            let output = self.shell(&line);
            let status = i32::from(command.starts_with("quorate run") || command.starts_with("quorate report"));
            assert_eq!(output.status, status, "{command}\n{}{}", output.stdout, output.stderr);
            if is_shrink {
                for next in commands(&output.stdout) {
                    // Only the command labelled "Holds" has overrides.
                    let status = i32::from(next.starts_with("quorate run") && !next.contains("--set"));
                    let output = self.shell(&next);
                    assert_eq!(output.status, status, "{command}\n{next}\n{}{}", output.stdout, output.stderr);
                    followed.insert(next);
                }
            }
        }
        followed
    }
}

/// Finds the commands that reach to the end of a line, and joins continued lines.
fn commands(text: &str) -> BTreeSet<String> {
    let text = Regex::new(r" \\\n *").unwrap().replace_all(text, " ");
    let command =
        Regex::new(r"(?m)(?:^|  |: |such as )(quorate (?:run|shrink|why|report|sweep|merge|table|new|describe) .*)$").unwrap();
    command.captures_iter(&text).map(|found| found[1].to_string()).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_commands_for_every_form_of_expectation_show_the_failure() {
    for (expectation, fails_in_one_run) in sample(1, FAILING) {
        let folder = TestFolder::with("my file.toml", format!("{SCENARIO}\n[expect]\n{expectation}\n"));
        let scenario = r#"'my file.toml' --seeds 20 --set 'network.latency={ uniform = ["1ms", "9ms"] }'"#;
        let printed = [
            folder.printed_by(&format!("quorate run {scenario} --out result"), &[]),
            folder.printed_by(&format!("quorate run {scenario} --full"), &[]),
            folder
                .printed_by(&format!("GITHUB_STEP_SUMMARY=job.md quorate check {scenario} --junit j.xml"), &["job.md", "j.xml"]),
        ];
        let followed = folder.follow_failure(&printed.concat());
        let has = |start: &str| followed.iter().any(|command| command.starts_with(start));
        assert!(has("quorate run 'my file.toml'") && has("quorate report"), "{expectation}: {followed:?}");
        assert_eq!(has("quorate why small.toml"), fails_in_one_run, "{expectation}: {followed:?}");
        // A page also has the commands for runs that it merely shows.
        folder.write(
            "lossy.toml",
            folder.run(&["show", "my file.toml", "--set", "network.latency={uniform=['1ms','9ms']}"]).stdout,
        );
        for subject in sample(1, [scenario, "result"]) {
            let page = commands(&folder.printed_by(&format!("quorate report {subject} --out page.html"), &["page.html"]));
            let failing: Vec<String> =
                page.into_iter().filter(|command| fails_in_one_run || command.contains("--seeds")).collect();
            assert!(!folder.follow_failure(&failing.join("\n")).is_empty(), "{expectation}");
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_commands_for_built_in_scenarios_variants_and_odd_names_show_the_failure() {
    let folder = TestFolder::with("-a.toml", format!("{SCENARIO}\n[expect]\nsoon = 'convergence.time <= 1ms'\n"));
    let lines = [
        "quorate run course/committee --set parameters.crashes=2",
        "quorate run course/booking --set variant=local-read",
        "quorate check paxos/swarm --set variant=acceptor-amnesia --seeds 5",
        r#"quorate check course/booking --set variant=local-read --set 'expect={a="rate(linearizable) >= 60%"}' --seeds 4"#,
        "quorate run --set 'summary=a ##[b] \"c\"' -- -a.toml",
        "cp ./-a.toml small.toml; quorate run small.toml",
        "quorate describe acceptor-amnesia",
        "quorate run paxos/swarm --set variant=acceptor-amnesia --seed 1 | tail -3",
        #[cfg(feature = "parquet")]
        "quorate sweep ./-a.toml --vary 'network.latency=1ms,2 * 1ms' --set 'summary=a b' --seeds 2 --out 'my sweep'",
    ];
    for line in sample(1, lines) {
        let printed = folder.printed_by(line, &[]);
        assert!(!folder.follow_failure(&printed).is_empty(), "{line}: {printed}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_commands_in_other_messages_work() {
    let folder = TestFolder::new();
    let lines = [
        "quorate run gossip/push --seeds 2",
        "quorate new mine --protocol gossip --out 'my file.toml'",
        "quorate list scenarios | tail -1 | sed 's/.*such as//; s/^/ /'",
        "quorate describe or-set",
        "quorate run gossip/push --record 'a run.toml' >/dev/null; echo 'seed = 9' >'b run.toml'; grep -v '^seed =' 'a run.toml' \
         | sed 's/^digest = \"./digest = \"f/' >>'b run.toml'; quorate replay 'b run.toml' 2>&1 | sed 's/run with/run with:/'",
        "quorate shrink course/dinner --set nodes=30 --set 'expect.few=messages.total < 1' --runs 0 --out 'a b.toml' >/dev/null",
        #[cfg(feature = "parquet")]
        "quorate sweep gossip/push --vary nodes=5,6 --seeds 2 --shard 1/1 --out 'my sweep'",
    ];
    for line in effort(&lines[..2], &lines[..]) {
        let printed = folder.printed_by(line, &[]);
        let commands = commands(&printed);
        assert!(!commands.is_empty(), "{line}: {printed}");
        for command in commands {
            let output = folder.shell(&command);
            assert_eq!(output.status, 0, "{line}\n{command}\n{}{}", output.stdout, output.stderr);
        }
    }
}

#[test]
fn check_names_the_expectation_and_counts_the_runs_that_missed_its_bound() {
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}\n[expect]\nsoon = 'rate(convergence.time <= 300ms) >= 99%'\n"));
    folder.run(&words("run s.toml --seeds 20 --out result"));
    let is_late = |line: &&str| line.parse::<serde_json::Value>().unwrap()["metrics"]["convergence.time"].as_f64() > Some(0.3);
    let late = folder.read("result/runs.jsonl").lines().filter(is_late).count();
    assert!((1..20).contains(&late));
    let log = folder.run(&words("check s.toml --seeds 20 --all --junit j.xml --summary s.md")).stdout;
    for text in [log, folder.read("j.xml"), folder.read("s.md")] {
        assert_contains(&text, &[&format!("expectation soon: {late} of 20 runs missed")]);
    }
    assert_eq!(folder.json(&words("check s.toml --seeds 20 --all"))["files"][0]["cases"][0]["missed"], late);
}
