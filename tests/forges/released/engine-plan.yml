# Plans a pull request on the real hosts once a maintainer has approved its latest commit, and posts the plan. It needs engine-approval.yml.
# This workflow runs from the default branch and has the SSH key, so every step after the first must depend on the approval.
name: engine plan
on:
  workflow_run:
    workflows: [engine approval]
    types: [completed]
permissions:
  contents: read
  pull-requests: write
jobs:
  plan:
    if: github.event.workflow_run.conclusion == 'success'
    runs-on: ubuntu-latest
    environment: production-plan
    concurrency: engine-plan-${{ github.event.workflow_run.head_sha }}
    steps:
      - uses: OWNER/engine/.github@COMMIT
        id: approval
        with:
          command: approval
      - uses: actions/checkout@v7
        if: steps.approval.outputs.commit
        with:
          # Never name the branch here, because it may have moved since the approval.
          ref: ${{ steps.approval.outputs.commit }}
          allow-unsafe-pr-checkout: true
          fetch-depth: 0
          submodules: recursive
          persist-credentials: false
      - name: Set up SSH
        if: steps.approval.outputs.commit
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          KNOWN_HOSTS: ${{ secrets.KNOWN_HOSTS }}
        run: |
          umask 077
          mkdir -p ~/.ssh
          echo "$SSH_KEY" >"$RUNNER_TEMP/key"
          echo "$KNOWN_HOSTS" >>~/.ssh/known_hosts
      - uses: OWNER/engine/.github@COMMIT
        if: steps.approval.outputs.commit
        with:
          pull-request: ${{ steps.approval.outputs.pull-request }}
          inventory: hosts.yaml
          environment: production
          requirements: auto
          cache: true
          allow-unreachable: true
          plan: ${{ runner.temp }}/plan.json
          arguments: --private-key "$RUNNER_TEMP/key"
