- name: A PHP application under Apache
  hosts: all
  become: true
  vars: {domain: blog.example.org}
  tasks:
    - name: Install Apache and PHP
      apt:
        name: [apache2, libapache2-mod-php, php-mysql, php-gd]
        state: present
    - name: Modules
      apache2_module: {name: "{{ item }}", state: present}
      loop: [rewrite, headers]
      notify: restart apache
    - name: Application's folder
      file: {path: "/srv/{{ domain }}/public", state: directory, owner: www-data, group: www-data}
    - name: Virtual host
      copy:
        dest: "/etc/apache2/sites-available/{{ domain }}.conf"
        content: |
          <VirtualHost *:80>
            ServerName {{ domain }}
            DocumentRoot /srv/{{ domain }}/public
          </VirtualHost>
      notify: restart apache
    - name: Enable it
      file: {src: "../sites-available/{{ domain }}.conf", dest: "/etc/apache2/sites-enabled/{{ domain }}.conf", state: link}
      notify: restart apache
    - name: No default site
      file: {path: /etc/apache2/sites-enabled/000-default.conf, state: absent}
      notify: restart apache
    - name: Limits of PHP
      copy:
        dest: /etc/php/8.2/apache2/conf.d/90-shop.ini
        content: |
          memory_limit = 256M
          upload_max_filesize = 32M
      notify: restart apache
    - name: Apache runs
      systemd: {name: apache2, state: started, enabled: true}
  handlers:
    - name: restart apache
      systemd: {name: apache2, state: restarted}
