- name: Files, on any system and as any user
  hosts: all
  tasks:
    - name: Create a directory
      file: {path: ~/engine-check, state: directory, mode: "0700"}
    - name: Write the facts
      copy: {dest: ~/engine-check/platform, content: "{{ ansible_facts.system }} {{ ansible_facts.architecture }}\n", mode: "0600"}
      notify: Compare the facts with uname
    - name: Add a line
      lineinfile: {path: ~/engine-check/settings, line: colour = green, create: true, mode: "0600"}
  handlers:
    - name: Compare the facts with uname
      shell: test "$(cat ~/engine-check/platform)" = "$(uname -sm)"

# This play changes the system, so it needs `--tags all,system`.
- name: Packages, accounts and services
  hosts: all
  tags: [never, system]
  become: "{{ ansible_connection | default('ssh') != 'docker' }}"
  tasks:
    - name: Update the package lists
      apt: {update_cache: true, cache_valid_time: 600}
      when: ansible_facts.os_family == 'Debian'
    - name: Install the web server
      package: {name: nginx}
    - name: Create an account
      user: {name: shop, system: true}
    - name: Configure a site
      copy:
        dest: /etc/nginx/conf.d/shop.conf
        content: "server { listen 81; return 200 shop; }\n"
        owner: shop
        mode: "0644"
      notify: Restart the web server
    - name: Start the web server
      service: {name: nginx, state: started, enabled: true}
      when: ansible_facts.service_mgr == 'systemd'
  handlers:
    - name: Restart the web server
      service: {name: nginx, state: restarted}
      when: ansible_facts.service_mgr == 'systemd'
    - name: Fetch the site
      listen: Restart the web server
      uri: {url: "http://127.0.0.1:81"}
      when: ansible_facts.service_mgr == 'systemd'
