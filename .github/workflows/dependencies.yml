# Checks licences and security advisories against .cargo/deny.toml.
name: Dependencies
on:
  # An advisory can appear without a commit.
  schedule:
    - cron: "17 5 * * *"
  workflow_call:
permissions:
  contents: read
jobs:
  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: micromamba create -y -p "$RUNNER_TEMP/tools" -c conda-forge cargo-deny=0.19.0
      - run: '"$RUNNER_TEMP/tools/bin/cargo-deny" --locked check'
