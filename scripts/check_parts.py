"""The parts of scripts/check-all, and what each needs.

All commands are lines for bash, which runs them at the top of the repository with these variables:

    QUORATE   the optimised command; check-all builds it before the first line that names it
    TARGET    Cargo's target folder
    TOOLS     the folder for tools that need no place in the system
    OUT       an empty folder for the part's files
    CONDA     micromamba, mamba or conda
    SUDO      sudo for an ordinary user with --install, and otherwise empty
"""

from dataclasses import dataclass, replace


@dataclass(frozen=True)
class Need:
    name: str
    # Succeeds if the need is met, and changes nothing.
    probe: str
    install: str = ""
    # A folder below TOOLS that comes first on the part's PATH.
    programs: str = ""


@dataclass(frozen=True)
class Part:
    name: str
    summary: str
    commands: list[str]
    needs: tuple[Need, ...] = ()
    # A regular expression for the output of a command that succeeds although it left something out.
    skipped: str = ""


def debian(name: str, packages: str, probe: str = "") -> Need:
    install = f"$SUDO apt-get update && $SUDO apt-get install -y --no-install-recommends {packages}"
    return Need(name, probe or f"type -P {name}", install)


def pypi(packages: str, modules: str) -> Need:
    install = f'python3 -m venv "$TOOLS/python" && "$TOOLS/python/bin/pip" install {packages}'
    probe = f"python3 -c 'import {modules}'"
    return Need(", ".join(packages.split()), probe, install, "python/bin")


def conda(folder: str, packages: str) -> str:
    return f'$CONDA create -y -p "$TOOLS/{folder}" --override-channels -c conda-forge {packages}'


def with_servers(name: str, summary: str, parts: str, options: str = "") -> Part:
    """Runs each of these parts of check-servers alone, since that script stops at a failure."""
    script, folder = 'scripts/check-servers "$QUORATE"', '"$TOOLS/servers"'
    servers = Need(
        "the servers and their clients",
        f"{script} {parts} --needs --installed {folder}",
        f"{script} {parts} --needs --install {folder}",
    )
    options = f'--installed {folder} --no-record --out "$OUT" {options}'
    commands = [f"{script} {part} {options}" for part in parts.split()]
    return Part(name, summary, commands, (LINUX, VENV, servers))


# Every part has this need.
CARGO = Need("Rust's cargo", "type -P cargo")
LINUX = Need("Linux on x86-64", '[ "$(uname -sm)" = "Linux x86_64" ]')
ROOT_USER = Need("root (or sudo and --install)", '[ "$($SUDO id -u)" = 0 ]')
HISTORY = Need(
    "the history of the repository",
    '[ "$(git rev-parse --is-shallow-repository)" = false ]',
    "git fetch --unshallow",
)
VENV = debian("Python's venv", "python3-venv", "python3 -c 'import ensurepip'")
PYTHON_3_11 = Need(
    "Python 3.11 or later",
    "python3 -c 'import tomllib'",
    conda("python-3.11", "python=3.11"),
    "python-3.11/bin",
)
# Only this one name goes on the PATH, so that python3 stays the system's.
PYTHON_3_15 = Need(
    "Python 3.15",
    "python3.15 -c 'import ensurepip'",
    conda("python-3.15", "python=3.15")
    + ' && mkdir -p "$TOOLS/python-3.15/only" && ln -sf ../bin/python3.15 "$TOOLS/python-3.15/only"',
    "python-3.15/only",
)
OLD_PYTHON = replace(
    PYTHON_3_11,
    name="Python 3.10 or 3.11",
    probe="python3 -c 'import ensurepip, sys; sys.exit(sys.version_info >= (3, 12))'",
)
NODE = Need(
    "Node.js 26 or later",
    "node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' && command -v npm",
    conda("node", "nodejs=26"),
    "node/bin",
)
# The node imports the package slices, which the Go of Debian 12 lacks.
GO = Need("Go 1.21 or later", "go list slices", conda("go", "go-nocgo"), "go/bin")
JDK = debian("javac", "default-jdk-headless")
CHROMIUM = debian("chromium", "chromium", '[ -x "${CHROMIUM:-/usr/bin/chromium}" ]')
BROWSER = (NODE, CHROMIUM)
WASM = "wasm32-unknown-unknown"
WASM_TARGET = Need(
    f"Rust's target {WASM}",
    f'[ -d "$(rustc --print target-libdir --target {WASM})" ]',
    f"rustup target add {WASM} || " + conda("wasm", f"rust rust-std-{WASM}"),
    "wasm/bin",
)
WEB_BUILD = (PYTHON_3_11, debian("xz", "xz-utils"), WASM_TARGET)
OLDEST = "$(grep ^rust-version Cargo.toml | tr -dc 0-9.)"
OLDEST_RUST = Need(
    "the oldest supported Rust",
    f'[[ $(rustc --version) = "rustc {OLDEST}."* || $(rustup toolchain list) = *{OLDEST}-* ]]',
    f"rustup toolchain install --profile minimal --no-self-update {OLDEST} || "
    + conda("oldest-rust", f"rust={OLDEST}"),
    "oldest-rust/bin",
)
RECORDED = "$(sed -n '1s/.*rustc //p' results/bench/instructions.tsv)"
RECORDED_RUST = Need(
    "the Rust that results/bench/instructions.tsv names",
    f'[[ $(rustc --version) = "rustc {RECORDED} "* ]]',
    f"rustup toolchain install --profile minimal --no-self-update {RECORDED}"
    f' && mkdir -p "$TOOLS" && ln -sfn "$(rustup run {RECORDED} rustc --print sysroot)" "$TOOLS/recorded-rust"',
    "recorded-rust/bin",
)
MDBOOK = Need(
    "mdBook 0.5",
    '[[ $(mdbook --version) = "mdbook v0.5."* ]]',
    conda("mdbook", "mdbook=0.5")
    + ' || cargo install --locked --root "$TOOLS/mdbook" mdbook@0.5.4',
    "mdbook/bin",
)
OMNIPAXOS = '--locked --target-dir "$TARGET/omnipaxos" --config profile.dev.opt-level=0'
RANDOM_STREAM = (
    "cargo build --locked --profile thorough -p quorate-engine --example random_stream"
    ' && export RANDOM_STREAM="$TARGET/thorough/examples/random_stream"'
)

PARTS = [
    Part("tests", "Runs all tests at full size.", ["scripts/test-thoroughly"]),
    Part(
        "oracles",
        "Runs the long comparisons of the checkers with their oracles.",
        ["scripts/test-thoroughly --oracles"],
    ),
    Part(
        "random",
        "Tests the protocols on 5,000 random scenarios.",
        ["scripts/random-scenarios --count 5000"],
    ),
    Part(
        "measures",
        "Compares metrics and measures with a second implementation on 2,000 random scenarios.",
        ['scripts/check-measures "$QUORATE" --scenarios 2000'],
    ),
    Part(
        "laws",
        "Applies all laws of metrics to all protocols.",
        ['scripts/check-laws "$QUORATE"'],
    ),
    Part(
        "determinism",
        "Compares the output of the scenarios in two environments, and on one thread and two.",
        ['scripts/check-determinism "$QUORATE"'],
    ),
    Part(
        "options",
        "Checks that each option changes a run or gets a warning.",
        ['scripts/check-options --quorate "$QUORATE"'],
    ),
    Part(
        "costs",
        "Checks that a report names the cause of any cost above its closed form, and that no cost has grown.",
        ['scripts/check-costs "$QUORATE"'],
    ),
    Part(
        "cost-tables",
        "Runs every cost table with 4, 7 and 9 nodes, at 1, 80 and 400 ms.",
        ['scripts/check-cost-tables "$QUORATE"'],
    ),
    Part(
        "tables",
        "Runs every table in full, and fails if a cell newly differs from its expected value.",
        ['QUORATE_TABLES_OUT="$OUT" scripts/tables "$QUORATE"'],
    ),
    Part(
        "growth",
        "Checks that instructions and memory grow no faster than the simulated work.",
        ['scripts/growth --quorate "$QUORATE"', 'scripts/growth-grid --quorate "$QUORATE"'],
        (debian("valgrind", "valgrind"), debian("GNU time", "time", "env time --quiet true")),
    ),
    Part(
        "instructions",
        "Makes a release build, and compares its instructions for a seed of ten scenarios with the recorded figures, "
        "and those of seven commands with plainer ones.",
        [
            'cargo build --release --locked && scripts/check-instructions "$TARGET/release/quorate"',
            'scripts/check-work "$TARGET/release/quorate"',
        ],
        (LINUX, debian("valgrind", "valgrind"), RECORDED_RUST),
    ),
    Part(
        "shrinking",
        "Checks that shrunk runs still fail, and keep their cause.",
        [
            'scripts/check-shrinking --quorate "$QUORATE"',
            'scripts/shrink-causes --quorate "$QUORATE"',
        ],
    ),
    Part(
        "statistics",
        "Tests the intervals of `search`, and the random numbers with dieharder's quick tests.",
        ['scripts/search-coverage "$QUORATE"', f"{RANDOM_STREAM} && scripts/dieharder --quick"],
        (debian("dieharder", "dieharder"),),
    ),
    Part(
        "released-programs",
        "Compiles the Rust of the last release's examples, templates and manual.",
        ["scripts/check-released --programs"],
        (HISTORY,),
    ),
    Part(
        "released-quick",
        "Runs the last release's scenarios against its golden digests.",
        ['QUORATE="$QUORATE" scripts/check-released --quick'],
        (HISTORY,),
    ),
    Part(
        "released",
        "Checks the last release's files. The first run builds that release.",
        ['QUORATE="$QUORATE" scripts/check-released'],
        (HISTORY,),
    ),
    Part(
        "packages",
        "Builds and runs the packaged crates, and the example that is outside the workspace.",
        [
            "scripts/check-packages",
            f"cd examples/omnipaxos && cargo test {OMNIPAXOS}",
        ],
    ),
    Part(
        "oldest-rust",
        "Builds with the oldest supported Rust.",
        ["scripts/check-oldest-rust"],
        (OLDEST_RUST,),
    ),
    Part(
        "python",
        "Builds the Python wheel, and tests it in new virtual environments.",
        ["scripts/check-python --profile thorough"],
        (VENV, PYTHON_3_15),
    ),
    Part(
        "formats",
        "Reads the command's Parquet, OTLP and JUnit files with other projects' parsers.",
        [
            'scripts/check-parquet "$QUORATE"',
            'scripts/check-otlp "$QUORATE"',
            # The planted mistake puts a failure into the report.
            '"$QUORATE" check museum/raft-fig8 --set variant=commit-earlier-term'
            + ' --junit "$OUT/junit.xml"; [ $? = 1 ] && scripts/junit-reads.py "$OUT/junit.xml"',
        ],
        (OLD_PYTHON, pypi("opentelemetry-proto junitparser", "opentelemetry.proto, junitparser")),
    ),
    Part(
        "latex",
        "Compiles the LaTeX of every table.",
        ["scripts/check-latex --profile thorough"],
        (debian("pdflatex with booktabs", "texlive-latex-recommended", "kpsewhich booktabs.sty"),),
        skipped="running 0 tests",
    ),
    Part(
        "sweeps",
        "Checks that a sweep resumes after kills and after a full disk.",
        ['$SUDO scripts/sweep-kills --quorate "$QUORATE"'],
        (ROOT_USER,),
        skipped="full disk: not tried.*",
    ),
    Part(
        "slurm",
        "Runs a sweep on a Slurm cluster on one machine.",
        ['$SUDO scripts/slurm/test "$QUORATE"'],
        (ROOT_USER, debian("Slurm", "slurm-wlm munge", "hash munged slurmctld slurmd sbatch")),
    ),
    Part(
        "programs",
        "Checks that programs in five languages repeat, and that the examples' mistakes are found.",
        ['scripts/check-programs "$QUORATE"'],
        (LINUX, GO, NODE, JDK),
    ),
    Part(
        "portable",
        "Checks that a portable program replays in another environment, or names what differs.",
        ['scripts/check-portable "$QUORATE" examples/programs/g_counter.toml'],
        (LINUX, VENV, debian("cc", "gcc libc6-dev")),
    ),
    with_servers(
        "servers",
        "Checks that real servers hold and repeat, and that their known weaknesses are found.",
        "starters repeat holds weaknesses leader speed",
    ),
    with_servers("models", "Runs the tables that compare a model with a real server.", "models"),
    with_servers(
        "museum",
        "Checks that each entry of the museum of servers fails, and its control holds in 10 seeds.",
        "museum",
        "--control-seeds 10",
    ),
    Part(
        "libraries",
        "Checks that each entry of the museum of libraries has its documented result.",
        ['scripts/check-libraries "$QUORATE"'],
        (LINUX, VENV, NODE, debian("redis-server", "redis-server")),
    ),
    Part(
        "gate",
        "Measures the error rates of the gate, and runs it and the recipe for pull requests on the templates.",
        [
            'scripts/check-gate "$QUORATE"',
            'scripts/check-recipe "$QUORATE"',
            'scripts/check-templates "$QUORATE"',
            'scripts/check-templates "$QUORATE" --only "library=*" --only crate',
        ],
        (LINUX,),
    ),
    Part(
        "copies",
        "Checks that the crates of `new --from` build, and have the results of their originals.",
        ['scripts/check-copies "$QUORATE"'],
    ),
    Part(
        "trace-page",
        "Tests the HTML of `report` and `trace` in Chromium.",
        ['scripts/check-trace-page "$QUORATE" "$OUT"'],
        BROWSER,
    ),
    Part(
        "playground",
        "Builds the playground, and tests it in Chromium.",
        ['ONLY= scripts/check-playground "$QUORATE" "$OUT"'],
        (*WEB_BUILD, *BROWSER),
    ),
    Part(
        "site",
        "Builds the playground, the manual and the Rust API, as on GitHub Pages.",
        ["scripts/site"],
        (*WEB_BUILD, MDBOOK),
    ),
]
