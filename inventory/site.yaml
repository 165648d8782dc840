# The playbook that `engine apply -i inventory/…` runs if none is given.
- import_playbook: ../playbooks/loom/site.yaml
