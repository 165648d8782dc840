- name: Mail from this host goes to a relay
  hosts: all
  become: true
  tasks:
    - name: How Postfix is installed
      debconf: {name: postfix, question: postfix/main_mailer_type, vtype: select, value: Satellite system}
    - name: Install Postfix
      apt: {name: [postfix, libsasl2-modules, bsd-mailx], state: present}
    - name: Settings
      lineinfile: {path: /etc/postfix/main.cf, regexp: "^{{ item.key }} *=", line: "{{ item.key }} = {{ item.value }}"}
      loop:
        - {key: relayhost, value: "[smtp.example.org]:587"}
        - {key: smtp_tls_security_level, value: encrypt}
        - {key: inet_interfaces, value: loopback-only}
      notify: restart postfix
    - name: Who gets root's mail
      lineinfile: {path: /etc/aliases, regexp: '^root:', line: "root: admin@example.org", create: true}
      notify: rebuild aliases
    - name: Sender of all mail
      copy: {dest: /etc/postfix/generic, content: "root@{{ inventory_hostname }} server@example.org\n"}
      notify: restart postfix
    - name: It runs
      service: {name: postfix, state: started, enabled: true}
  handlers:
    - name: rebuild aliases
      command: newaliases
    - name: restart postfix
      service: {name: postfix, state: restarted}
