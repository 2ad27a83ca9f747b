# The merge gate. Its parts are those of .ci/run, in separate jobs.
name: Checks

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-node@v4
      with: {node-version: 26}
    - run: npm test

  system:
    uses: ./.github/workflows/system-part.yaml
    with: {level: gate, parts: crashes conformance simulation}

  kubernetes:
    uses: ./.github/workflows/kubernetes-part.yaml
    with: {level: gate, parts: kubernetes}
