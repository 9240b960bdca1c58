name: Set up
description: Installs Go and micromamba, and restores the caches. The make targets install the rest.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
        cache: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/redoubt
          ~/.cache/staticcheck
          ~/go/pkg/mod
        key: ${{ github.workflow }}-${{ hashFiles('go.sum', 'tools/**/go.sum', 'scripts/bootstrap') }}
    - name: Trust the checkout, which another user owns
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
