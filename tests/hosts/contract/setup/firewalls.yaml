# A running firewalld. ufw stays inactive, so that only one firewall filters packets.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start firewalld
      service: {name: firewalld, state: started}
