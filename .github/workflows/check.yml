# The checks that a commit must pass. .ci/run is the full suite.
name: check
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - {go: "1.27", target: check}
          # The pinned linters may not support a newer Go.
          - {go: stable, target: test}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: make ${{ matrix.target }}
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
