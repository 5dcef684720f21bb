# For whoever forks the template: lint and tests on both Pythons, and README's commands on a real cluster.
name: tests
on:
  push:
  pull_request:
permissions: {contents: read}
jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix: {python: ["3.11", "3.13"]}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: make lint lint-js
      - run: make test
        env: {REQUIRE_ZOOKEEPER: "1"}
  cluster:
    runs-on: ubuntu-latest # has Docker, kubectl and kind, and no cluster: make test-cluster makes one
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.13"}
      - run: make test-cluster
