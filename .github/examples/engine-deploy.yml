# Plans merged commits on the real hosts, and applies the plan once a reviewer approves it.
# Store SSH_KEY and KNOWN_HOSTS in both environments, and restrict both to the branch main. Require reviewers for `production`.
name: engine deploy
on:
  push:
    branches: [main]
permissions:
  contents: read
concurrency: engine-deploy
jobs:
  plan:
    runs-on: ubuntu-latest
    environment: production-plan
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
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
          inventory: hosts.yaml
          environment: production
          base: ${{ github.event.before }}
          arguments: --private-key "$RUNNER_TEMP/key"
      - uses: actions/upload-artifact@v6
        with:
          name: plan-production
          path: plan.json
  apply:
    needs: plan
    runs-on: ubuntu-latest
    environment: production
    steps:
      - uses: actions/checkout@v5
      - name: Set up SSH
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          KNOWN_HOSTS: ${{ secrets.KNOWN_HOSTS }}
        run: |
          umask 077
          mkdir -p ~/.ssh
          echo "$SSH_KEY" >"$RUNNER_TEMP/key"
          echo "$KNOWN_HOSTS" >>~/.ssh/known_hosts
      - uses: actions/download-artifact@v7
        with:
          name: plan-production
      - uses: OWNER/engine/.github@COMMIT
        with:
          command: apply
          arguments: --private-key "$RUNNER_TEMP/key"
      - name: Record a snapshot for later diffs
        run: engine plan -i hosts.yaml --private-key "$RUNNER_TEMP/key" --record snapshot.json
      - uses: actions/upload-artifact@v6
        with:
          name: snapshot-production
          path: snapshot.json
