# Copy to .github/workflows/convergence.yml. The scenario files are in scenarios/ of your repository.
name: convergence
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"        # every night, with more seeds
permissions:
  contents: read

jobs:
  bounds:
    runs-on: ubuntu-latest
    timeout-minutes: 120    # without a cache, the command builds once, and a crate of your own twice
    steps:
      - uses: actions/checkout@v7
      - name: Select Rust    # only a crate of your own needs this step
        run: |
          rustup toolchain install 1.100 --profile minimal --no-self-update
          rustup default 1.100
      # Replace REF by a commit, so that results change only when you update it.
      - uses: OWNER/quorate@REF
        with:
          files: scenarios
          seeds: ${{ github.event_name == 'schedule' && '10000' || '' }}
          base: ${{ github.event.pull_request.base.sha }}    # a pull request is compared with the commit that it would change
          # build: cargo build                               # for a program or a crate
          # command: target/debug/mine                       # for a crate
          # allow-programs: true                             # for a program or a class
          junit: quorate.xml
          report: quorate-report    # an HTML page for each failing scenario, uploaded as an artifact
