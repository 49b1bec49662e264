# For each change, runs the default tests on each system, and the gate on Linux. Weekly and on demand, runs the remaining
# checks instead. See CONTRIBUTING.md.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
    inputs:
      steps:
        description: Steps of .ci/run --release, separated by spaces (default is all)
        type: string

permissions:
  contents: read

concurrency:
  group: tests-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  platforms:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: python -m tests

  tests:
    runs-on: ubuntu-latest
    # On Debian and as root, .ci/run installs the programs that the tests need. `--init` reaps the processes that they kill.
    container:
      image: python:3.15-bookworm
      options: --init --shm-size 1g
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # Some tests run the code of earlier releases.
      - name: Let Git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3 # .ci/run installs Pythons for an ordinary user and for Windows with it.
        with:
          init-shell: none
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
        timeout-minutes: 60
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: .ci/run --release $STEPS
        env:
          STEPS: ${{ inputs.steps }}
