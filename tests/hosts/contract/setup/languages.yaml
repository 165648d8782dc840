# One local library for each package manager.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create wheels and a virtualenv
      shell: "{{ (lookup('file', '../../../differential/modules/pip.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Create a gem, an npm package and a Composer project
      shell: |
        set -e
        mkdir -p /srv/gem /srv/pad /srv/node /srv/php-library /srv/php
        cd /srv/gem
        echo 'Gem::Specification.new { |s| s.name = "tiny"; s.version = "1.0"; s.summary = "Tiny"; s.authors = ["A"] }' >tiny.gemspec
        gem build tiny.gemspec
        echo '{"name": "pad", "version": "1.0.0"}' >/srv/pad/package.json
        echo '{"dependencies": {"pad": "file:/srv/pad"}}' >/srv/node/package.json
        printf 'offline=true\naudit=false\nupdate-notifier=false\n' >/root/.npmrc
        echo '{"name": "example/tiny", "version": "1.0.0"}' >/srv/php-library/composer.json
        echo '{"require": {"example/tiny": "1.0.0"},
          "repositories": [{"type": "path", "url": "/srv/php-library"}, {"packagist.org": false}]}' >/srv/php/composer.json
        chown -R ubuntu /srv/php
