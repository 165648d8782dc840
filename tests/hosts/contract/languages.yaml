# Package managers of programming languages.
- hosts: all
  gather_facts: false
  tasks:
    - name: Install a Python package
      pip: {name: tiny-one, virtualenv: /root/venv, extra_args: --no-index --find-links /root/wheels}
    - name: Install a gem
      gem: {name: tiny, gem_source: /srv/gem/tiny-1.0.gem, user_install: false, include_dependencies: false}
    - name: Install npm dependencies
      npm: {path: /srv/node}
    - name: Install Composer dependencies
      composer: {command: install, working_dir: /srv/php}
      # Composer refuses to run as root.
      become: true
      become_user: ubuntu
