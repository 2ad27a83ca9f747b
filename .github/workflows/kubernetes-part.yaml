# Runs parts of the gate or of the full run on kind.
name: Kubernetes tests

on:
  workflow_call:
    inputs:
      level: {type: string, required: true}
      parts: {type: string, required: true}

permissions:
  contents: read

jobs:
  kind:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v4
      # The upgrade test builds the last release from the history.
      with: {fetch-depth: 0}
    - uses: actions/setup-node@v4
      with: {node-version: 26}
    - uses: actions/setup-go@v5
      with: {go-version: stable, cache: false}
    - uses: azure/setup-helm@v4
    - uses: helm/kind-action@v1
      with: {install_only: true}
    - run: sudo apt-get update && sudo RUNLEVEL=1 apt-get install --yes --no-install-recommends prometheus redis-tools
    - run: CGO_ENABLED=0 go install github.com/versity/versitygw/cmd/versitygw@v1.8.0
    - run: npm run test:${{ inputs.level }} -- ${{ inputs.parts }}
