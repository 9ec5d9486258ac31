# Builds, tests and publishes a version when its tag is pushed. A manual run stops after building and testing.
#
# Before you publish the first version, set `repository` in `Cargo.toml`, and update the two passages that say that nothing is
# published (README and `docs/install.md`). On GitHub, create an environment named `release` with the secret
# `CARGO_REGISTRY_TOKEN`, and register `release.yml` with PyPI as a trusted publisher. Ask crates.io to raise its rate limit
# on new crates, because the workspace publishes 43 at once.
#
# 1. Set the version in `CITATION.cff` and in `Cargo.toml`, including the pinned versions of the workspace's own crates. Set
#    the date in `CHANGELOG.md`.
# 2. Run `cargo check` in the root and in each separate workspace (`comparisons/*`, `examples/raft-rs`, `examples/omnipaxos`,
#    `fuzz/` and `wasm/`) to update the lockfiles.
# 3. Mark the engine as `closed` in the first line of its file in `crates/experiment/tests/engines/`, and add it to `CLOSED`
#    in `crates/experiment/tests/it/engine.rs`.
# 4. Run `cargo xtask renew`, and commit the result.
# 5. Run `.ci/run` and `cargo xtask test --release`, and review the skipped checks. These commands test the packaged crates,
#    and the archive and wheel that `cargo xtask dist` builds for your platform.
# 6. Push the tag `vX.Y.Z`. This workflow then builds and tests every platform, and publishes to GitHub, PyPI and crates.io.
#    If the last job stops partway, finish with `cargo publish --workspace` and an `--exclude` for each published crate.
# 7. Set `LAST_RELEASE` in `xtask/src/releases.rs` to the tag, and add its previous value to `EARLIER_RELEASES`.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  metadata:
    name: Check the metadata
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@1.95.0
      - name: The repository URL is set, and the tag matches the version
        if: github.ref_type == 'tag'
        run: |
          cargo metadata --no-deps --format-version 1 | jq --exit-status --arg tag "$GITHUB_REF_NAME" \
            '.packages[] | select(.name == "anachron") | "v" + .version == $tag and (.repository | length > 0)'

  ci:
    needs: metadata
    uses: ./.github/workflows/ci.yml

  release-tier:
    name: Release tier
    needs: metadata
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    env:
      ANACHRON_INSTALL: 1
      ANACHRON_STRICT_SKIPS: 1
      CARGO_INCREMENTAL: 0
    steps:
      - uses: actions/checkout@v5
        with:
          # Cargo cannot install from a shallow clone.
          fetch-depth: 0
      - uses: dtolnay/rust-toolchain@1.95.0
        with:
          components: clippy, rustfmt
          targets: x86_64-pc-windows-msvc, aarch64-apple-darwin, aarch64-unknown-linux-gnu
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest
      - uses: mamba-org/setup-micromamba@v3
      - name: Install the tools that tests use
        run: |
          sudo apt-get update
          sudo DEBIAN_FRONTEND=noninteractive apt-get install -y busybox-static gdb librsvg2-bin strace tshark umoci \
            etcd-server nftables postgresql redis-sentinel redis-server \
            gcc-aarch64-linux-gnu gcc-mingw-w64-x86-64-win32 libc6-dev-arm64-cross qemu-user wine wine64
      - name: Allow the user namespaces that private roots need
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo xtask test --release
        env:
          ANACHRON_REQUIRE_ROOTS: 1

  build:
    name: Archive and wheel (${{ matrix.os }})
    needs: metadata
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@1.95.0
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - name: Build, install and test the distribution
        run: cargo xtask test wheel fingerprints
      - uses: actions/upload-artifact@v6
        with:
          name: distrib-${{ matrix.os }}
          path: target/distrib
          if-no-files-found: error

  github:
    name: Publish the GitHub release
    if: github.event_name == 'push'
    needs: [ci, release-tier, build]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: distrib-*
          merge-multiple: true
          path: distrib
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." distrib/*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

  pypi:
    name: Publish the Python packages
    needs: github
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: distrib-*
          merge-multiple: true
          path: distrib
      - name: Select the wheels and the source distribution
        run: |
          mkdir dist
          mv distrib/*.whl "distrib/anachron-${GITHUB_REF_NAME#v}.tar.gz" dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  crates:
    name: Publish the crates
    needs: github
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@1.95.0
      - run: cargo publish --workspace --locked
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
