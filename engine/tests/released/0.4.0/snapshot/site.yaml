# `snapshot.json` is what 0.4.0 recorded for this playbook.
- hosts: all
  gather_facts: false
  tasks:
    - stat: {path: /srv/shop/marker}
      register: marker
    - copy: {dest: /srv/shop/report, content: "exists={{ marker.stat.exists }}\n"}
