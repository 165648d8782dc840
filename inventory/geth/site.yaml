# The playbook that `engine apply -i inventory/geth/NAME.yaml` runs if none is given.
- import_playbook: ../../playbooks/geth/site.yaml
