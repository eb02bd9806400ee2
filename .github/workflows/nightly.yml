# SPDX-License-Identifier: Apache-2.0
name: Nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  prove:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container:
      image: buildpack-deps:bookworm-scm # This is Debian 12 with Git.
      # Cut cables and full disks need namespaces and mounts.
      options: --init --privileged --shm-size 4g
    env: # The clone belongs to the runner's user, whom Git does not trust inside the container.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # The test of a rolling upgrade builds the last release.
      # Each night takes other seeds, and another third of the rare parts.
      - run: scripts/prove --all --turn "$GITHUB_RUN_NUMBER" --minutes 60 --first-seed "${GITHUB_RUN_NUMBER}00000"
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: logs
          path: |
            build/setup.log
            build/prove/
