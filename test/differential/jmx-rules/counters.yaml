# Lower case, with counters for the packets, in the manner of Strimzi.
lowercaseOutputName: true
rules:
  - pattern: "ZooKeeperService<name0=\\w+, name1=replica.(\\d+), name2=(\\w+)><>(Packets\\w+)"
    name: "zookeeper_$3"
    type: COUNTER
    labels:
      replicaId: "$1"
      memberType: "$2"
  - pattern: >-
      ZooKeeperService<name0=\w+,
      name1=replica.(\d+)(?:, name2=(\w+))?(?:, name3=(\w+))?><>(\w+)
    name: "zookeeper_$3_$4"
    type: GAUGE
    labels:
      replicaId: "$1"
      memberType: "$2"
  - pattern: "ZooKeeperService<name0=\\w+><>(Packets\\w+)"
    name: "zookeeper_$1_total"
    type: COUNTER
  - pattern: "ZooKeeperService<.*><>(\\w+)"
    name: "zookeeper_$1_info"
    type: GAUGE
