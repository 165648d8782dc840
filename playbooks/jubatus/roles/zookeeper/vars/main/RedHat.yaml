# ZooKeeper's installation source and program paths on RHEL 9 and related systems, which have no ZooKeeper package.
zookeeper_redhat:
  package: java-17-openjdk-headless
  archive: https://archive.apache.org/dist/zookeeper/zookeeper-3.8.4/apache-zookeeper-3.8.4-bin.tar.gz
  jars: "{{ zookeeper_unpacked }}/conf:{{ zookeeper_unpacked }}/lib/*"
