# The gate for every change; see docs/internals/ci.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the selection needs its base, and the step `upgrade` the released commits
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/cache@v4
        with:
          path: ~/.cache/staticcheck
          key: staticcheck-${{ hashFiles('**/go.mod', 'tools.mod') }}
      - run: .ci/run
        timeout-minutes: 80 # leaves time for the upload
      - if: always()
        run: sed 's/^/    /' runs/ci/summary.txt >>"$GITHUB_STEP_SUMMARY" || true
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failures
          path: |
            runs/
            **/testdata/fuzz/
            **/testdata/rapid/
          retention-days: 14
