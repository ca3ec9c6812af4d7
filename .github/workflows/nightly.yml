# The long checks, with a job for each step of .ci/nightly; see docs/internals/ci.md.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          cache: false
      - id: list
        shell: bash
        run: |
          steps=$(.ci/nightly -l | awk '{ print $1 }' | jq -Rnc '[inputs]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # upgrade and regression build released commits
      - uses: ./.github/actions/setup
      - if: matrix.step == 'fuzz'
        uses: actions/cache@v4
        with:
          path: ~/.cache/go-build/fuzz
          key: fuzz-${{ github.run_id }}
          restore-keys: fuzz-
      - run: .ci/nightly "$STEP"
        env:
          STEP: ${{ matrix.step }}
        timeout-minutes: 340 # leaves time for the upload
      - if: always()
        run: sed 's/^/    /' runs/nightly/summary.txt >>"$GITHUB_STEP_SUMMARY" || true
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.step }}
          path: |
            runs/
            **/testdata/fuzz/
            **/testdata/rapid/
          retention-days: 30
