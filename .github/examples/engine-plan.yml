# Plans a pull request on the real hosts, and posts the plan. A maintainer starts it with the commit that they have read:
#   gh workflow run engine-plan.yml -f commit=FULL_ID
# This workflow has the SSH key, so every step after the first must depend on the approval.
name: engine plan
on:
  workflow_dispatch:
    inputs:
      commit:
        description: Full ID of the pull request's latest commit
        required: true
permissions:
  contents: read
  pull-requests: write
jobs:
  plan:
    runs-on: ubuntu-latest
    environment: production-plan
    concurrency: engine-plan-${{ inputs.commit }}
    steps:
      - uses: OWNER/engine/.github@COMMIT
        id: approval
        with:
          command: approval
          commit: ${{ inputs.commit }}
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
          commit: ${{ steps.approval.outputs.commit }}
          deploy-file: .github/engine-deploy
          environment: production
          requirements: auto
          cache: true
          allow-unreachable: true
          plan: ${{ runner.temp }}/plan.json
          arguments: --private-key "$RUNNER_TEMP/key"
