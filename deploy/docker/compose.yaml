# Three servers on one machine: docker compose -f deploy/docker/compose.yaml up --build
name: quoll

x-server: &server
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  cap_drop: [ALL]
  healthcheck:
    test: [CMD, zkServer.sh, status]
    interval: 15s
    timeout: 10s
    start_period: 30s

x-environment: &environment
  ZOO_SERVERS: server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888
  ZOO_4LW_COMMANDS_WHITELIST: srvr,mbrs,hlth,ruok,mntr
  ZOO_CFG_EXTRA: clientPort=2181 quoll.http.api=true

services:
  zoo1:
    <<: *server
    hostname: zoo1
    environment:
      <<: *environment
      ZOO_MY_ID: "1"
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8081:8080"]
    volumes: ["data1:/data", "datalog1:/datalog"]
  zoo2:
    <<: *server
    hostname: zoo2
    environment:
      <<: *environment
      ZOO_MY_ID: "2"
    ports: ["127.0.0.1:2182:2181", "127.0.0.1:8082:8080"]
    volumes: ["data2:/data", "datalog2:/datalog"]
  zoo3:
    <<: *server
    hostname: zoo3
    environment:
      <<: *environment
      ZOO_MY_ID: "3"
    ports: ["127.0.0.1:2183:2181", "127.0.0.1:8083:8080"]
    volumes: ["data3:/data", "datalog3:/datalog"]

volumes:
  data1:
  datalog1:
  data2:
  datalog2:
  data3:
  datalog3:
