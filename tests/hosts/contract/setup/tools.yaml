# Repositories, a Makefile and running servers.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the fixture directory
      file: {path: /root/files, state: directory}
    - name: Create a Subversion repository
      shell: "{{ (lookup('file', '../../../differential/modules/subversion.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Create a Git repository, a Makefile and a supervised program
      shell: |
        set -e
        git init -q -b main /srv/origin
        git -C /srv/origin -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m first
        mkdir /srv/build /srv/shared
        printf 'built:\n\ttouch built\n' >/srv/build/Makefile
        cp /bin/true /usr/local/bin/web
        printf '[program:nap]\ncommand=/bin/sleep infinity\nautostart=false\nstartsecs=0\n' >/etc/supervisor/conf.d/nap.conf
        supervisorctl update
    - name: Give HAProxy a backend
      shell: |
        set -e
        printf 'backend www\n  server web1 127.0.0.1:80\n' >>/etc/haproxy/haproxy.cfg
        systemctl restart haproxy
