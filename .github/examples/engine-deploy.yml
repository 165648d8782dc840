# Plans each merged commit on the real hosts. To approve a plan, run this workflow manually with the ID from the plan's summary.
# The apply posts its result on the merged pull requests.
# A push never applies, because most GitHub subscriptions cannot require reviewers for a private repository's environments.
# Store SSH_KEY and KNOWN_HOSTS in both environments, and restrict both to the branch main.
# Store a long, random UNDO_KEY in production. A runner forgets its own key, and `engine undo` needs one to restore secrets.
name: engine deploy
on:
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      plan:
        description: ID of the reviewed plan
        required: true
permissions:
  contents: read
  actions: read
concurrency: engine-deploy
jobs:
  plan:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    environment: production-plan
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          submodules: recursive
      - name: Set up SSH
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          KNOWN_HOSTS: ${{ secrets.KNOWN_HOSTS }}
        run: |
          umask 077
          mkdir -p ~/.ssh
          echo "$SSH_KEY" >"$RUNNER_TEMP/key"
          echo "$KNOWN_HOSTS" >>~/.ssh/known_hosts
      - uses: OWNER/engine/.github@COMMIT
        with:
          deploy-file: .github/engine-deploy
          environment: production
          requirements: auto
          cache: true
          allow-unreachable: true
          plan: ${{ runner.temp }}/plan.json
          arguments: --base-last-applied --private-key "$RUNNER_TEMP/key"
      - uses: actions/upload-artifact@v6
        id: upload
        with:
          name: plan-production
          path: ${{ runner.temp }}/plan.json
      - name: Show how to approve the plan
        env:
          PLAN_ID: ${{ steps.upload.outputs.artifact-id }}
        run: echo "To apply this plan, run \`gh workflow run engine-deploy.yml -f plan=$PLAN_ID\`." >>"$GITHUB_STEP_SUMMARY"
  apply:
    if: github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    environment: production
    permissions:
      contents: read
      actions: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          submodules: recursive
      - name: Download the approved plan
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          API: ${{ github.api_url }}/repos/${{ github.repository }}/actions
          PLAN_ID: ${{ inputs.plan }}
        run: |
          [[ $PLAN_ID =~ ^[0-9]+$ ]] || { echo "::error::A plan's ID is a number"; exit 1; }
          # Any pull request can upload an artifact with the same name.
          artifact=$(gh api "$API/artifacts/$PLAN_ID" --jq '"\(.workflow_run.id) \(.name)"')
          origin=$(gh api "$API/runs/${artifact%% *}" --jq '"\(.event) \(.head_branch) \(.head_sha)"')
          if [ "${artifact#* } $origin" != "plan-production push main $GITHUB_SHA" ]; then
            echo "::error::$PLAN_ID is not a plan of the latest commit on main"
            exit 1
          fi
          umask 077
          gh api "$API/artifacts/$PLAN_ID/zip" >"$RUNNER_TEMP/plan.zip"
          unzip -p "$RUNNER_TEMP/plan.zip" plan.json >"$RUNNER_TEMP/plan.json"
      - name: Set up SSH
        id: ssh
        env:
          UNDO_KEY: ${{ secrets.UNDO_KEY }}
          SSH_KEY: ${{ secrets.SSH_KEY }}
          KNOWN_HOSTS: ${{ secrets.KNOWN_HOSTS }}
        run: |
          umask 077
          mkdir -p ~/.ssh
          echo "$SSH_KEY" >"$RUNNER_TEMP/key"
          echo "$KNOWN_HOSTS" >>~/.ssh/known_hosts
          echo "${UNDO_KEY:?add the secret UNDO_KEY}" >"$RUNNER_TEMP/undo-key"
      - uses: OWNER/engine/.github@COMMIT
        with:
          command: apply
          deploy-file: .github/engine-deploy
          environment: production
          requirements: auto
          cache: true
          plan: ${{ runner.temp }}/plan.json
          arguments: --private-key "$RUNNER_TEMP/key" --vault-id "undo@$RUNNER_TEMP/undo-key"
      # An unreachable host (exit code 4) fails the apply, but the other hosts are still recorded.
      - name: Record a snapshot for later diffs
        id: record
        if: ${{ !cancelled() && steps.ssh.outcome == 'success' }}
        uses: OWNER/engine/.github@COMMIT
        with:
          deploy-file: .github/engine-deploy
          allow-unreachable: true
          artifact: false
          plan: ${{ runner.temp }}/after.json
          arguments: --private-key "$RUNNER_TEMP/key" --record "$RUNNER_TEMP/snapshot.json"
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() && steps.record.outcome == 'success' }}
        with:
          name: snapshot-production
          path: ${{ runner.temp }}/snapshot.json
