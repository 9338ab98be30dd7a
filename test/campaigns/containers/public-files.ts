/**
 * Twelve public compose files and charts, four for each image. Each entry has the variables, volumes, user, command and
 * health check of the source's ZooKeeper services. A chart's pods are written as services: `entrypoint` is the pod's
 * `command`, and the health check is its probe.
 */
import { copyFileSync, chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryDirectory } from "../../interop/support/processes.ts";
import { repositoryPath } from "../../interop/support/servers.ts";
import type { Service, Services } from "./compose.ts";

export interface Deployment {
  /** The repository on GitHub, and the place in it. */
  readonly source: string;
  readonly services: Services;
  /** The services' client ports, if they are not 2181. */
  readonly ports?: readonly number[];
  /** What each container must say as it ends. */
  readonly refusal?: RegExp;
}

const IDS = [1, 2, 3];

function three(name: (id: number) => string, service: (id: number) => Service): Services {
  return Object.fromEntries(IDS.map((id) => [name(id), service(id)]));
}

const list = (entry: (id: number) => string, separator: string): string => IDS.map(entry).join(separator);
const zoo = (id: number): string => `zoo${id}`;
const dashed = (id: number): string => `zookeeper-${id}`;
const firstUnnumbered = (id: number): string => `zookeeper${id === 1 ? "" : id}`;
const officialMembers = (host: (id: number) => string): string =>
  list((n) => `server.${n}=${host(n)}:2888:3888;2181`, " ");

const OFFICIAL: readonly Deployment[] = [
  {
    source: "docker-library/docs, zookeeper/stack.yml",
    services: three(zoo, (id) => ({
      hostname: zoo(id),
      environment: { ZOO_MY_ID: id, ZOO_SERVERS: officialMembers((n) => (n === id ? "0.0.0.0" : zoo(n))) },
    })),
  },
  {
    source: "docker-solr/docker-solr-examples, docker-compose/docker-compose.yml",
    services: three(zoo, (id) => ({
      hostname: zoo(id),
      environment: {
        ZOO_MY_ID: id,
        ZOO_SERVERS: officialMembers(zoo),
        ZOO_4LW_COMMANDS_WHITELIST: "mntr, conf, ruok",
        ZOO_CFG_EXTRA: [
          "className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
          "httpPort=7000",
          "exportJvmInfo=true",
        ]
          .map((line) => `metricsProvider.${line}`)
          .join(" "),
      },
    })),
  },
  {
    source: "Altinity/clickhouse-regression, docker-compose/zookeeper-service.yml",
    services: three(
      (id) => `zookeeper${id}`,
      (id) => ({
        hostname: `zookeeper${id}`,
        init: true,
        environment: {
          ZOO_MY_ID: id,
          ZOO_SERVERS: officialMembers((n) => `zookeeper${n}`),
          ZOO_TICK_TIME: 500,
          ZOO_4LW_COMMANDS_WHITELIST: "*",
        },
        healthcheck: { test: "echo stat | nc localhost 2181" },
      }),
    ),
  },
  {
    source: "conduktor/kafka-stack-docker-compose, zk-multiple-kafka-single.yml, for the image's version 3.4",
    ports: [2181, 2182, 2183],
    refusal: /\/data: permission denied: .* chown -R the volume to 1000, or run the container as root/,
    services: three(zoo, (id) => ({
      hostname: zoo(id),
      environment: {
        ZOO_MY_ID: id,
        ZOO_PORT: 2180 + id,
        ZOO_SERVERS: list((n) => `server.${n}=${zoo(n)}:2888:3888`, " "),
      },
      volumes: ["data", "datalog"].map((name) => `./${zoo(id)}/${name}:/${name}`),
    })),
  },
];

const confluentMember = (id: number, port: number, members: string): Service["environment"] => ({
  ZOOKEEPER_SERVER_ID: id,
  ZOOKEEPER_CLIENT_PORT: port,
  ZOOKEEPER_SERVERS: members,
  ZOOKEEPER_TICK_TIME: 2000,
  ZOOKEEPER_INIT_LIMIT: 5,
  ZOOKEEPER_SYNC_LIMIT: 2,
});

/** The project's test certificates stand in for those that the demo generates. */
function demoSecrets(): string {
  const directory = temporaryDirectory("secrets");
  chmodSync(directory, 0o755);
  for (const name of ["server.p12", "trust.jks"])
    copyFileSync(repositoryPath("test/net/certificates", name), join(directory, name));
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule";
  writeFileSync(join(directory, "jaas.conf"), `Server { ${module} required user_super="one" user_kafka="two"; };`);
  return directory;
}

/** What Kubernetes sets for a Service with this name and one port. */
function serviceVariables(name: string): Service["environment"] {
  const [address, url] = ["192.0.2.253", "tcp://192.0.2.253:2181"];
  const values = {
    SERVICE_HOST: address,
    SERVICE_PORT: 2181,
    SERVICE_PORT_CLIENT: 2181,
    PORT: url,
    PORT_2181_TCP: url,
  };
  const parts = { PORT_2181_TCP_PROTO: "tcp", PORT_2181_TCP_PORT: 2181, PORT_2181_TCP_ADDR: address };
  return Object.fromEntries(Object.entries({ ...values, ...parts }).map(([key, value]) => [`${name}_${key}`, value]));
}

const confluentPod = (id: number): string => `zookeeper-${id - 1}.zookeeper-headless.default`;
const DEMO_CIPHERS = ["AES_256_GCM_SHA384", "CHACHA20_POLY1305_SHA256", "AES_128_GCM_SHA256"]
  .flatMap((cipher) => ["", "ECDHE_ECDSA_WITH_", "ECDHE_RSA_WITH_"].map((exchange) => `TLS_${exchange}${cipher}`))
  .join(",");

const CONFLUENT: readonly Deployment[] = [
  {
    source: "confluentinc/kafka-images, examples/kafka-cluster/docker-compose.yml",
    ports: [22181, 32181, 42181],
    services: three(dashed, (id) => ({
      network_mode: "host",
      environment: confluentMember(
        id,
        (id + 1) * 10_000 + 2181,
        list((n) => `localhost:${n + 1}2888:${n + 1}3888`, ";"),
      ),
    })),
  },
  {
    source: "RADAR-base/RADAR-Docker, dcompose-stack/radar-cp-hadoop-stack/docker-compose.yml",
    services: three(dashed, (id) => ({
      environment: confluentMember(
        id,
        2181,
        list((n) => `${dashed(n)}:2888:3888`, ";"),
      ),
      // Confluent's directory is `log`, so the second volume stays empty.
      volumes: [`data${id}:/var/lib/zookeeper/data`, `log${id}:/var/lib/zookeeper/logs`],
      healthcheck: {
        test: ["CMD", "/bin/bash", "-c", `[ $(echo dump | nc ${dashed(id)} 2181 | head -c1 | wc -c) -gt 0 ]`],
      },
    })),
  },
  {
    source: "confluentinc/cp-helm-charts, charts/cp-zookeeper with its default values",
    services: three(confluentPod, (id) => ({
      hostname: dashed(id - 1),
      environment: {
        ...serviceVariables("ZOOKEEPER"),
        ...confluentMember(
          id,
          2181,
          list((n) => `${confluentPod(n)}:2888:3888`, ";"),
        ),
        ZOOKEEPER_SERVER_ID: dashed(id - 1),
        ZOOKEEPER_INIT_LIMIT: 10,
        ZOOKEEPER_SYNC_LIMIT: 5,
        ZOOKEEPER_MAX_CLIENT_CNXNS: 60,
        ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT: 3,
        ZOOKEEPER_AUTOPURGE_PURGE_INTERVAL: 24,
        KAFKA_HEAP_OPTS: "-Xms512M -Xmx512M",
        KAFKA_JMX_PORT: 5555,
      },
      // The id follows from the host name, and the pod's own address becomes 0.0.0.0.
      entrypoint: [
        "bash",
        "-c",
        `members=$(sed "s/$HOSTNAME[.][^:]*/0.0.0.0/" <<< "$ZOOKEEPER_SERVERS")
        ZOOKEEPER_SERVERS=$members ZOOKEEPER_SERVER_ID=$((1 + \${HOSTNAME##*-})) /etc/confluent/docker/run`,
      ],
      volumes: ["data", "log"].map((name) => `${name}${id}:/var/lib/zookeeper/${name}`),
    })),
  },
  {
    source: "confluentinc/cp-demo, docker-compose.yml, with one server, TLS and SASL",
    services: {
      zookeeper: {
        hostname: "zookeeper",
        environment: {
          ZOOKEEPER_CLIENT_PORT: 2181,
          ZOOKEEPER_SECURE_CLIENT_PORT: 2182,
          ZOOKEEPER_TICK_TIME: 2000,
          ZOOKEEPER_SERVER_CNXN_FACTORY: "org.apache.zookeeper.server.NettyServerCnxnFactory",
          ZOOKEEPER_SSL_KEYSTORE_LOCATION: "/etc/kafka/secrets/server.p12",
          ZOOKEEPER_SSL_KEYSTORE_PASSWORD: "secret",
          ZOOKEEPER_SSL_KEYSTORE_TYPE: "PKCS12",
          ZOOKEEPER_SSL_TRUSTSTORE_LOCATION: "/etc/kafka/secrets/trust.jks",
          ZOOKEEPER_SSL_TRUSTSTORE_PASSWORD: "secret",
          ZOOKEEPER_SSL_TRUSTSTORE_TYPE: "JKS",
          ZOOKEEPER_SSL_CIPHER_SUITES: DEMO_CIPHERS,
          ZOOKEEPER_SSL_CLIENT_AUTH: "need",
          ZOOKEEPER_AUTH_PROVIDER_X509: "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
          ZOOKEEPER_AUTH_PROVIDER_SASL: "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
          KAFKA_OPTS: "-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf",
        },
        volumes: [`${demoSecrets()}:/etc/kafka/secrets`],
        healthcheck: { test: "echo srvr | nc zookeeper 2181 || exit 1" },
      },
    },
  },
];

const bitnamiMember = (id: number, more: Service["environment"] = {}): Service => ({
  environment: {
    ZOO_SERVER_ID: id,
    ZOO_SERVERS: list((n) => `${firstUnnumbered(n)}:2888:3888`, ","),
    ALLOW_ANONYMOUS_LOGIN: "yes",
    ...more,
  },
  volumes: [`data${id}:/bitnami`],
});

const bitnamiPod = (id: number): string => `zookeeper-${id - 1}.zookeeper-headless.default.svc.cluster.local`;

const BITNAMI: readonly Deployment[] = [
  {
    source: "bitnami/containers, bitnami/zookeeper/docker-compose-cluster.yml",
    services: three(firstUnnumbered, bitnamiMember),
  },
  {
    source: "bitnami/charts, bitnami/zookeeper for the image's version 3.7, with replicaCount 3",
    services: three(bitnamiPod, (id) => ({
      hostname: dashed(id - 1),
      user: "1001",
      environment: {
        ...serviceVariables("ZOOKEEPER"),
        ZOO_SERVERS: list((n) => `${bitnamiPod(n)}:2888:3888::${n}`, " "),
        ZOO_DATA_LOG_DIR: "",
        ZOO_PORT_NUMBER: 2181,
        ZOO_TICK_TIME: 2000,
        ZOO_INIT_LIMIT: 10,
        ZOO_SYNC_LIMIT: 5,
        ZOO_MAX_CLIENT_CNXNS: 60,
        ZOO_MAX_SESSION_TIMEOUT: 40_000,
        ZOO_4LW_COMMANDS_WHITELIST: "srvr, mntr, ruok",
        ZOO_LISTEN_ALLIPS_ENABLED: "no",
        ZOO_AUTOPURGE_INTERVAL: 0,
        ZOO_AUTOPURGE_RETAIN_COUNT: 3,
        ZOO_ENABLE_AUTH: "no",
        ALLOW_ANONYMOUS_LOGIN: "yes",
        ZOO_HEAP_SIZE: 1024,
        ZOO_LOG_LEVEL: "ERROR",
        BITNAMI_DEBUG: "false",
      },
      // The id is the stored one, or follows from the host name.
      entrypoint: [
        "bash",
        "-ec",
        `stored=/bitnami/zookeeper/data/myid name=$(hostname -s)
        if [ -f $stored ]; then id=$(cat $stored); else id=$((1 + \${name##*-})); fi
        ZOO_SERVER_ID=$id exec /entrypoint.sh /run.sh`,
      ],
      volumes: [`data${id}:/bitnami/zookeeper`],
      healthcheck: { test: ["CMD", "/bin/bash", "-c", "echo ruok | timeout 2 nc -w 2 localhost 2181 | grep imok"] },
    })),
  },
  {
    source: "SigNoz/signoz, deploy/docker/docker-compose.ha.yaml",
    services: three(dashed, (id) => ({
      ...bitnamiMember(id, {
        ZOO_SERVERS: list((n) => `${n === id ? "0.0.0.0" : dashed(n)}:2888:3888`, ","),
        ZOO_AUTOPURGE_INTERVAL: 1,
        ZOO_ENABLE_PROMETHEUS_METRICS: "yes",
        ZOO_PROMETHEUS_METRICS_PORT_NUMBER: 9141,
      }),
      user: "root",
      volumes: [`data${id}:/bitnami/zookeeper`],
      healthcheck: { test: "curl -s -m 2 http://localhost:8080/commands/ruok | grep error | grep null" },
    })),
  },
  {
    source: "bitnami/bitnami-docker-zookeeper, a maintainer's compose file with logins in its issue tracker",
    refusal: /ZOO_ENABLE_AUTH would restrict access/,
    services: three(firstUnnumbered, (id) =>
      bitnamiMember(id, {
        ZOO_ENABLE_AUTH: "yes",
        ZOO_SERVER_USERS: "ann,bob",
        ZOO_SERVER_PASSWORDS: "one,two",
        ZOO_CLIENT_USER: "ann",
        ZOO_CLIENT_PASSWORD: "one",
      }),
    ),
  },
];

export const PUBLIC_FILES: readonly Deployment[] = [...OFFICIAL, ...CONFLUENT, ...BITNAMI];
