# Publishes a release for a tag such as v1.2.3. docs/internals/releasing.md lists the variable and the secrets it needs.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/full.yaml

  publish:
    needs: tests
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
    env:
      REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-node@v4
      with: {node-version: 26}
    - uses: azure/setup-helm@v4
    - run: sudo apt-get update && sudo apt-get install --yes buildah qemu-user-static skopeo
    - name: Build
      run: >-
        npm run release --
        --repository "$REPOSITORY"
        --tag "$GITHUB_REF_NAME"
        --url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
    - name: Push the image
      env:
        USERNAME: ${{ secrets.REGISTRY_USERNAME }}
        PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      run: |
        version=${GITHUB_REF_NAME#v}
        skopeo login --username "$USERNAME" --password-stdin "${REPOSITORY%%/*}" <<<"$PASSWORD"
        skopeo copy --all "oci-archive:.cache/release/holdfast-$version-image.tar" "docker://$REPOSITORY:$version"
    - name: Create the release
      env:
        GH_TOKEN: ${{ github.token }}
      run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes .cache/release/*
