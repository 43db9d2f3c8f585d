# Runs each part of scripts/check-all as a job: weekly, by hand, and before a release.
name: check-all
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  list:
    # Needs no Rust: it only prints the names of the parts.
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: |
          parts=$(scripts/check-all --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  check:
    needs: list
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    # The parts install packages of Debian 12, trace programs, and mount a small disk.
    container:
      image: rust:1.100-bookworm
      options: --init --privileged --shm-size 2g
    timeout-minutes: 360
    env:
      PART: ${{ matrix.part }}
    steps:
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          # Some parts compare with the last release.
          fetch-depth: 0
          persist-credentials: false
      - name: Install Python and micromamba
        run: |
          apt-get update
          apt-get install -y --no-install-recommends python3 python3-venv
          curl --fail --silent --show-error --location --output /usr/local/bin/micromamba \
            https://github.com/mamba-org/micromamba-releases/releases/latest/download/micromamba-linux-64
          chmod +x /usr/local/bin/micromamba
      - run: scripts/check-all --install "$PART"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: log-${{ matrix.part }}
          path: target/check-all/*.log
          overwrite: true
