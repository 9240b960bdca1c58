name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  draft:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: go
        run: sed -nE 's/^go ([0-9]+\.[0-9]+).*/series=\1/p' go.mod >>"$GITHUB_OUTPUT"
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ steps.go.outputs.series }}
          check-latest: true # go.mod names the oldest patch, and a release needs the latest security fixes
          cache: false # a release is built from source alone
      - run: make dist
        env:
          VERSION: ${{ github.ref_name }}
          FLAT: 1 # release assets are files
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}
