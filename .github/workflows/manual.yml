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
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/manual target/site
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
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
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
