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
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      # A pull request is compared with the branch that it would change.
      - uses: actions/checkout@v6
        if: github.event_name == 'pull_request'
        with:
          ref: ${{ github.base_ref }}
          path: base
      # Replace REF by a commit, so that results change only when you update it.
      - uses: OWNER/quorate@REF
        with:
          files: scenarios
          seeds: ${{ github.event_name == 'schedule' && '10000' || '' }}
          against: ${{ github.event_name == 'pull_request' && 'base' || '' }}
          junit: quorate.xml
          report: quorate-report    # an HTML page for each failing scenario, uploaded as an artifact
