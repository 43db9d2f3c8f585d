# Runs the README's commands on each system, and the parts of .ci/run on Linux. Git keeps the system's settings
# and nothing is cached, as in a new user's clone.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        parts: [readme, scripts lints, results, tools]
    runs-on: ubuntu-24.04
    # .ci/run installs Debian's Chromium. Its lints deny warnings, so the version of Rust is fixed.
    container:
      image: rust:1.100-bookworm
      # The tests trace programs and turn off their address randomisation.
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined --shm-size 2g
    timeout-minutes: 120
    steps:
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          # One step compares with the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Install Python, clippy and rustfmt
        run: |
          apt-get update
          apt-get install -y --no-install-recommends python3 libpython3.11 python3-pip python3-venv
          rustup component add clippy rustfmt
      - run: .ci/run ${{ matrix.parts }}

  readme:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - name: Check links out as plain files, as Git for Windows does by default
        if: runner.os == 'Windows'
        run: git config --global core.symlinks false
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.12"
      - name: Select Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --no-self-update
          rustup default 1.100
      - id: first
        run: cargo run -- run scenarios/course/booking.toml
      - run: cargo test --workspace
      - name: Run a program as a node
        if: ${{ !cancelled() && steps.first.outcome == 'success' }}
        # Git Bash would change the names of the environment's variables to upper case.
        shell: pwsh
        run: cargo run -- run examples/programs/echo.toml --allow-programs
