# Posts the report of engine-diff.yml for pull requests from forks.
# This workflow can write to pull requests, so it must never check out or run their code.
name: engine comment
on:
  workflow_run:
    workflows: [engine diff]
    types: [completed]
permissions:
  actions: read
  pull-requests: write
concurrency:
  group: engine-comment-${{ github.event.workflow_run.head_sha }}
jobs:
  comment:
    if: github.event.workflow_run.event == 'pull_request'
    runs-on: ubuntu-latest
    steps:
      - uses: OWNER/engine/.github@COMMIT
        with:
          command: comment
          environment: production
