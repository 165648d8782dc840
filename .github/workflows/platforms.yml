# Runs tests/tools/platforms/check on the platforms that the test hosts cannot provide. Update engine/docs/support.md from the results.
name: Platforms
on:
  schedule:
    - cron: "17 1 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  controller:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
      - run: cargo install --locked --path engine
      - if: runner.os == 'macOS'
        run: tests/tools/platforms/check -i localhost, -c local
      - if: runner.os == 'Linux'
        run: tests/tools/platforms/check -i localhost, -c local --tags all,system && tests/run

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/toolchain
      - run: cargo install --locked --path engine --root "$RUNNER_TEMP/engine"
      # Artifacts do not keep file modes.
      - run: tar -cf engine.tar -C "$RUNNER_TEMP/engine" bin
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: engine
          path: engine.tar

  # AlmaLinux is the RHEL-family host that has its own kernel, systemd and SELinux policy.
  image-preset:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        image: [debian-12, debian-13, ubuntu-22.04, ubuntu-24.04, ubuntu-26.04, almalinux-9, almalinux-10, rocky-10]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      ENGINE_ACCELERATOR: kvm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: engine
      - run: sudo tar -xf engine.tar -C /usr/local --no-same-owner
      - run: sudo apt-get -q update && sudo apt-get -q -y install qemu-system-x86 qemu-utils && sudo chown "$USER" /dev/kvm
      - run: |
          echo '{plugin: machines, machines: [{name: guest, image: ${{ matrix.image }}, memory: 2G}]}' >vms.yaml
          engine machines up -i vms.yaml
          tests/tools/platforms/check -i vms.yaml --tags all,system
          engine machines destroy -i vms.yaml --yes

  rhel-family-container:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        image: ["rockylinux/rockylinux:9", "quay.io/centos/centos:stream9", "fedora:latest"]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: engine
      - run: sudo tar -xf engine.tar -C /usr/local --no-same-owner
      - run: |
          docker run --detach --init --name guest '${{ matrix.image }}' sleep infinity
          echo 'guest ansible_connection=docker' >hosts
          tests/tools/platforms/check -i hosts --tags all,system
