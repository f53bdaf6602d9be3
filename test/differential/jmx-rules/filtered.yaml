# Lists of beans, text values as labels and cached rules, in the manner of Confluent's monitoring.
---
startDelaySeconds: 0
lowercaseOutputName: yes
lowercaseOutputLabelNames: true
whitelistObjectNames:
  - org.apache.ZooKeeperService:name3=InMemoryDataTree,*
  - org.apache.ZooKeeperService:name0=*,name1=replica*,name2=*
  - org.apache.ZooKeeperService:name0=*,name1=replica*
  - org.apache.ZooKeeperServic?:name0=Standalone*
blacklistObjectNames: ["*:name1=replica.3,*"]
excludeObjectNameAttributes:
  "org.apache.ZooKeeperService:name0=ReplicatedServer_id1,name1=replica.1": [MaxCnxns]
rules:
  - pattern: '<>(?:TickTime|InitLimit)'
    name: ""
  - pattern: '<name0=(.+), name1=replica.(\d+)><>(State|LearnerType|QuorumAddress): (.+)'
    name: zookeeper_status
    value: 1
    labels:
      serverName: $1
      server_id: $2
      $3: $4
  - pattern: '<name0=(.+?)(?:, name1=(?<replica>[^,]+).*)?><>(\w+_session_timeout): (\d+)'
    name: zookeeper_$3_seconds
    help: The $3, in "seconds"
    attrNameSnakeCase: true
    value: $4
    valueFactor: 0.001
    labels:
      replica: "${replica}"
      cost: "\\$10 $10"
  - pattern: '(?i)name2=(\w+)><>(non_mtls\w+|AVG_REQUEST_LATENCY): <cache>'
    name: 2zookeeper.$2
    attrNameSnakeCase: true
    cache: true
    labels:
      memberType: $1
  - pattern: '<>(Leader): (?:true|false)'
    name: zookeeper_$1
    labels:
      constant: x
  - pattern: 'Latency: \d+\.\d'
  - pattern: 'Count'
    attrNameSnakeCase: true
