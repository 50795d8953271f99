name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tier:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {tier: test, targets: test}
          - {tier: lab, targets: test-lab}
          - {tier: slow, targets: slow purego}
          - {tier: race, targets: needs race external}
          - {tier: system, targets: needs programs system-1 system-2 strict}
          - {tier: browser, targets: needs programs browser}
          - {tier: compat, targets: build compat}
          - {tier: lint, targets: needs check generated}
          - {tier: benchmarks, targets: needs benchmarks}
          - {tier: simulator, targets: simulator}
          - {tier: install, targets: needs installation}
          - {tier: chaos, targets: needs chaos-sample chaos-sick-sample}
    runs-on: ubuntu-latest
    # Debian has Chromium as a package, and Ubuntu only as a snap. --init reaps the orphans of the processes that tests kill.
    container:
      image: golang:1.27-bookworm
      options: --init --shm-size 1g
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The checkout belongs to another user than the container's, so git would refuse to tell Go the commit.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make ${{ matrix.targets }}
