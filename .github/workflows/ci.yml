name: CI

on:
  push:
    branches: [main]
  pull_request:
  # A release waits for these jobs.
  workflow_call:

permissions: {}

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The README's commands, with nothing installed for them but Node.js and npm.
  quick:
    name: npm test, Node.js ${{ matrix.node }}, ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04]
        node: [20, 22, 24, 26]
        include:
          - { os: macos-15, node: 26 }
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: ${{ matrix.node }}
          package-manager-cache: false
      - name: Start kvstore, write and read
        run: |
          trap './coracle cluster delete --yes' EXIT
          ./coracle up kvstore
          eval "$(./coracle env)"
          kvstore put hello world
          kvstore read hello | grep world
      - run: npm test
        if: ${{ !cancelled() }}

  test:
    name: Node.js ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported version, and the one in the images.
        node: [20, 26]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # .ci/run installs versions of Redis and Valkey with it that Debian does not have.
      - run: |
          docker run --rm --entrypoint cat mambaorg/micromamba:2 /bin/micromamba >"$RUNNER_TEMP/micromamba"
          chmod +x "$RUNNER_TEMP/micromamba"
      # Runs in Debian, because .ci/run installs Debian's packages. kubectl and helm come from the runner. The container
      # is privileged, because pods of the embedded cluster get mount and host-name namespaces.
      - run: >
          docker run --rm --privileged --env CI
          --volume "$PWD:/src" --workdir /src
          --volume "$(command -v kubectl):/usr/local/bin/kubectl:ro"
          --volume "$(command -v helm):/usr/local/bin/helm:ro"
          --volume "$RUNNER_TEMP/micromamba:/usr/local/bin/micromamba:ro"
          "node:$NODE_VERSION-bookworm"
          sh -c 'git config --global --add safe.directory /src && .ci/run'
        env:
          NODE_VERSION: ${{ matrix.node }}
