# Starts engine-plan.yml when a pull request is approved.
# A branch can edit this workflow, so it has no permissions, and engine-plan.yml checks the approval itself.
name: engine approval
on:
  pull_request_review:
    types: [submitted]
permissions: {}
jobs:
  approval:
    if: github.event.review.state == 'approved'
    runs-on: ubuntu-latest
    steps:
      - run: echo "The workflow engine plan checks this approval."
