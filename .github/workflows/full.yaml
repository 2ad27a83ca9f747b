# The full run, with one job for each part in test/tiers/levels.ts. A scheduled run is the nightly one.
name: Full run

on:
  schedule:
  - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  system:
    strategy:
      fail-fast: false
      matrix:
        part: [quick, simulation, operator-simulation, conformance, shards, tiering, crashes, chaos, memory, limits, clients, portable-clients, unit-32, spills-engine, aws, first-run, installation, programs]
    uses: ./.github/workflows/system-part.yaml
    with: {level: full, parts: "${{ matrix.part }} ${{ github.event_name == 'schedule' && '--nightly' || '' }}"}

  nightly:
    if: github.event_name == 'schedule'
    strategy:
      fail-fast: false
      matrix:
        part: [mutants, portable-crashes, unit-8, spills-conformance]
    uses: ./.github/workflows/system-part.yaml
    with: {level: full, parts: '${{ matrix.part }} --nightly'}

  kubernetes:
    strategy:
      fail-fast: false
      matrix:
        part:
        - kubernetes-features
        - kubernetes-faults
        - kubernetes-reshape
        - kubernetes-changes
        - kubernetes-backups
        - kubernetes-mistakes
        - kubernetes-production
        - kubernetes-installation
    uses: ./.github/workflows/kubernetes-part.yaml
    with: {level: full, parts: "${{ matrix.part }} ${{ github.event_name == 'schedule' && '--nightly' || '' }}"}
