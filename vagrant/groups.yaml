# The Jubatus machines also form the ZooKeeper ensemble.
zookeeper:
  children:
    jubatus:
