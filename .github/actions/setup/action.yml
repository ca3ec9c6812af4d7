name: Set up
description: Installs Go and micromamba, with which the steps install their programs, and permits user namespaces.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x # the search also tests with the other supported release
        cache-dependency-path: |
          **/go.sum
          tools.sum
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # Ubuntu allows the sandbox of the packaged Chrome, but not that of the runner's Chromium.
    - run: echo "HOLDFAST_CHROMIUM=$(command -v google-chrome)" >>"$GITHUB_ENV"
      shell: bash
    # Ubuntu restricts user namespaces, in which `holdfast attack` runs its nodes.
    - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
