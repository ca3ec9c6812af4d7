# The search with new seeds; see docs/internals/ci.md. Its verdict depends on luck, so it holds up no
# pull request.
name: Search

on:
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      seed:
        description: The SEARCH_SEED of an earlier search, to repeat it
        required: false

permissions:
  contents: read

jobs:
  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the selection needs its base
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/search
        env:
          SEARCH_SEED: ${{ inputs.seed }}
        timeout-minutes: 110 # leaves time for the upload
      - if: always()
        run: sed 's/^/    /' runs/search/summary.txt >>"$GITHUB_STEP_SUMMARY" || true
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings
          path: |
            runs/
            **/testdata/fuzz/
            **/testdata/rapid/
          retention-days: 30
