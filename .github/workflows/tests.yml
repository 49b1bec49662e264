# Runs every check that a change must pass. See CONTRIBUTING.md.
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
      - run: .ci/run
