name: End-to-end tests

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  kind:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v4
    - uses: azure/setup-helm@v4
    - uses: helm/kind-action@v1
      with:
        install_only: true
    - run: npm run e2e
