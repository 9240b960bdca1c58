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
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # a release is built from source alone
      - run: make dist
        env:
          VERSION: ${{ github.ref_name }}
      - name: Archive the directories, because release assets are files
        working-directory: dist
        run: |
          for dir in */; do
            tar --create --gzip --remove-files --file "${dir%/}.tar.gz" "$dir"
          done
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}
