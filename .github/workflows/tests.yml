# Runs the default tests on each system, and every check that a change must pass on Linux. See CONTRIBUTING.md.
name: Tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

jobs:
  platforms:
    runs-on: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.11", "3.15"]
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      - run: python -m tests

  tests:
    runs-on: ubuntu-latest
    # On Debian and as root, .ci/run installs the programs that the tests need. `--init` reaps the processes that they kill.
    container:
      image: python:${{ matrix.python }}-bookworm
      options: --init --shm-size 1g
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.13"]
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # Some tests run the code of earlier releases.
      - name: Let Git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3 # .ci/run installs the newest Python and Python for Windows with it.
        with:
          init-shell: none
      - run: .ci/run
