#!/usr/bin/env bash
# The start script of Bitnami's and Confluent's images, which their charts call once they have set
# the server's id.
exec /opt/quoll/docker/entrypoint.sh /opt/quoll/bin/zkServer.sh start-foreground "$@"
