name: Checks
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  tests:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [local, hosts 1/3, hosts 2/3, hosts 3/3]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Test hosts need root on Debian. They are containers too, with overlays that cannot be on the overlay of this one.
    container:
      image: rust:1-bookworm
      options: --privileged --init --cgroupns=host --volume /var/cache/engine-tests --volume /tmp
    env:
      # `.ci/run` works in this home directory.
      WORK: /home/integration-tests
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
        with:
          nextest: true
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ${{ env.WORK }}/.cargo/registry
            ${{ env.WORK }}/engine/target
          key: tests-${{ hashFiles('Cargo.toml', 'Cargo.lock', '.cargo/config.toml') }}
      - name: Install Go, which builds the chain programs
        run: curl --proto '=https' -LsSf https://go.dev/dl/go1.27.5.linux-amd64.tar.gz | tar -xzf - -C /usr/local && echo /usr/local/go/bin >>"$GITHUB_PATH"
      - run: .ci/run ${{ matrix.part }}
      - name: Keep only the dependencies for the cache
        run: cd "$WORK/engine" && CARGO_HOME=$WORK/.cargo cargo clean --workspace --profile quick

  macos:
    # A release builds macOS itself, and publishes the Linux packages even if that fails.
    if: github.ref_type != 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
        with:
          targets: aarch64-apple-darwin
      - name: Install the cross-compiler for the C dependencies
        run: |
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install cargo-zigbuild
          echo "$RUNNER_TEMP/zig/bin" >>"$GITHUB_PATH"
      - run: cargo-zigbuild check --locked --target aarch64-apple-darwin -p engine

  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: micromamba create -y -p "$RUNNER_TEMP/tools" -c conda-forge actionlint=1.7.12
      - run: '"$RUNNER_TEMP/tools/bin/actionlint"'

  dependencies:
    uses: ./.github/workflows/dependencies.yml
