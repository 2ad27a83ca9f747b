# The full run, with one job for each part in test/tiers/levels.ts.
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
        part: [quick, simulation, mutants, operator-simulation, conformance, shards, tiering, crashes, chaos, memory, limits, clients, portable-clients, portable-crashes, unit-8, unit-16, unit-32, spills-engine, spills-conformance, aws, first-run, installation, programs]
    uses: ./.github/workflows/system-part.yaml
    with: {level: full, parts: '${{ matrix.part }}'}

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
    with: {level: full, parts: '${{ matrix.part }}'}
