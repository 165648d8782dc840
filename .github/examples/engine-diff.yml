# Comments on each pull request with what it changes on the hosts. It needs no secrets.
# A fork's token is read-only, so its report is only in the job summary unless you add engine-comment.yml.
name: engine diff
on:
  pull_request:
  # Pull requests share only the caches that the default branch has saved.
  push:
    branches: [main]
permissions:
  contents: read
  actions: read
  pull-requests: write
concurrency: engine-diff-${{ github.ref }}
jobs:
  diff:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
          submodules: recursive
          persist-credentials: false
      - uses: OWNER/engine/.github@COMMIT
        with:
          command: ${{ github.event_name == 'push' && 'install' || 'diff' }}
          deploy-file: .github/engine-deploy
          arguments: --affected
          environment: production
          requirements: auto
          cache: true
          snapshot-artifact: snapshot-production
