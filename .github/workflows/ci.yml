# SPDX-License-Identifier: Apache-2.0
name: CI
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    container:
      image: buildpack-deps:bookworm-scm # This is Debian 12 with Git.
      # Killed processes need an init that reaps them, and the leak check needs ptrace.
      options: --init --cap-add SYS_PTRACE --shm-size 4g
    env: # The clone belongs to the runner's user, whom Git does not trust inside the container.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.runner }}
          path: |
            build/setup.log
            build/test/
