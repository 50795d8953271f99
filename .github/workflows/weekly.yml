name: Weekly

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    name: ${{ matrix.targets }}
    strategy:
      fail-fast: false
      matrix:
        targets: [test-long, vuln]
    # The same machine as in ci.yml, which gives the reasons.
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --init --shm-size 1g
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make ${{ matrix.targets }}
