once: |
  cd /root; rm -rf t; mkdir -p t/a/b; echo one >t/a/1; echo two >t/a/b/2; chmod 600 t/a/1; ln -s 1 t/a/l; chown -R daemon t/a/b; touch -d '2020-01-01' t/a/1 t/a/b/2
  tar cf p.tar --owner=builder:4321 -C t a; tar czf x.tgz -C t a; tar cf x.tar -C t a; tar cJf x.txz -C t a; python3 -c "
  import zipfile
  z = zipfile.ZipFile('/root/x.zip', 'w')
  for n, t in [('a/1', 'one'), ('a/b/2', 'two')]:
      i = zipfile.ZipInfo(n, (2020, 1, 1, 0, 0, 0)); i.external_attr = 0o640 << 16; i.create_system = 3
      z.writestr(i, t)
  z.close()"
before: |
  mkdir d
cases:
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true}
  - {src: /root/x.tar, dest: /srv/m/d, remote_src: true, owner: bin, group: bin, mode: "u=rwX,go=rX"}
  - {src: /root/x.txz, dest: /srv/m/d, remote_src: true, list_files: true}
  - {src: /root/x.zip, dest: /srv/m/d, remote_src: true}
  - {src: /root/x.zip, dest: /srv/m/d, remote_src: true, list_files: true, exclude: [a/1]}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, exclude: [a/b]}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, include: [a/1], list_files: true}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, extra_opts: [--strip-components=1]}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, creates: /srv/m/d}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, keep_newer: true, _before: "mkdir d/a; echo mine >d/a/1"}
  - {src: /root/x.tgz, dest: /srv/m/none, remote_src: true}
  - {src: /root/none.tgz, dest: /srv/m/d, remote_src: true}
  - {src: /root/files/server.py, dest: /srv/m/d, remote_src: true}
  - {src: /root/x.tgz, dest: /srv/m/d, copy: false, io_buffer_size: 100}
  - {src: /root/x.tgz, dest: /srv/m/l, remote_src: true, _before: ln -s d l}
  - {src: /root/x.tgz, dest: /srv/m/d, remote_src: true, _before: "mkdir elsewhere; ln -s ../elsewhere d/a"}
  - {src: /root/x.zip, dest: /srv/m/d, remote_src: true, _before: "mkdir elsewhere; ln -s ../elsewhere d/a"}
  - {src: /root/files/x.tgz, dest: /srv/m/d, remote_src: true, _task: {become: true, become_user: carol}}
  - {src: /srv/m/pax.tar, dest: /srv/m/d, remote_src: true, _before: "echo a >f; touch -d @1700000000.75 f; tar --format=pax -cf pax.tar f", _look: "stat -c %.2Y d/f"}
  - {src: /root/p.tar, dest: /srv/m/d, remote_src: true}
