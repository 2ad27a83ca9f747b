name: Checks

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v4
    - run: npm test

  system:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The oracles are the packages of Debian 12. Tests of full disks and partitions mount volumes and create namespaces.
    container:
      image: node:24-bookworm
      options: --privileged
    steps:
    - uses: actions/checkout@v4
    - uses: azure/setup-helm@v4
    - uses: mamba-org/setup-micromamba@v2
    - uses: actions/setup-go@v5
      with: {go-version: stable, cache: false}
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - run: sh bin/setup --test && sh bin/setup --valkey && sh bin/setup --conda && sh bin/setup --emulators
    - run: npm run test:system
