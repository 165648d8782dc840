- name: Only ssh and the web
  hosts: all
  become: true
  tasks:
    - name: Install ufw
      apt: {name: ufw}
    - name: Open ports
      ufw: {rule: allow, port: "{{ item }}", proto: tcp}
      loop: ["22", "80", "443"]
    - name: Log little
      lineinfile: {path: /etc/ufw/ufw.conf, regexp: '^LOGLEVEL=', line: LOGLEVEL=low}
    - name: Turn it on
      ufw: {state: enabled, policy: deny}
