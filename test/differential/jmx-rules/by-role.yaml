# One rule for each depth of ZooKeeper's beans, in the manner of the exporter's example.
rules:
  - pattern: 'org.apache.ZooKeeperService<name0=StandaloneServer_port\d+(?:, name1=InMemoryDataTree)?><>(\w+)'
    name: zookeeper_$1
    type: GAUGE
  - pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id\d+><>(\w+)'
    name: zookeeper_$1
    type: GAUGE
  - pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id\d+, name1=replica.(\d+)><>(\w+)'
    name: zookeeper_$2
    type: GAUGE
    labels: {replicaId: $1}
  - pattern: 'org.apache.ZooKeeperService<name0=\w+, name1=replica.(\d+), name2=(\w+)><>(\w+)'
    name: zookeeper_$3
    type: GAUGE
    labels: {replicaId: $1, memberType: $2}
  - pattern: 'org.apache.ZooKeeperService<name0=\w+, name1=replica.(\d+), name2=(\w+), name3=(\w+)><>(\w+)'
    name: zookeeper_$3_$4
    type: GAUGE
    labels: {replicaId: $1, memberType: $2}
