# Publishes the playground, the manual and the crates' documentation on GitHub Pages. In the repository's settings, the source of
# Pages must be "GitHub Actions".
name: pages
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Select Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --no-self-update --target wasm32-unknown-unknown
          rustup default 1.100
      - run: cargo install --locked mdbook --version 0.5.4
      - run: scripts/site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
