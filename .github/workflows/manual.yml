# Builds the manual and checks its links. To publish it from `main`, set the source of GitHub Pages to GitHub Actions, and the
# repository variable PUBLISH_MANUAL to `true`.
name: Manual
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency: manual-${{ github.ref }}
env:
  ENGINE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/manual target/site
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/site

  publish:
    if: github.event_name == 'push' && vars.PUBLISH_MANUAL == 'true'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
