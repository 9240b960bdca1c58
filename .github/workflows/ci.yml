name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm # the tests use Debian 12's packages
      options: --init --shm-size=1g --privileged # the operator campaign creates namespaces and mounts
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build the previous release
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make ci
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: results
          path: |
            bin/times
            bin/faults
