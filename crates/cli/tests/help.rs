//! Tests the help, the completions and the manual page.

use crate::common::{assert_contains, assert_fits_80_columns, check, run, sample, words};

/// The lines of `quorate --help` that name a command, in their order.
fn command_lines() -> Vec<String> {
    let help = run(&["--help"]).success();
    let groups = help.lines().skip_while(|line| *line != "Common commands:").take_while(|line| *line != "Options:");
    groups.filter(|line| line.starts_with("  ")).map(str::to_string).collect()
}

fn subcommand_names() -> Vec<String> {
    command_lines().iter().map(|line| words(line)[0].to_string()).collect()
}

/// The examples in the help of a command, as the words before any redirection or pipe.
fn examples(command: &str) -> Vec<Vec<String>> {
    let help = run(&[&words(command)[..], &["--help"]].concat()).success();
    let lines = help.lines().skip_while(|line| *line != "Examples:").skip(1);
    let lines: Vec<&str> =
        lines.take_while(|line| line.is_empty() || line.starts_with(' ')).filter(|line| !line.is_empty()).collect();
    let example = |pair: &[&str]| {
        assert!(pair[0].starts_with("  # ") && pair[1].starts_with(&format!("  quorate {command}")), "{help}");
        shlex::split(pair[1]).unwrap().into_iter().take_while(|word| word != ">" && word != "|").collect()
    };
    lines.chunks(2).map(example).collect()
}

#[test]
fn the_help_gives_every_command_one_short_line() {
    assert_fits_80_columns(&command_lines().join("\n"));
    let mut listed = subcommand_names();
    assert_eq!(listed[0], "run");
    // The completions come from the parser, and not from the groups of the help.
    let script = run(&["completions", "fish"]).success();
    let of_commands = script.lines().filter(|line| line.contains("_needs_command\" -f -a "));
    let mut parsed: Vec<&str> = of_commands.map(|line| line.split('"').nth(3).unwrap()).collect();
    parsed.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, parsed);
    assert_contains(&script, &["-a \"run\" -d 'Run a scenario and print a report'"]);
}

#[test]
fn every_example_parses() {
    let registry = quorate::builtin();
    for command in sample(6, subcommand_names().into_iter().chain(["history check", "history convert"].map(str::to_string))) {
        let examples = examples(&command);
        assert!(examples.len() >= 2, "{command} has {examples:?}");
        for example in examples {
            assert_eq!(quorate_sdk::check_command_line(&registry, &example), Ok(()), "{example:?}");
        }
    }
    assert!(quorate_sdk::check_command_line(&registry, &["quorate", "run"].map(str::to_string)).is_err());
}

/// Some examples write files, so they run in a temporary folder that holds the scenarios, the docs, two results and a recording.
#[cfg(unix)]
#[test]
#[ignore = "slow unless the command is optimised"]
fn the_first_example_of_every_command_works() {
    let folder = crate::common::TestFolder::new();
    for name in ["scenarios", "docs"] {
        std::os::unix::fs::symlink(crate::common::root().join(name), folder.path(name)).unwrap();
    }
    for out in ["baselines/push", "results/push"] {
        check(&folder.run(&["run", "scenarios/gossip/push.toml", "--seeds", "3", "--out", out]), 0, &[]);
    }
    check(
        &folder.run(&["run", crate::common::effort("course/booking", "raft/swarm"), "--seed", "3", "--record", "run.toml"]),
        0,
        &[],
    );
    // Other tests run these commands on smaller inputs.
    let slow = words("run list new check table trace plot report shrink why explore search advise schema");
    for command in crate::common::select(subcommand_names(), |command| !slow.contains(&command.as_str())) {
        let example = examples(&command).remove(0);
        let arguments: Vec<&str> = example[1..].iter().map(String::as_str).collect();
        // The playground never ends; `playground_server` has its tests.
        if arguments != crate::authoring::VALIDATE_ALL && command != "playground" {
            check(&folder.run(&arguments), 0, &[]);
        }
    }
}

#[test]
fn completions_and_the_manual_page_list_every_subcommand() {
    let commands = subcommand_names();
    for shell in sample(2, ["bash", "elvish", "fish", "powershell", "zsh"]) {
        let script = run(&["completions", shell]);
        check(&script, 0, &[]);
        for command in &commands {
            assert!(script.stdout.contains(command), "{shell}: {command}");
        }
        // The scripts for the other shells do not list the possible values of arguments.
        if ["bash", "zsh"].contains(&shell) {
            assert!(script.stdout.contains("pn-counter") && script.stdout.contains("topologies"), "{shell}");
        }
    }
    let page = run(&["man"]);
    check(&page, 0, &[]);
    assert!(page.stdout.contains(".TH quorate 1"), "{}", page.stdout);
    for command in &commands {
        assert!(page.stdout.contains(&format!(".SH \"{}\"\n", command.to_uppercase())), "{command}");
    }
}
