# Builds an archive and a wheel for each platform, tries each on a machine that did not build it, and publishes them as the release of
# the tag, if all tests and checks pass. Started by hand, it publishes nothing. See CONTRIBUTING.md.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  check-all:
    uses: ./.github/workflows/check-all.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        # Built in these images, the command runs with glibc 2.28 or later.
        include:
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04, image: quay.io/pypa/manylinux_2_28_x86_64 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm, image: quay.io/pypa/manylinux_2_28_aarch64 }
          - { target: x86_64-apple-darwin, runner: macos-15-intel, image: "" }
          - { target: aarch64-apple-darwin, runner: macos-15, image: "" }
          - { target: x86_64-pc-windows-msvc, runner: windows-2025, image: "" }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.image }}
    timeout-minutes: 180
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - name: Check out the same bytes and links on every system
        run: |
          git config --global core.autocrlf false
          git config --global core.symlinks true
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: The tag names the version
        if: github.ref_type == 'tag'
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Install rustup, and choose the image's Python
        if: matrix.image != ''
        run: |
          curl --proto '=https' --tlsv1.2 --fail --silent --show-error https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          printf '%s\n' "$HOME/.cargo/bin" /opt/python/cp312-cp312/bin >> "$GITHUB_PATH"
      - uses: actions/setup-python@v7
        if: matrix.image == ''
        with:
          python-version: "3.12"
      - name: Select Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --no-self-update --component llvm-tools
          rustup default 1.100
      - run: python -m pip install 'maturin>=1.9,<2'
      - run: scripts/release --wheel --out target/files "$TARGET"
      - uses: actions/upload-artifact@v7
        with:
          name: release-${{ matrix.target }}
          path: target/files
          if-no-files-found: error

  try:
    # Needs no Rust: it runs the files that `build` made.
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
          - { target: aarch64-apple-darwin, runner: macos-15 }
          - { target: x86_64-pc-windows-msvc, runner: windows-2022 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.10"
      - uses: actions/download-artifact@v8
        with:
          name: release-${{ matrix.target }}
          path: target/files
      - run: python scripts/try-release target/files/*.tar.gz target/files/*.whl

  publish:
    needs: [test, check-all, try]
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: release-*
          path: files
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          changes=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "Changes and upgrade steps: $changes" files/*
