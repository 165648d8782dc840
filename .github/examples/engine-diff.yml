# Runs on every pull request, including those from forks. The job has no secrets, and its token is read-only.
name: engine diff
on: pull_request
permissions:
  contents: read
  actions: read
concurrency:
  group: engine-diff-${{ github.ref }}
  cancel-in-progress: true
jobs:
  diff:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
          persist-credentials: false
      - name: Download the snapshot of the last deployment
        # Before the first deployment, or once the artifact has expired, the diff runs without a snapshot.
        continue-on-error: true
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          # `--event push` excludes runs from forks whose branch is also named main.
          run=$(gh run list --workflow engine-deploy.yml --branch main --event push --status success --limit 1 --json databaseId --jq '.[].databaseId')
          [ -z "$run" ] || gh run download "$run" --name snapshot-production --dir "$RUNNER_TEMP/snapshot"
      - uses: OWNER/engine/.github@COMMIT
        with:
          command: diff
          inventory: hosts.yaml
          environment: production
          snapshot: ${{ runner.temp }}/snapshot/snapshot.json
          comment: false
