# Publishes a GitHub release for a pushed tag such as v1.2.3.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
env:
  ENGINE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    outputs:
      failed: ${{ steps.release.outputs.failed }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Compare the tag with Cargo.toml and the changelog
        run: .ci/release-notes "$GITHUB_REF_NAME"
      - uses: ./.github/toolchain
        with:
          targets: "aarch64-unknown-linux-gnu,armv7-unknown-linux-gnueabihf,i686-unknown-linux-gnu,riscv64gc-unknown-linux-gnu,\
            aarch64-apple-darwin,x86_64-apple-darwin"
      - name: Install the cross-compilers
        run: |
          sudo apt-get -q update
          sudo apt-get -q -y install gcc-{aarch64-linux-gnu,arm-linux-gnueabihf,i686-linux-gnu,riscv64-linux-gnu}
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install cargo-zigbuild
          echo "$RUNNER_TEMP/zig/bin" >>"$GITHUB_PATH"
      - name: Build the packages
        id: release
        run: |
          if ! .ci/release; then
            failed=$(cat target/failed-targets)
            echo "failed=$failed" >>"$GITHUB_OUTPUT"
          fi
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: packages
          path: target/packages

  # Fails the workflow, without stopping the release of the other targets.
  all-targets-built:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - if: needs.build.outputs.failed != ''
        env:
          FAILED: ${{ needs.build.outputs.failed }}
        run: |
          echo "::error::There are no packages for $FAILED. See the log of the build job."
          exit 1

  install-linux:
    needs: build
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu}
          - {runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps: &install
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: site/releases/download/${{ github.ref_name }}
      - name: Install from a loopback server, and apply a saved plan
        if: ${{ !contains(needs.build.outputs.failed, matrix.target) }}
        shell: bash
        run: |
          python3 -m http.server --bind 127.0.0.1 --directory site 8000 >/dev/null 2>&1 &
          export ENGINE_REPOSITORY=http://127.0.0.1:8000 PATH=$HOME/.local/bin:$PATH
          curl -fsS --retry 8 --retry-connrefused "$ENGINE_REPOSITORY/releases/download/$GITHUB_REF_NAME/install.sh" | sh
          engine --version | grep -F "${GITHUB_REF_NAME#v} (${GITHUB_SHA:0:12})"
          tests/tools/platforms/check -i localhost, -c local

  install-macos:
    needs: build
    strategy:
      matrix:
        include:
          - {runner: macos-15, target: aarch64-apple-darwin}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps: *install

  publish:
    needs: [checks, build, install-linux, install-macos]
    if: ${{ !cancelled() && needs.checks.result == 'success' && needs.install-linux.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - run: .ci/release-notes "$GITHUB_REF_NAME" >notes.md
      - name: Withhold the macOS packages, which failed their test
        if: needs.install-macos.result != 'success'
        run: |
          # The Homebrew formula names their archives.
          rm -f packages/*-apple-darwin.* packages/*-macosx_* packages/engine.rb
          sed -i -E '/-apple-darwin\.|-macosx_| engine\.rb$/d' packages/SHA256SUMS
          printf '\n**This release has no macOS packages and no Homebrew formula: the installation test failed on macOS.**\n' >>notes.md
      - name: Attest that this workflow built the packages
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: packages/*
      - env:
          GH_TOKEN: ${{ github.token }}
          FAILED: ${{ needs.build.outputs.failed }}
        run: |
          if [ -n "$FAILED" ]; then
            printf '\n**These targets failed to build, so they have no packages, and their agents may be missing:** %s\n' "$FAILED" >>notes.md
          fi
          options=(--verify-tag --title "${GITHUB_REF_NAME#v}" --notes-file notes.md)
          [[ $GITHUB_REF_NAME != *-* ]] || options+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" "${options[@]}" packages/*
