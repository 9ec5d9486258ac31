name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Releases run the same checks first.
  workflow_call:

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always

jobs:
  linux:
    name: Every test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          # The scenarios of every release are run.
          fetch-depth: 0
      - uses: dtolnay/rust-toolchain@1.95.0
        with:
          components: clippy, rustfmt
          targets: wasm32-unknown-unknown
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny, cargo-nextest
      - uses: mamba-org/setup-micromamba@v3
      - name: Install the tools and servers that tests use
        run: |
          sudo apt-get update
          sudo DEBIAN_FRONTEND=noninteractive apt-get install -y busybox-static etcd-server gdb librsvg2-bin nftables postgresql redis-sentinel redis-server strace tshark umoci
      - name: Allow the user namespaces that private roots need
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
        env:
          ANACHRON_REQUIRE_ROOTS: 1

  compatibility:
    name: Rustdoc, separate workspaces and Windows warnings
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@1.95.0
        with:
          components: clippy, rustfmt
          targets: x86_64-pc-windows-msvc
      - run: cargo xtask test rustdoc "warnings in separate workspaces" "portability to Windows"
        env:
          ANACHRON_STRICT_SKIPS: 1

  platforms:
    name: Fingerprints (${{ matrix.os }})
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@1.95.0
      # Every platform must reproduce the fingerprints in crates/experiment/tests/pinned-runs.md, so they all agree with each other.
      - name: Replay the catalogue and compare the fingerprints
        run: cargo xtask test fingerprints
      - name: Test the checker and the simulator
        run: cargo xtask test portable

  advisories:
    name: Security advisories
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          arguments: --workspace
          command: check advisories
