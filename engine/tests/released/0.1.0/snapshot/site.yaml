# `snapshot.json` is what commit 9a7c455f recorded for this playbook.
- hosts: all
  gather_facts: false
  tasks:
    - stat: {path: /srv/shop/marker}
      register: marker
    - copy: {dest: /srv/shop/report, content: "exists={{ marker.stat.exists }}\n"}
