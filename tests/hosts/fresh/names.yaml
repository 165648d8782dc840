- name: A resolver for the local network
  hosts: all
  become: true
  tasks:
    - name: Install unbound
      apt: {name: [unbound, dnsutils]}
    - name: Whom it answers
      copy:
        dest: /etc/unbound/unbound.conf.d/local.conf
        content: |
          server:
            interface: 0.0.0.0
            access-control: 10.0.0.0/8 allow
            local-data: "db.example.org. IN A 10.0.0.5"
      notify: restart unbound
    - name: It runs
      service: {name: unbound, state: started, enabled: true}
  handlers:
    - name: restart unbound
      service: {name: unbound, state: restarted}
