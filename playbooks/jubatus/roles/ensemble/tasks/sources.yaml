# Firewall rules need IP addresses, and the inventory may have host names.
- name: Resolve the members' names
  getent:
    database: ahosts
    key: "{{ item }}"
  loop: "{{ ensemble_addresses.values() | flatten | unique | reject('match', ensemble_ip_pattern) | list }}"
  register: ensemble_resolved
