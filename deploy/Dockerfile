# From the root of a checkout: docker build -f deploy/Dockerfile -t vivarium .
# BASE is Debian with Node and npm.
ARG BASE=node:22-bookworm-slim
FROM $BASE AS build
WORKDIR /src
COPY . .
RUN npm ci && npm prune --omit=dev --ignore-scripts

FROM $BASE
# nc is for health checks of the form `echo ruok | nc localhost 2181`.
RUN apt-get update && apt-get install -y --no-install-recommends netcat-openbsd && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/package.json /opt/vivarium/
COPY --from=build /src/node_modules /opt/vivarium/node_modules
COPY --from=build /src/dist /opt/vivarium/dist
COPY --from=build /src/deploy /opt/vivarium/deploy
RUN ln -s /opt/vivarium/dist/cli/main.js /usr/local/bin/vivarium \
  && ln -s /opt/vivarium/deploy/zkServer.sh /usr/local/bin/zkServer.sh \
  && install -d -o 1000 -g 1000 /conf /data /datalog /logs
# The user id and volumes of the official ZooKeeper image.
USER 1000:1000
VOLUME ["/data", "/datalog", "/logs"]
WORKDIR /logs
EXPOSE 2181 2888 3888 8080
ENTRYPOINT ["/opt/vivarium/deploy/entrypoint.sh"]
