# From the root of a checkout: docker build -f deploy/Dockerfile -t vivarium .
# BASE is Debian with Node and npm.
ARG BASE=node:26-bookworm-slim
FROM $BASE AS build
WORKDIR /src
COPY . .
RUN npm ci && node packaging/fingerprint.mjs && npm prune --omit=dev --ignore-scripts

FROM $BASE
# For health checks, such as `echo ruok | nc localhost 2181`.
RUN apt-get update && apt-get install -y --no-install-recommends netcat-openbsd wget curl && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/package.json /opt/vivarium/
COPY --from=build /src/node_modules /opt/vivarium/node_modules
COPY --from=build /src/dist /opt/vivarium/dist
COPY --from=build /src/deploy /opt/vivarium/deploy
# The user and the paths of the official, Confluent's and Bitnami's images, which commands and mounts name.
# An engine copies .vivarium.new into a new volume, which tells it from one that Confluent's image has used.
RUN groupadd --non-unique --gid 1000 zookeeper \
  && useradd --non-unique --uid 1000 --gid 1000 --no-create-home zookeeper \
  && install -d -o 1000 -g 0 -m 775 /data /datalog /logs /bitnami /bitnami/zookeeper \
    /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log \
  && touch /var/lib/zookeeper/.vivarium.new \
  && install -d -o 1000 -g 1000 -m 777 /conf \
  && mkdir -p /etc/confluent/docker /opt/bitnami/zookeeper /opt/bitnami/scripts/zookeeper \
  && ln -s /opt/vivarium/dist/cli/main.js /usr/local/bin/vivarium \
  && ln -s /opt/vivarium/deploy/zkServer.sh /opt/vivarium/deploy/zkCli.sh /usr/local/bin \
  && ln -s /opt/vivarium/deploy/healthcheck.sh /opt/bitnami/scripts/zookeeper \
  && ln -s /conf /usr/local/bin /opt/bitnami/zookeeper \
  && ln -s /usr/local/bin /logs \
  && for name in /docker-entrypoint.sh /etc/confluent/docker/run /entrypoint.sh /run.sh \
    /opt/bitnami/scripts/zookeeper/entrypoint.sh /opt/bitnami/scripts/zookeeper/run.sh; \
    do ln -s /opt/vivarium/deploy/entrypoint.sh "$name"; done
# The official image's environment. net/container/variables.ts has the same values, and explains the leading zeros.
ENV ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog ZOO_LOG_DIR=/logs \
  ZOO_TICK_TIME=2000 ZOO_INIT_LIMIT=05 ZOO_SYNC_LIMIT=02 ZOO_MAX_CLIENT_CNXNS=60 \
  ZOO_AUTOPURGE_PURGEINTERVAL=0 ZOO_AUTOPURGE_SNAPRETAINCOUNT=3 \
  ZOO_STANDALONE_ENABLED=true ZOO_ADMINSERVER_ENABLED=true ZOOCFGDIR=/conf
# With this, `vivarium serve` reads the variables and gives up root, also if a command replaces the entry point.
ENV VIVARIUM_CONTAINER=image
# A number, or Kubernetes could not verify runAsNonRoot.
USER 1000:1000
# Not Confluent's two: their anonymous volumes would hide the data of a volume that is mounted at /var/lib/zookeeper.
VOLUME ["/data", "/datalog", "/logs"]
WORKDIR /logs
EXPOSE 2181 2888 3888 8080
ENTRYPOINT ["/opt/vivarium/deploy/entrypoint.sh"]
CMD ["zkServer.sh", "start-foreground"]
