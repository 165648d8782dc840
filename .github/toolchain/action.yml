# A rust-toolchain.toml would make rustup download this version on every machine, so only the workflows are pinned.
name: Toolchain
description: Install the Rust version that Cargo.toml names, so that a new Clippy cannot fail an unchanged commit
inputs:
  targets:
    description: Additional Rust targets, separated by commas
    default: ""
  nextest:
    description: Also download the cargo-nextest that .config/nextest.toml names, for x86-64 Linux
    default: "false"
runs:
  using: composite
  steps:
    - shell: bash
      env:
        TARGETS: ${{ inputs.targets }}
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
        rustup toolchain install "$version" --no-self-update --profile minimal --component clippy,rustfmt ${TARGETS:+--target "$TARGETS"}
        echo "RUSTUP_TOOLCHAIN=$version" >>"$GITHUB_ENV"
    - if: inputs.nextest == 'true'
      shell: bash
      run: |
        version=$(sed -n 's/^nextest-version = "\(.*\)"/\1/p' .config/nextest.toml)
        curl --proto '=https' -LsSf "https://get.nexte.st/$version/linux" | tar -xzf - -C "${CARGO_HOME:-$HOME/.cargo}/bin"
