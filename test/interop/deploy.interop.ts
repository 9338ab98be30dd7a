/** deploy/: a real kube-apiserver accepts the manifests, and their containers' commands run as local processes. */
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readPage, sectionOf } from "../docs/pages.ts";
import { certificate, eventually } from "../net/site.ts";
import { fourLetterWord, freePort, Process, run, temporaryDirectory } from "./support/processes.ts";
import { repositoryPath } from "./support/servers.ts";

const directory = temporaryDirectory("deploy");
symlinkSync(repositoryPath("dist/cli/main.js"), join(directory, "vivarium"));
/** .ci/packages installs Kubernetes there. */
const PATH = [directory, join(homedir(), ".cache/vivarium/kubernetes/bin"), process.env["PATH"]].join(":");

function start([command, ...args]: string[], env = {}) {
  const child = new Process(command!, args, { env: { PATH, ...env }, cwd: directory });
  onTestFinished(async () => void (await child.stop("SIGKILL")));
  return child;
}

/** The objects as the API server stores them, under the "restricted" pod security standard. */
async function applyManifests() {
  const [etcd, peer, port] = [
    `http://127.0.0.1:${await freePort()}`,
    `http://127.0.0.1:${await freePort()}`,
    await freePort(),
  ];
  const pem = certificate("server.pem");
  writeFileSync(join(directory, "tokens"), "test,test,test,system:masters\n");
  const store = start([
    "etcd",
    `--listen-client-urls=${etcd}`,
    `--advertise-client-urls=${etcd}`,
    `--listen-peer-urls=${peer}`,
  ]);
  const api = start([
    "kube-apiserver",
    `--etcd-servers=${etcd}`,
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    `--secure-port=${port}`,
    "--endpoint-reconciler-type=none",
    "--token-auth-file=tokens",
    "--service-account-issuer=test",
    ...["tls-cert", "tls-private-key", "service-account-key", "service-account-signing-key"].map(
      (name) => `--${name}-file=${pem}`,
    ),
  ]);
  const kubectl = async (...args: string[]) => {
    const access = [
      "--kubeconfig=/dev/null",
      `--cache-dir=${directory}`,
      `--server=https://127.0.0.1:${port}`,
      "--token=test",
      `--certificate-authority=${certificate("ca.pem")}`,
    ];
    const { code, output } = await run("kubectl", [...access, "--namespace=default", "--warnings-as-errors", ...args], {
      env: { PATH },
    });
    expect(code, output + api.output.slice(-500)).toBe(0);
    return output;
  };
  await eventually(() => kubectl("get", "--raw=/readyz"));
  await eventually(() => kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted"));
  const { items } = JSON.parse(
    await kubectl("apply", "--validate=strict", "-o=json", "-f", repositoryPath("deploy/kubernetes")),
  );
  await Promise.all([api.stop("SIGKILL"), store.stop("SIGKILL")]);
  return Object.fromEntries(items.map((item: { kind: string }) => [item.kind, item]));
}

test("the Kubernetes manifests are valid, their pods form an ensemble, and probes reflect its quorum", async () => {
  const { StatefulSet, Job, NetworkPolicy } = await applyManifests();
  const members = { matchLabels: StatefulSet.spec.template.metadata.labels };
  const tcp = (...ports: number[]) => ports.map((port) => ({ port, protocol: "TCP" }));
  expect(NetworkPolicy.spec).toEqual({
    podSelector: members,
    policyTypes: ["Ingress"],
    ingress: [{ from: [{ podSelector: members }], ports: tcp(2888, 3888) }, { ports: tcp(2181, 7000) }],
  });
  const { command, env, livenessProbe, readinessProbe } = StatefulSet.spec.template.spec.containers[0];
  const variables = Object.fromEntries(env.map(({ name, value }: Record<string, string>) => [name, value]));
  for (let i = 0; i < 3; i++) {
    variables.ZOO_SERVERS = variables.ZOO_SERVERS.replace(
      /zookeeper-\S+/,
      `127.0.0.1:${await freePort()}:${await freePort()};127.0.0.1:${await freePort()}`,
    );
  }
  const adminPorts: number[] = [];
  const pod = async (ordinal: number) => {
    const [root, admin] = [temporaryDirectory("pod"), await freePort()];
    adminPorts.push(admin);
    const loopback = `quorumListenOnAllIPs=false admin.serverAddress=127.0.0.1 admin.serverPort=${admin} metricsProvider.httpHost=127.0.0.1 metricsProvider.httpPort=0`;
    start(
      command.map((word: string) => word.replace("/opt/vivarium", `"${repositoryPath()}"`)),
      {
        ...variables,
        POD_NAME: `zookeeper-${ordinal}`,
        ZOO_CONF_DIR: root,
        ZOO_DATA_DIR: root,
        ZOO_DATA_LOG_DIR: root,
        ZOO_CFG_EXTRA: `${variables.ZOO_CFG_EXTRA} ${loopback}`,
      },
    );
    return () =>
      Promise.all(
        [livenessProbe, readinessProbe].map(
          async ({ httpGet }) => (await fetch(`http://127.0.0.1:${admin}${httpGet.path}`)).status,
        ),
      );
  };
  const first = await pod(0);
  await eventually(async () => expect(await first()).toEqual([200, 503]));
  for (const probes of [first, await pod(1), await pod(2)])
    await eventually(async () => expect(await probes()).toEqual([200, 200]));
  for (const [name, method] of Object.entries({ snapshot: "GET", restore: "POST" })) {
    const url = `http://127.0.0.1:${adminPorts[0]}/commands/${name}`;
    const response = await fetch(url, { method, headers: { authorization: "ip" } });
    expect(await response.json()).toEqual({ command: name, error: `admin.${name}.enabled is false` });
  }

  const shard = start(Job.spec.template.spec.containers[0].command, {
    SEEDS: "16",
    JOB_COMPLETION_INDEX: String(Job.spec.completions - 1),
  });
  expect(await shard.ended, shard.output).toBe(0);
  expect(shard.output).toMatch(/^2 seeds/m);
});

test("the Docker entry point takes the official image's variables, keeps files and forwards SIGTERM", async () => {
  const [root, port] = [temporaryDirectory("image"), await freePort()];
  for (const tick of ["1500", "999"]) {
    const server = start([repositoryPath("deploy/entrypoint.sh"), "zkServer.sh", "start-foreground"], {
      ZOO_CONF_DIR: `${root}/conf`,
      ZOO_DATA_DIR: `${root}/my data`,
      ZOO_DATA_LOG_DIR: `${root}/log`,
      ZOO_TICK_TIME: tick,
      ZOO_MY_ID: "7",
      ZOO_SERVERS: `server.7=127.0.0.1:2888:3888;127.0.0.1:${port}`,
      ZOO_ADMINSERVER_ENABLED: "false",
      JVMFLAGS: "-Xmx1g -Dzookeeper.4lw.commands.whitelist=*",
    });
    await eventually(async () => expect(await fourLetterWord(port, "conf")).toContain("tickTime=1500"));
    expect(await server.stop()).toBe(0);
  }
  expect(readFileSync(`${root}/my data/myid`, "utf8")).toBe("7\n");
});

test("systemd accepts the service's unit file as valid", async () => {
  expect(
    await run("systemd-analyze", ["verify", "--recursive-errors=no", repositoryPath("deploy/vivarium.service")]),
  ).toEqual({ code: 0, output: "" });
});

test("the systemd unit waits for the mounts of the sample zoo.cfg's directories", () => {
  const directories = sectionOf("sampleConfig").text.match(/(?<=^data(Log)?Dir=).*/gm)!;
  expect(directories).toHaveLength(2);
  expect(readPage("deploy/vivarium.service")).toContain(`\nRequiresMountsFor=${directories.join(" ")}\n`);
});

test("the systemd unit hides the data from other users, and does not restart a server that cannot start", async () => {
  const unit = readFileSync(repositoryPath("deploy/vivarium.service"), "utf8");
  const setting = (key: string) => new RegExp(`^${key}=(.*)$`, "m").exec(unit)![1]!;
  const [root, port] = [temporaryDirectory("unit"), await freePort()];
  const serve = (config: string) => {
    writeFileSync(`${root}/zoo.cfg`, `dataDir=${root}/data\nclientPortAddress=127.0.0.1\n${config}\n`);
    return start(["sh", "-c", `umask ${setting("UMask")} && exec vivarium serve "$0"`, `${root}/zoo.cfg`]);
  };
  serve(`clientPort=${port}`);
  await eventually(async () => expect(await fourLetterWord(port, "srvr")).toContain("standalone"));
  await eventually(() => expect(readdirSync(`${root}/data/version-2`)).toContain("snapshot.0"));
  const names = ["", ...readdirSync(`${root}/data`, { recursive: true, encoding: "utf8" })];
  // A temporary file may have been renamed meanwhile.
  const modeOf = (name: string) => statSync(join(root, "data", name), { throwIfNoEntry: false })?.mode ?? 0;
  expect(names.filter((name) => modeOf(name) & 0o077)).toEqual([]);
  expect(setting("StateDirectoryMode")).toBe("0700");
  const [invalid, inUse] = [await serve("clientPort=x").ended, await serve("clientPort=0").ended];
  expect(setting("RestartPreventExitStatus")).toBe(`${invalid} ${inUse}`);
});
