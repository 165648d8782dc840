plugin: machines
defaults: {arch: x86_64, memory: 128M}
machines: [{name: web, image: {path: disk.qcow2, checksum: 'sha256:1b7af784841125887e688254229e282829e17245d0e47fe7280da9b68a30d9e1'}}]
