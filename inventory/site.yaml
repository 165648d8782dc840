# The playbook that `engine apply -i inventory/NAME.yaml` runs if none is given. The inventory's groups decide which of these have hosts.
- import_playbook: ../playbooks/loom/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/cometbft/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/quorum/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/jubatus/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/ethereum/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/swarm/site.yaml
  vars: {engine_optional: true}
- import_playbook: ../playbooks/geth/site.yaml
  vars: {engine_optional: true}
