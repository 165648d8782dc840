- hosts: all
  become: true
  gather_facts: false
  tasks:
    - lineinfile: {path: /etc/crontab, line: "* * * * * root touch /tmp/cron-ran"}
    - lineinfile: {path: /etc/resolv.conf, line: "options ndots:2"}
    - copy: {dest: /srv/site/index.html, content: "new\n"}
    - copy: {dest: /srv/site/new.html, content: "new\n", setype: httpd_sys_content_t}
    - copy: {dest: /usr/sbin/nginx, src: /opt/nginx, remote_src: true, mode: "0755"}
    - copy: {dest: /etc/exports, content: "# none\n"}
    - cron: {cron_file: report, name: report, user: root, job: "true"}
    - file: {path: /srv/data, recurse: true, seuser: system_u, setype: public_content_t}
    - file: {path: /srv/data/touched, state: touch, seuser: system_u, access_time: preserve, modification_time: preserve}
    - file: {path: /srv/stray, setype: _default, selevel: "s0:c1,c2,c3"}
    - file: {path: /srv/app, state: directory, setype: httpd_sys_content_t}
    - unarchive: {src: /opt/release.tar, remote_src: true, dest: /srv/app}
    - lineinfile: {path: /srv/conf/app.ini, create: true, line: one, setype: etc_t}
    - file: {path: /srv/link, src: conf/app.ini, state: link, follow: false, setype: usr_t}
    - file: {path: /srv/old, state: absent}
