# SPDX-License-Identifier: Apache-2.0
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  packages:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        debian: [bookworm, trixie]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    container:
      image: buildpack-deps:${{ matrix.debian }}-scm # This is Debian with Git.
    env: # The clone belongs to the runner's user, whom Git does not trust inside the container.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/release packages "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.debian }}-${{ matrix.runner }}
          path: build/dist/

  portable:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/release portable "$GITHUB_REF_NAME"
      - name: Install the wheel into an active environment, and test an operator in Python
        run: |
          python3 -m venv build/wheel
          source build/wheel/bin/activate
          pip install build/dist/*.whl
          cd build && topology new first --python
          topology test first/topology.json first/cases/*
      - uses: actions/upload-artifact@v7
        with:
          name: portable-${{ matrix.runner }}
          path: build/dist/

  image:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: scripts/release image "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.runner }}
          path: build/dist/

  publish:
    needs: [packages, portable, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          path: build/dist/
          merge-multiple: true
      - run: scripts/release sources "$GITHUB_REF_NAME"
      - run: scripts/release publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
