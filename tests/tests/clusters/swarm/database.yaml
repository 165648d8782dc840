# The part of playbooks/swarm/site.yaml that sets up the database.
- name: Database
  hosts: swarm
  become: true
  gather_subset: ["!all"]
  pre_tasks:
    - name: Inspect the cluster
      include_role:
        name: cluster
        tasks_from: inspect
  roles: [postgres, pgpool]
