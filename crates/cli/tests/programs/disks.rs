//! Tests of a machine's own paths, and of the faults of its disk.

use crate::common::{Output, TestFolder, effort, is_thorough, sample};
use crate::{RunsLines, assert_says, folder};
use std::collections::BTreeSet;

macro_rules! named {
    ($($test:ident),* $(,)?) => { [$((concat!("disks::", stringify!($test)), $test)),*] };
}

pub(crate) const TESTS: [(&str, fn()); 17] = named![
    own_paths_behave_like_real_ones,
    own_paths_are_on_the_disk,
    a_change_outside_the_disk_is_named,
    unfit_paths_are_refused,
    a_kill_keeps_changes_unsynced,
    lost_changes_are_counted,
    a_killed_machine_closes_and_refuses_connections,
    a_failed_sync_has_three_kinds,
    ext4_commits_names_and_replacements,
    bits_flip_in_the_chosen_files,
    faults_that_wait_for_events_are_foreseen,
    a_random_corruption_shrinks_and_is_told,
    unix_sockets_work_in_own_paths,
    a_crash_undoes_the_names_of_sockets,
    sockets_and_segments_belong_to_the_user,
    bits_flip_in_what_the_start_up_wrote,
    a_rare_fault_gives_its_option_an_effect,
];

const CRASH: &str = "{ at = \"5s\", for = \"1s\", crash = 0 }";

/// A scenario of one node that takes the steps of [`crate::file_steps`].
fn write_scenario(folder: &TestFolder, steps: &str, options: &str, faults: &str) {
    let start = "schema = 1\nname = \"disks\"\nduration = \"60s\"\nnodes = 1";
    let program = format!("[protocol.program]\nserver = \"./node --server steps {steps}\"");
    folder.write("run.toml", format!("{start}\nfaults = [{faults}]\n{program}\n{options}\n"));
}

fn scenario(steps: &str, options: &str, faults: &str) -> TestFolder {
    let folder = folder();
    write_scenario(&folder, steps, options, faults);
    folder
}

fn run(folder: &TestFolder, flags: &str) -> Output {
    folder.line(&format!("run run.toml --allow-programs {flags}"))
}

/// What the server has printed between angle brackets.
fn report(folder: &TestFolder, flags: &str) -> String {
    let output = run(folder, &format!("--format json {flags}"));
    let text = output.stdout.split_once("| <").and_then(|(_, rest)| rest.split_once('>'));
    text.unwrap_or_else(|| panic!("{}{}", output.stdout, output.stderr)).0.to_string()
}

#[track_caller]
fn check(folder: &TestFolder, expected: &str) {
    assert_eq!(report(folder, ""), expected);
}

/// The steps run first on Linux, in a folder that is then made an own path.
fn own_paths_behave_like_real_ones() {
    let folder = folder();
    std::fs::create_dir(folder.path("data")).unwrap();
    let data = folder.path("data").canonicalize().unwrap().display().to_string();
    let steps = "count:D mkdir:D/a/b put:D/a/f:x link:D/a:D/absolute link:a/b:D/relative read:D/absolute/f read:D/relative/../f \
                 cd:D/relative pwd read:../f read:../../../data/a/f real:D/absolute/b/ target:D/absolute target:/proc/self/cwd \
                 read:D/missing/../a/f read:D/a/f/ link:D/new:D/dangling put:D/dangling:y read:D/new rename:D/absolute:D/moved \
                 count:D/moved/ script:D/tool run:D/tool cd:/ remove:D/a count:D end:D"
        .replace('D', &data);
    let native = std::process::Command::new(folder.path("node")).args(["--server", "steps"]).args(steps.split(' ')).output();
    let expected = "0 [x] [x] D/a/b [x] [x] D/a/b D/a D/a/b E2 E20 [y] 2 ran 5";
    assert_eq!(String::from_utf8_lossy(&native.unwrap().stdout).trim(), format!("<{expected}>"));
    std::fs::remove_file(folder.path("data/new")).unwrap();
    write_scenario(&folder, &steps, &format!("paths = [\"{data}\", \"/tmp\"]"), "");
    check(&folder, expected);
    assert!(!folder.path("data/new").exists());
}

fn own_paths_are_on_the_disk() {
    let steps =
        "put:LOG:a sync:LOG append:LOG:b put:/dev/shm/quorate-test:m sync:/dev/shm/quorate-test at:6 read:LOG count:/dev/shm end";
    let steps = steps.replace("LOG", "/var/lib/quorate-test/db/#");
    let paths = "paths = [\"/var/lib/quorate-test/db\", \"/dev/shm\"]";
    check(&scenario(&steps, paths, CRASH), "[a]|[ab] 0");
    if is_thorough() {
        check(&scenario(&steps, &format!("{paths}\ncrash = \"kill\""), CRASH), "[ab] 1");
        check(&scenario(&steps, &format!("{paths}\ncrash = \"kill\""), &format!("{{ at = \"4s\", wipe = 0 }}, {CRASH}")), "E2 0");
    }
}

fn a_change_outside_the_disk_is_named() {
    let folder = folder();
    std::fs::create_dir(folder.path("db")).unwrap();
    let log = folder.path("db").canonicalize().unwrap().join("log").display().to_string();
    let steps = format!("append:{log}:a put:/dev/null:a put:inside:a");
    write_scenario(&folder, &steps, "", "");
    assert_says(&run(&folder, "--seeds 2"), 0, &["HELD", &format!("crashes do not affect {log}, and other nodes and seeds")]);
    assert_eq!(folder.read("db/log"), "aa");
    write_scenario(&folder, &format!("{steps} read:db/log end"), "paths = [\"db\"]", "");
    let output = run(&folder, "");
    assert_says(&output, 1, &["<[a]>"]);
    assert!(!output.stdout.contains("own-disk") && folder.read("db/log") == "aa");
}

fn unfit_paths_are_refused() {
    let cases = [
        ("/", "belongs to the system"),
        ("run.toml", "is a file; name its folder"),
        (".", "is the scenario's folder"),
        ("missing/../db", "does not exist"),
        ("~/db", "is no path"),
    ];
    for (path, message) in sample(1, cases) {
        assert_says(&run(&scenario("end", &format!("paths = [\"{path}\"]"), ""), ""), 2, &[message]);
    }
}

fn a_kill_keeps_changes_unsynced() {
    let steps = "put:#:a sync:# append:#:b at:3 sleep:0 at:6 read:# end at:50 read:# end";
    let kill = "{ at = \"2s\", for = \"1s\", crash = 0 }";
    let power_failure = |at| format!("{{ at = \"{at}\", for = \"1s\", crash = {{ nodes = 0, tail = \"torn\" }} }}");
    let cases = [(power_failure("5s"), "[a]|[ab]"), (CRASH.to_string(), "[ab]"), (power_failure("49s"), "[ab]")];
    for (second, expected) in sample(1, cases) {
        check(&scenario(steps, "crash = \"by-tail\"", &format!("{kill}, {second}")), expected);
    }
}

fn lost_changes_are_counted() {
    let folder = scenario("put:#:a sync:# append:#:b append:#:c at:6 read:# end", "", CRASH);
    for seed in 1..=effort(1, 4) {
        let kept = report(&folder, &format!("--seed {seed}"));
        let lost = run(&folder, &format!("--seed {seed} --format json")).json()["metrics"]["disk.records_lost"].as_f64();
        assert_eq!(lost > Some(0.0), kept != "[abc]", "{kept}");
    }
}

fn a_killed_machine_closes_and_refuses_connections() {
    let options = "crash = \"kill\"\nrole.first.server = \"./node --server echo\"\n[roles]\nfirst = 0";
    let folder = scenario("sleep:1 connect:n0 sleep:1 connect:n0 end", options, "{ at = \"1550ms\", for = \"9s\", crash = 0 }");
    assert_eq!(report(&folder, "--set nodes=2"), "E111");
    folder.write("run.toml", folder.read("run.toml").replace("steps sleep:1", "outlive"));
    assert_eq!(report(&folder, "--set nodes=2"), "UnexpectedEof");
}

/// Each file's second sync fails, after writes to two pages.
fn a_failed_sync_has_three_kinds() {
    let faults = format!("{{ at = \"1s\", for = \"2s\", full-disk = 0 }}, {CRASH}");
    let start = "put:#:a sync:# sleep:2 page:#:0:b page:#:1:cc sync:#";
    let cases = [
        ("no-space", "read:# end", "E28 [bcc]"),
        ("no-space", "sleep:2 sync:# at:6 read:# end", "[bcc]"),
        ("io-error", "sleep:2 sync:# read:# end", "E5 [bcc]"),
        ("io-error", "sleep:2 sync:# at:6 read:# end", "[a]"),
        ("io-error", "sleep:2 page:#:1:d sync:# at:6 read:# end", "[adc]"),
        ("lie", "read:# end", "[bcc]"),
        ("lie", "at:6 read:# end", "[a]|[b]|[bcc]"),
    ];
    for (kind, rest, expected) in sample(1, cases) {
        check(&scenario(&format!("{start} {rest}"), &format!("failed-sync = \"{kind}\""), &faults), expected);
    }
}

fn ext4_commits_names_and_replacements() {
    let (ext4, late) = ("file-system = \"ext4\"", "{ at = \"7s\", for = \"1s\", crash = 0 }");
    let steps = "put:renamed#:old put:cut#:old sync:renamed# sync:cut# put:new#:new rename:new#:renamed# put:cut#:new append:plain#:x \
                 at:8 read:renamed# read:cut# read:plain# end";
    check(&scenario(steps, ext4, late), "[new] [new] []|[x]");
    if is_thorough() {
        let strict = report(&scenario(steps, "", late), "");
        assert!(strict.contains("[old]") && strict.contains("E2"), "{strict}");
        // A sync that makes a file longer commits the names of other files too.
        let steps = "put:log:a sync:log mkdir:folder# append:log:b sync:log at:3 count:folder# end";
        let early = "{ at = \"2s\", for = \"1s\", crash = 0 }";
        check(&scenario(steps, ext4, early), "0");
        assert!(report(&scenario(steps, "", early), "").contains("E2"));
    }
}

const FILL: &str = "mkdir:wal fill:wal/1.log fill:state sync:wal/1.log sync:state";

fn bits_flip_in_the_chosen_files() {
    let steps = format!("{FILL} at:6 ones:wal/1.log ones:state end");
    let faults = format!(
        "{{ at = \"1s\", corrupt = {{ nodes = 0, bits = 3 }} }}, {{ at = \"5500ms\", corrupt = {{ nodes = 0 }} }}, {CRASH}"
    );
    check(&scenario(&steps, "corrupt-files = [\"*.log\"]", &faults), "79996 80000");
    if is_thorough() {
        let ones = report(&scenario(&steps, "", &faults), "");
        assert_eq!(ones.split(' ').map(|count| count.parse::<u32>().unwrap()).sum::<u32>(), 159_996);
        assert_says(&run(&scenario(&steps, "corrupt-files = [\"*.db\"]", &faults), ""), 1, &["n0 has no data in corrupt-files"]);
        // The engine drops the damaged records, which must not look like a wipe.
        let with_wipe = format!("{faults}, {{ at = \"50s\", wipe = 0 }}");
        check(&scenario(&steps, "corrupt-files = [\"state\"]", &with_wipe), "80000 79996");
    }
}

/// The first guesses are one corruption, and a kill.
fn faults_that_wait_for_events_are_foreseen() {
    let steps = format!("{FILL} put:/dev/shm/a:a sleep:1 sync:state sleep:1 sync:state at:4 ones:state count:/dev/shm end");
    let faults = "{ at = \"50s\", for = \"1s\", crash = 0 }, \
                  { at = \"500ms\", when = { synced = true, nth = \"every\" }, corrupt = { nodes = \"there\", bits = 2 } }, \
                  { at = \"1500ms\", when = { synced = true, after = \"1s\" }, for = \"1s\", crash = { nodes = \"there\", tail = \"torn\" } }";
    let options = "crash = \"by-tail\"\ncorrupt-files = [\"state\"]\npaths = [\"/dev/shm\"]";
    check(&scenario(&steps, options, faults), "79996 0");
}

fn a_random_corruption_shrinks_and_is_told() {
    let nemesis = "[nemesis]\nfrom = \"1s\"\nquiet = \"55s\"\ncorrupt = { every = \"1s\" }";
    let options = format!("crash = \"kill\"\ncorrupt-files = [\"state\"]\n{nemesis}");
    let folder = scenario(&format!("{FILL} at:6 intact:state"), &options, CRASH);
    let small = folder.line("shrink run.toml --allow-programs --runs 30 --out small.toml --format json").json();
    let story = small["story"].to_string();
    assert!(story.contains("n0 was only killed") && story.contains("n0 has a flipped bit in byte"), "{story}");
    assert_eq!(small["faults"], 2, "{story}");
}

fn unix_sockets_work_in_own_paths() {
    let steps = "mkdir:D listen:D/s link:D/s:D/link call:D/s call:D/link listen:D/link count:D cd:D call:link unlink:s call:D/s \
                 listen:/run/quorate-test/s count:/run/quorate-test end";
    let paths = "paths = [\"/var/lib\", \"/run/quorate-test\"]";
    check(&scenario(&steps.replace('D', "/var/lib/quorate-test"), paths, ""), "E98 2 E2 1");
}

/// A socket replaces a file, moves and goes. The seed decides how many of these steps survive.
fn a_crash_undoes_the_names_of_sockets() {
    let steps = "put:a:x sync:a unlink:a listen:a rename:a:b unlink:b at:6 call:a call:b end";
    let folder = scenario(steps, "", CRASH);
    let reports: BTreeSet<String> = (1..=effort(3, 12)).map(|seed| report(&folder, &format!("--seed {seed}"))).collect();
    assert!(
        reports.len() > 1 && reports.iter().all(|report| ["E111 E2", "E2 E111", "E2 E2"].contains(&&**report)),
        "{reports:?}"
    );
}

fn sockets_and_segments_belong_to_the_user() {
    check(&scenario("listen:s owners:s end", "user = \"nobody\"", ""), "65534");
}

fn bits_flip_in_what_the_start_up_wrote() {
    let options = "ready = [\"/bin/sh\", \"-c\", \"sleep 0.2\"]\ncorrupt-files = [\"state\"]";
    let faults = format!("{{ at = \"1s\", corrupt = {{ nodes = 0, bits = 3 }} }}, {CRASH}");
    check(&scenario(&format!("{FILL} at:6 ones:state end"), options, &faults), "79997");
}

fn a_rare_fault_gives_its_option_an_effect() {
    let warnings = |pattern: &str| {
        let options = format!("failed-sync = \"lie\"\ncorrupt-files = [\"a\"]\n[nemesis]\nquiet = \"1s\"\n{pattern}");
        let errors = run(&scenario("end", &options, ""), "").stderr;
        ["failed-sync", "corrupt-files"].map(|option| errors.contains(&format!("{option}: this has no effect")))
    };
    let rarely = "every = { exponential = { mean = \"9000s\" } }";
    assert_eq!(warnings(&format!("corrupt = {{ {rarely} }}")), [true, false]);
    assert_eq!(warnings(&format!("full-disk = {{ {rarely}, lasts = \"1s\" }}")), [false, true]);
}
