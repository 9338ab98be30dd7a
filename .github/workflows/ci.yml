name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # One job for each part of .ci/stages. At night and on request, the parts have their full sizes.
  ci:
    strategy:
      fail-fast: false
      matrix:
        part: [checkout, commands, libraries, servers, ensembles, clients, runtimes, deployments, endurance, platforms]
        full: ["${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}"]
        exclude:
          - { part: deployments, full: false }
          - { part: endurance, full: false }
          - { part: platforms, full: false }
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      # Debian 12 with git, make and a C compiler. The release is fixed, because a test fails for each name that a later one adds.
      image: node:26.15-bookworm
      # Without an init process, killed servers would stay as zombies. .ci/full makes namespaces and runs containers.
      options: --init ${{ matrix.full && '--privileged' || '' }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build the last release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v6
        with:
          # npm's downloads, the programs from conda-forge, and the build of the last release.
          path: |
            ~/.npm
            ~/.cache/vivarium
          key: ${{ matrix.part }}-${{ hashFiles('package-lock.json', '.ci/*') }}
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ matrix.full && '.ci/full' || '.ci/run' }} ${{ matrix.part }}

  # The job above repeats fixed seeds. This one gives each run of the workflow a million seeds of its own.
  explore:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run build
      - name: Explore new seeds
        # Below the job's limit, so that the failures are uploaded even after a timeout.
        timeout-minutes: 75
        run: |
          first=$((GITHUB_RUN_NUMBER * 1000000))
          echo "First seed: $first" | tee -a "$GITHUB_STEP_SUMMARY"
          node dist/cli/main.js explore --from "$first" --minutes 30 --keep-going --verbose --out nightly
      - uses: actions/upload-artifact@v7
        if: failure() || cancelled()
        with:
          name: failures-${{ github.run_number }}-${{ github.run_attempt }}
          path: nightly

  # Reports a break by a new release of Node or of a test runner, before users meet it.
  newest:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: latest
          cache: npm
      - run: npm ci
      - run: >-
          npm install --no-save --legacy-peer-deps vitest@latest @vitest/coverage-v8@latest jest@latest
          fast-check@latest @fast-check/vitest@latest
      # That file installs a global plugin of fast-check, which would cause warnings in the other tests.
      - run: npx vitest run test/testing/for-all.test.ts
      - run: find test/testing -name '*.test.ts' ! -name for-all.test.ts -exec npx vitest run test/docs/examples {} +

  # These jobs have not been run yet.
  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm test
