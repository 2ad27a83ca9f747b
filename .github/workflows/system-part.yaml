# Runs parts of the gate or of the full run that need no Kubernetes.
name: System tests

on:
  workflow_call:
    inputs:
      level: {type: string, required: true}
      parts: {type: string, required: true}

permissions:
  contents: read

jobs:
  debian:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The oracles are the packages of Debian 12. Tests of full disks and partitions mount volumes and create namespaces.
    container:
      image: buildpack-deps:bookworm
      # Without an init process, nothing reaps orphans, and the tests that wait for one to exit time out.
      options: --init --privileged --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
    - uses: actions/checkout@v4
      with: {fetch-depth: 0}
    - uses: actions/setup-node@v4
      with: {node-version: 26}
    - uses: actions/setup-python@v6
      with: {python-version-file: .python-version}
    - uses: actions/setup-go@v5
      with: {go-version: stable, cache: false}
    - uses: azure/setup-helm@v4
    - uses: mamba-org/setup-micromamba@v2
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - run: CGO_ENABLED=0 go install github.com/versity/versitygw/cmd/versitygw@v1.8.0
    - run: npm run test:${{ inputs.level }} -- ${{ inputs.parts }}
