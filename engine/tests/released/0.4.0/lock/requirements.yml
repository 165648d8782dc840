roles:
  - {name: web, src: "git+file://[site]/source", version: main}
