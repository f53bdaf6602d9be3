# From the repository root: docker build -f deploy/docker/Dockerfile -t quoll:local .
ARG NODE_IMAGE=node:24-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /opt/quoll
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY tsconfig.json ./
COPY src src
COPY tools tools
RUN node tools/build.mjs && npm prune --omit=dev --ignore-scripts
RUN sed -i '1s,env node$,env /opt/quoll/docker/node.sh,' dist/quoll.cjs

FROM ${NODE_IMAGE} AS runtime
LABEL org.opencontainers.image.title="Quoll" org.opencontainers.image.version="0.12.0"
# Kerberos needs GSSAPI. Health checks written for the images of ZooKeeper, Bitnami and Confluent
# use nc, curl, openssl and the scripts that are linked below.
# Group 0 may write because OpenShift runs images with an arbitrary uid in that group.
# A new named volume takes the owner of the image's directory, so Bitnami's and Confluent's exist
# too. Every user may enter their parents, to reach a volume that is mounted below.
RUN apt-get update \
  && apt-get install -y --no-install-recommends curl libgssapi-krb5-2 netcat-openbsd openssl \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o 1000 -g 0 -m 0770 /conf /data /datalog /logs \
  && install -d -o 1000 -g 0 -m 0775 /bitnami /bitnami/zookeeper /var/lib/zookeeper \
  && install -d -o 1000 -g 0 -m 0770 /bitnami/zookeeper/data /var/lib/zookeeper/data /var/lib/zookeeper/log \
  && ln -s /opt/quoll/dist/quoll.cjs /usr/local/bin/quoll \
  && ln -s /opt/quoll/docker/cub.sh /usr/bin/cub \
  && ln -s /opt/quoll/docker/zookeeper-shell.sh /usr/bin/zookeeper-shell \
  && mkdir -p /opt/bitnami/scripts/zookeeper /opt/bitnami/zookeeper \
  && ln -s /opt/quoll/docker/healthcheck.sh /opt/bitnami/scripts/zookeeper/healthcheck.sh \
  && ln -s /opt/quoll/bin /opt/bitnami/zookeeper/bin \
  && ln -s /opt/quoll/docker/entrypoint.sh /docker-entrypoint.sh
WORKDIR /opt/quoll
COPY --from=build /opt/quoll/node_modules node_modules
COPY --from=build /opt/quoll/dist dist
COPY package.json LICENSE ./
COPY deploy/bin bin
COPY deploy/docker/*.sh docker/
# What other people's charts expect: the start scripts of Bitnami's and Confluent's images, keytool,
# and a chown that knows the official image's user. The start scripts are copies, because a file that
# a user mounts or copies over a link would replace the link's target.
RUN install -D /opt/quoll/docker/bitnami-entrypoint.sh /entrypoint.sh \
  && install -D /opt/quoll/docker/bitnami-entrypoint.sh /opt/bitnami/scripts/zookeeper/entrypoint.sh \
  && install -D /opt/quoll/docker/run.sh /run.sh \
  && install -D /opt/quoll/docker/run.sh /opt/bitnami/scripts/zookeeper/run.sh \
  && install -D /opt/quoll/docker/run.sh /etc/confluent/docker/run \
  && ln -s /opt/quoll/docker/keytool.sh /opt/quoll/bin/keytool \
  && install /opt/quoll/docker/chown.sh /usr/local/bin/chown
# A NODE_IMAGE before 22.14 lacks this flag.
RUN node --disable-sigusr1 -e 0 || sed -i 's/ --disable-sigusr1//' docker/node.sh
ENV PATH=/opt/quoll/bin:$PATH ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog ZOO_LOG_DIR=/logs
VOLUME ["/data", "/datalog"]
EXPOSE 2181 2888 3888 3888/udp 8080
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["zkServer.sh", "start-foreground"]

# Starts as root, like the ZooKeeper image, to take ownership of new bind mounts: --target drop-in
FROM runtime AS drop-in
ENV QUOLL_IMAGE=drop-in

FROM runtime
ENV QUOLL_IMAGE=default
# The uid of the ZooKeeper image, so that its volumes stay writable.
USER 1000:1000
