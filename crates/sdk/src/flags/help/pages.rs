//! The groups of commands, and the short line, the examples and the notes of each. A test parses every example, and runs the first
//! of each command in this order, so an example may read a file that an earlier one wrote.

use super::{Example, Group, Page};

#[rustfmt::skip]
pub(crate) const GROUPS: &[Group] = &[
    Group { heading: "Common commands", pages: &[
        page("run", "Run a scenario and print a report", &[
            built_in("Run 20 seeds on a network that loses 10 % of the messages",
                "run gossip/push --seeds 20 --set network.loss=0.1"),
            example("Repeat one seed, and print everything that was measured", "run scenario.toml --seed 7 --full"),
            example("Stop at the first seed that fails", "run scenario.toml --seeds 1000 --fail-fast"),
            example("Print a table with a row for each number of nodes", "run scenario.toml --vary nodes=3,5,9 --columns cost.messages"),
        ]).with_notes("More: docs/how-to/experiments.md, docs/reports.md and docs/comparisons.md"),
        page("list", "List scenarios, protocols, metrics, checks and more", &[
            example("List the metrics that mention a word", "list metrics latency"),
            built_in("List the scenarios of one family of protocols", "list scenarios --family consensus"),
            example("Get all protocols for a script", "list protocols --format json"),
        ]).with_notes("On a terminal, a long list is cut to one screen. A pipe, a file and JSON always get the whole list."),
        page("describe", "Explain a name from any list, or a scenario key", &[
            example("Explain a fault", "describe partition"),
            built_in("Explain a protocol and a scenario", "describe raft raft/leader-crash"),
            example("Show what a protocol in Python declares", "describe protocol.py --allow-programs"),
            built_in("Test whether a data type needs coordination", "describe or-set --laws --variant orset-no-tombstone"),
        ]),
        page("new", "Start a scenario, a program, a protocol or a test of a server", &[
            built_in("Write a short scenario", "new my-first --protocol gossip > my-first.toml"),
            example("Start a program to test", "new my-node --language python"),
            example("Start a test of a real server", "new my-etcd --server etcd"),
            example("Start a protocol in Python", "new my-protocol --protocol-in python"),
            example("Start a protocol in Rust", "new my-protocol --crate"),
        ]).with_notes("More: docs/how-to/scenario.md, docs/how-to/program.md, docs/how-to/server.md and \
            docs/how-to/own-protocol.md"),
        page("check", "Test scenarios against their expectations in CI", &[
            built_in("Test one scenario, and write the verdicts as JUnit XML", "check gossip/push --junit report.xml"),
            example("Test a folder, and write an HTML report for each scenario that fails", "check scenarios --report reports"),
            example("Fail if costs or times are 5 % worse than in a stored result", "check scenario.toml --against before --margin 5%"),
            example("Grade the solutions of an exercise", "check ladder --submissions handed-in --allow-programs"),
        ]).with_notes("Each scenario runs until every expectation is decided, up to the limit that --seeds explains. In \
            GitHub Actions, the command also writes the job summary and annotations. More: docs/how-to/ci.md"),
        page("test", "Test your own program, in any language", &[
            example("Print the scenario of a test, without running it",
                "test -w broadcast --bin ./node --time-limit 20 --nemesis partition --show"),
            example("Test a key-value store under partitions, with 100 seeds",
                "test -w lin-kv --bin ./node --nemesis partition --seeds 100"),
        ]).with_notes("Without --show, the program runs unchanged in simulated time, and a seed repeats its run. This is no \
            sandbox: test only programs that you trust. More: docs/how-to/program.md and docs/programs.md"),
        page("table", "Compare published figures and common claims with measurements", &[
            built_in("Run a table with fewer seeds", "table raft-elections --quick"),
            built_in("Compare the costs of coordination on nine nodes, 80 ms apart", "table costs --set nodes=9 --set latency=80ms"),
            built_in("Give a column to each number of nodes", "table isis --vary nodes=4,7,9"),
            example("Run a table of your own, and print it as Markdown", "table my-table.toml --format md"),
        ]).with_notes("The exit status is 0 even if a claim fails; --format json includes the verdicts. A guide: docs/how-to/cost-tables.md. \
            How to write a table: docs/tables.md"),
    ] },
    Group { heading: "Draw and report", pages: &[
        page("trace", "Draw the messages and faults of one run", &[
            built_in("Draw a commit that blocks", "trace commit/coordinator-crash --out blocked.svg"),
            example("Write one second of a run as an interactive page",
                "trace scenario.toml --seed 7 --from 2s --until 3s --out run.html"),
        ]).with_notes("How to read the diagram, and how to open a trace in ShiViz or Perfetto: docs/traces.md"),
        page("plot", "Draw an SVG figure of measurements", &[
            built_in("Draw how an update spreads", "plot gossip/push-pull-100 --seeds 100 -o spread.svg"),
            example("Draw a metric for several values of a key",
                "plot scenario.toml --vary nodes=3,5,7 --y messages.total -o messages.svg"),
        ]).with_notes("Without --kind, the kind of figure is chosen to suit the result. More: \
            docs/how-to/experiments.md and docs/plots.md"),
        page("playground", "Step through a run in the browser, and steer it", &[
            built_in("Steer Raft by hand", "playground raft/by-hand"),
            example("Watch your own protocol, and run it again on each save", "playground scenario.toml --allow-programs"),
        ]).with_notes("Open the address that the command prints; Ctrl-C ends it. More: docs/how-to/explore.md and \
            docs/playground.md"),
        page("report", "Write an HTML report with verdicts, figures and a failing run", &[
            built_in("Report on one scenario", "report raft/majority-partition --out report.html"),
            example("Report on 200 seeds", "report scenario.toml --seeds 200 --out report.html"),
        ]).with_notes("The page is a single file and loads nothing from the network."),
    ] },
    Group { heading: "Find and explain failures", pages: &[
        page("shrink", "Reduce a failing run to a small scenario", &[
            built_in("Shrink a run of Raft with a planted mistake",
                "shrink museum/raft-fig8 --set variant=commit-earlier-term --seed 1 --out small.toml"),
            example("Shrink a seed that failed", "shrink scenario.toml --seed 7 --out small.toml"),
        ]).with_notes("More: docs/how-to/failures.md and docs/shrinking.md"),
        page("why", "Show which faults matter, or what a latency consists of", &[
            example("Try a shrunk run without each of its faults, and with 50 other seeds", "why small.toml --seeds 50"),
            example("Find the moment at which the failure became inevitable", "why scenario.toml --seed 7 --when"),
            example("Show what the slowest operation waited for", "why scenario.toml --operation slowest"),
        ]).with_notes("More: docs/how-to/failures.md, docs/how-to/latency.md, docs/shrinking.md, docs/guided-runs.md and \
            docs/latency.md"),
        page("explore", "Try every order of events in a small system", &[
            built_in("Try two-phase commit with one crash at any moment",
                "explore museum/2pc-coord-forgets --crashes 1 --timers 0 --set explore.operations=1"),
            example("Search for a minute, and save a violation as a scenario",
                "explore scenario.toml --time-limit 60s --out violation.toml"),
        ]).with_notes("The scenario's [explore] section has the bounds. A search that is cut short is undecided. More: \
            docs/how-to/explore.md and docs/exploring.md"),
        page("replay", "Repeat a recorded run", &[
            example("Replay the file that run --record run.toml wrote", "replay run.toml"),
            example("Print everything that was measured", "replay run.toml --full"),
        ]),
        page("history", "Check the recorded history of any system", &[
            built_in("Check a history from the manual", "history check docs/histories/register.jsonl"),
            example("Check the latest test of Jepsen", "history check store/latest"),
        ]).with_notes("More: docs/how-to/history.md and docs/histories.md").with_subcommands(HISTORY),
    ] },
    Group { heading: "Run experiments", pages: &[
        page("sweep", "Run many seeds or parameter values, and store every run", &[
            built_in("Run two sizes with nine seeds each", "sweep gossip/push --vary nodes=10,20 --seeds 9 --out sweeps/push"),
            example("Vary a key over a range",
                "sweep scenario.toml --vary 'network.loss=0..0.4 step 0.1' --seeds 100 --out sweeps/loss"),
        ]).with_notes("To resume an interrupted sweep, run the same command again. The exit status is the worst verdict \
            on a point, or on a run of a shard. More: docs/how-to/experiments.md and, for clusters and files, docs/sweeps.md"),
        page("merge", "Verify and summarise the files of a sweep", &[
            example("Summarise each point of a sweep", "merge sweeps/push"),
            example("Print the summary for a paper", "merge sweeps/push --format latex > push.tex"),
        ]).with_notes("The exit status is the worst verdict on a point. More: docs/how-to/experiments.md and docs/sweeps.md"),
        page("search", "Find the largest tolerable value of a key, or tune keys", &[
            built_in("Find the largest loss at which the expectations hold",
                "search patterns/lossy --largest network.loss=0..0.1 --runs 1000"),
            built_in("Find the fanout that sends the fewest messages",
                "search gossip/push --vary protocol.gossip.fanout=1..8 --minimise messages.total"),
            example("Find the largest tolerable latency", "search scenario.toml --largest network.latency=1ms..1s"),
        ]).with_notes("The exit status is 1 if the expectations hold nowhere. More: docs/how-to/experiments.md and \
            docs/search.md"),
        page("diff", "Show which metrics differ between two results", &[
            example("Fail if a metric got worse by more than 5 %", "diff baselines/push results/push --margin 5%"),
            example("Compare only one metric", "diff baselines/push results/push --metric messages.total"),
        ]).with_notes("A result is a folder that sweep wrote, or run with --seeds and --out. Runs with the same seed are \
            compared in pairs. The exit status is 1 if a check newly fails, or a metric got worse by more than the margin. \
            More: docs/comparisons.md"),
        page("advise", "Recommend how to replicate an operation", &[
            built_in("Ask about an operation that needs an order and fresh reads",
                "advise --commutes no --fresh-reads yes --nodes 9 --network five-regions"),
            built_in("Answer the questions one by one", "advise"),
        ]).with_notes("On a terminal, the command prompts for any answer not given as a flag. More: docs/costs.md"),
    ] },
    Group { heading: "Work with files", pages: &[
        page("show", "Print a scenario, with its defaults or as it is written", &[
            built_in("Copy a built-in scenario, with its comments", "show gossip/push --source > mine.toml"),
            example("See every value that a run uses", "show scenario.toml --set nodes=7"),
        ]),
        page("validate", "Check scenario and table files without running them", &[
            example("Check every file in a folder", "validate scenarios"),
            example("Check whether a scenario also works with seven nodes", "validate scenario.toml --set nodes=7"),
        ]),
        page("schema", "Print the JSON Schema of scenario or table files", &[
            example("Write the schema for an editor", "schema > scenario.schema.json"),
            example("Print every key of a table file", "schema table --format markdown"),
        ]).with_notes("Editors with TOML support find the schema through the first line of a scenario: #:schema \
            scenario.schema.json"),
        page("certify", "Write a certificate with which others can confirm a run", &[
            built_in("Certify one seed of a built-in scenario", "certify course/booking --seed 3 --out booking.json"),
            example("Certify a run of your own", "certify scenario.toml --out run.json"),
        ]).with_notes("The exit status is the verdict of the run; a run that fails gets a certificate too. More: \
            docs/certificates.md"),
        page("verify", "Confirm a result folder or a certificate", &[
            example("Repeat the runs of a sweep, and draw its figures again", "verify sweeps/push"),
            example("Verify a file that certify wrote", "verify booking.json"),
            example("Write a proof that one event belongs to the run", "verify booking.json --prove 12 --out proof.json"),
        ]).with_notes("The exit status is 0 if the folder or certificate is true, whatever the verdict of its runs; 1 if it is \
            false; and 3 if another version wrote it and the runs differ. More: docs/result-folders.md and docs/certificates.md"),
    ] },
    Group { heading: "Set up and benchmark", pages: &[
        page("completions", "Print a shell completion script", &[
            example("Install it for fish", "completions fish > ~/.config/fish/completions/{name}.fish"),
            example("Write it for bash, to be sourced from ~/.bashrc", "completions bash > ~/.{name}-completions.bash"),
        ]),
        page("man", "Print the manual page", &[
            example("Read it", "man | man -l -"),
            example("Install it", "man > ~/.local/share/man/man1/{name}.1"),
        ]),
        page("bench", "Measure the speed of the simulator and the checkers", &[
            built_in("Test that one benchmark works", "bench W1 --quick"),
            built_in("Measure how long a seed takes with faults, clients and checks", "bench swarms"),
            example("Measure how fast a server runs, and how much of the time is its own", "bench programs etcd --allow-programs"),
        ]).with_notes("More: docs/performance.md"),
    ] },
];

#[rustfmt::skip]
const HISTORY: &[Page] = &[
    page("check", "Check history files", &[
        built_in("Check linearizability for at most 30 seconds",
            "history check docs/histories/register.jsonl --check linearizable --budget 30s"),
        example("Draw each violation on a page", "history check history.jsonl --html violations.html"),
    ]).with_notes("The lists models and history-checks name the choices. File formats: docs/histories.md"),
    page("convert", "Convert a history to another format", &[
        example("Convert the latest test of Jepsen", "history convert store/latest --out history.jsonl"),
        example("Convert a history for Jepsen's checkers", "history convert history.jsonl --to edn --out history.edn"),
    ]).with_notes("Formats: docs/histories.md"),
];

const fn page(name: &'static str, summary: &'static str, examples: &'static [Example]) -> Page {
    Page { name, summary, examples, notes: "", subcommands: &[] }
}

impl Page {
    const fn with_notes(self, notes: &'static str) -> Page {
        Page { notes, ..self }
    }

    const fn with_subcommands(self, subcommands: &'static [Page]) -> Page {
        Page { subcommands, ..self }
    }
}

const fn example(purpose: &'static str, arguments: &'static str) -> Example {
    Example { purpose, arguments, needs_bundle: false }
}

/// An example that a program without the built-in protocols leaves out.
const fn built_in(purpose: &'static str, arguments: &'static str) -> Example {
    Example { purpose, arguments, needs_bundle: true }
}
