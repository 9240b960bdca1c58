name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all SHARD=1/3, test-all SHARD=2/3, test-all SHARD=3/3, soak N=20, faults DURATION=20m]
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm # the tests use Debian 12's packages
      options: --init --shm-size=1g --privileged # the operator campaign creates namespaces and mounts
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build the previous release
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make ${{ matrix.target }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: results-${{ strategy.job-index }}
          if-no-files-found: ignore
          path: |
            bin/times
            bin/faults

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make vulncheck
