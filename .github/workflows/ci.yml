name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  # A release waits for these jobs.
  workflow_call:

permissions: {}

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The README's commands, with nothing installed for them but Node.js and npm.
  quick:
    name: npm test, ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    # The images are for Linux, so a failure on macOS is shown, but holds back no release.
    continue-on-error: ${{ startsWith(matrix.os, 'macos') && github.ref_type == 'tag' }}
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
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

  # Pushes to main and pull requests keep to the budget. Every night, on request and before a release, everything runs.
  test:
    name: .ci/run ${{ matrix.part }}
    runs-on: ubuntu-24.04
    # On two cores, a quarter of all tests can take more than an hour.
    timeout-minutes: 180
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        part: >-
          ${{ fromJSON((github.event_name == 'pull_request' || (github.event_name == 'push' && github.ref_type == 'branch'))
          && '[""]' || '["1/4", "2/4", "3/4", "4/4"]') }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0
      # Which tests have waited longest for their turn. The cache is saved only after a run that has passed.
      - if: ${{ !matrix.part }}
        uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ${{ runner.temp }}/history
          key: history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: history-
      # .ci/run installs versions of Redis and Valkey with it that Debian does not have.
      - run: |
          docker run --rm --entrypoint cat mambaorg/micromamba:2 /bin/micromamba >"$RUNNER_TEMP/micromamba"
          chmod +x "$RUNNER_TEMP/micromamba"
      # Runs in Debian, because .ci/run installs Debian's packages. kubectl and helm come from the runner. The container
      # is privileged, because pods of the embedded cluster get mount and host-name namespaces.
      - run: >
          docker run --rm --privileged --env CI --env PART --env BASE
          --volume "$PWD:/src" --workdir /src
          --volume "$RUNNER_TEMP/history:/root/.cache/coracle-ci/history"
          --volume "$(command -v kubectl):/usr/local/bin/kubectl:ro"
          --volume "$(command -v helm):/usr/local/bin/helm:ro"
          --volume "$RUNNER_TEMP/micromamba:/usr/local/bin/micromamba:ro"
          node:26-bookworm
          sh -c 'git config --global --add safe.directory /src && .ci/run ${PART:+--all --part $PART} ${BASE:+--since $BASE}'
        env:
          PART: ${{ matrix.part }}
          BASE: ${{ github.event.pull_request.base.sha }}
