# ZooKeeper's installation source and program paths on Debian-family systems.
zookeeper_debian:
  package: zookeeper
  archive: ""
  # Includes what Debian's start script omits: the HTTP service and logging to the journal.
  jars: >-
    {{ ['zookeeper', 'jetty9-server', 'jetty9-servlet', 'jetty9-http', 'jetty9-io', 'jetty9-util', 'jetty9-util-ajax', 'jetty9-security',
        'servlet-api', 'jackson-core', 'jackson-databind', 'jackson-annotations', 'slf4j-simple']
       | map('regex_replace', '^(.*)$', '/usr/share/java/\1.jar') | join(':') }}
