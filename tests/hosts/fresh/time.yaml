- name: Time, language and name
  hosts: all
  become: true
  tasks:
    - name: Install chrony
      apt: {name: [chrony, tzdata]}
    - name: Our servers
      copy: {dest: /etc/chrony/sources.d/own.sources, content: "server time.example.org iburst\n"}
      notify: restart chrony
    - name: No others
      replace: {path: /etc/chrony/chrony.conf, regexp: '^pool .*$', replace: '# our own servers stand in sources.d'}
      notify: restart chrony
    - name: Zone
      timezone: {name: Europe/Berlin}
    - name: Greeting
      copy: {dest: /etc/motd, content: "This host is managed: changes by hand are lost.\n"}
    - name: It runs
      service: {name: chrony, state: started, enabled: true}
  handlers:
    - name: restart chrony
      service: {name: chrony, state: restarted}
