- name: A web server with a site of its own
  hosts: all
  become: true
  vars: {site: shop.example.org, root: /var/www/shop}
  tasks:
    - name: Install nginx
      apt: {name: nginx-light, state: present, update_cache: true, cache_valid_time: 3600}
    - name: Folder of the site
      file: {path: "{{ root }}", state: directory, owner: www-data, group: www-data, mode: "0755"}
    - name: First page
      copy: {dest: "{{ root }}/index.html", content: "<h1>{{ site }}</h1>\n", owner: www-data, mode: "0644"}
    - name: Site
      template: {src: site.conf.j2, dest: "/etc/nginx/sites-available/{{ site }}", mode: "0644"}
      notify: reload nginx
    - name: Enable it
      file: {src: "/etc/nginx/sites-available/{{ site }}", dest: "/etc/nginx/sites-enabled/{{ site }}", state: link}
      notify: reload nginx
    - name: Disable the default site
      file: {path: /etc/nginx/sites-enabled/default, state: absent}
      notify: reload nginx
    - name: Limits for all sites
      copy: {dest: /etc/nginx/conf.d/limits.conf, content: "client_max_body_size 20m;\nserver_tokens off;\n"}
      notify: reload nginx
    - name: Workers
      lineinfile: {path: /etc/nginx/nginx.conf, regexp: '^worker_processes', line: worker_processes 4;}
      notify: reload nginx
    - name: Run it
      service: {name: nginx, state: started, enabled: true}
  handlers:
    - name: reload nginx
      service: {name: nginx, state: reloaded}
