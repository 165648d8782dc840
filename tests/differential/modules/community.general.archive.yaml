before: |
  mkdir -p d/sub; echo a >d/a; echo b >d/sub/b; ln -s a d/l; echo x >x.txt; touch -d @1700000000 d/a x.txt; touch -d @1700000000.75 d/sub/b
look: |
  for f in o.* x.txt.*; do [ -e $f ] && { echo $f; { tar tf $f 2>/dev/null || python3 -m zipfile -l $f 2>/dev/null | awk '{print $1}' || zcat $f; } | sort; }; done; ls
without: [srv/m]
cases:
  - {path: /srv/m/d, dest: /srv/m/o.tgz}
  - {path: /srv/m/d/, dest: /srv/m/o.zip, format: zip}
  - {path: /srv/m/x.txt}
  - {path: /srv/m/x.txt, format: zip}
  - {path: /srv/m/x.txt, format: tar}
  - {path: /srv/m/x.txt, force_archive: true}
  - {path: [/srv/m/d/a, /srv/m/x.txt, /srv/m/none], dest: /srv/m/o.tar, format: tar}
  - {path: "/srv/m/d/*", dest: /srv/m/o.tar, format: tar, exclude_path: /srv/m/d/sub}
  - {path: /srv/m/d, dest: /srv/m/o.tar, format: tar, exclusion_patterns: "*/b"}
  - {path: /srv/m/d, dest: /srv/m/o.tar.xz, format: xz, remove: true}
  - {path: /srv/m/none, dest: /srv/m/o.tar.gz}
  - {path: /srv/m/d}
  - {path: /srv/m/x.txt, remove: true, mode: "0600"}
