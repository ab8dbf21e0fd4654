# This workflow has not run yet. Its first job only prepares a machine for .ci/run, which holds all checks.
#
# The tests with the category Needs.SharedData read the folder "shared" beside the repository. That folder is not
# public. The secret SHARED_URL may name a .tar.gz of its content. Without the secret, as in a pull request from a
# fork, the workflow leaves those tests out, and says how many.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Bubblewrap and the tests of Needs.Root create namespaces and mount file systems.
      options: --privileged
    defaults:
      run:
        shell: bash
    steps:
      - name: Install what the actions and .NET need
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends bzip2 ca-certificates curl git libicu72 libssl3

      # Ubuntu's kernel restricts the user namespaces of other users than root. Bubblewrap needs them.
      - name: Allow user namespaces
        run: |
          switch=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          if [[ -e $switch ]]; then echo 0 > "$switch"; fi

      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x

      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
          post-cleanup: none

      - name: Fetch the folder "shared"
        env:
          SHARED_URL: ${{ secrets.SHARED_URL }}
        run: |
          if [[ -n $SHARED_URL ]]; then
            mkdir ../shared
            curl --fail --silent --show-error --location "$SHARED_URL" | tar -xz -C ../shared
          fi

      - name: Run all checks
        run: |
          if [[ -d ../shared ]]; then
            .ci/run
          else
            .ci/run --public
            grep -a '^Left out' artifacts/costs/log >> "$GITHUB_STEP_SUMMARY"
          fi

  quick-tests:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    # FedActors has never run on these systems. Remove this line when both have passed once.
    continue-on-error: true
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x

      - run: dotnet run -c Release --project src/FedActors.Cli -- simulate samples/cancer-prognosis/job.conf
      - run: dotnet test -c Release
