/** deploy/: Kubernetes' API server and controllers run the manifests, and their containers' commands run as local processes. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readPage, sectionOf } from "../docs/pages.ts";
import { certificate, eventually } from "../net/site.ts";
import { fourLetterWord, freePort, Process, run, temporaryDirectory } from "./support/processes.ts";
import { Section } from "./support/runbooks.ts";
import { repositoryPath } from "./support/servers.ts";

const directory = temporaryDirectory("deploy");
symlinkSync(repositoryPath("dist/cli/main.js"), join(directory, "vivarium"));
/** .ci/packages installs Kubernetes there. */
const PATH = [directory, join(homedir(), ".cache/vivarium/kubernetes/bin"), process.env["PATH"]].join(":");
const NAMESPACE = "coordination";
const MANIFEST = "deploy/kubernetes/ensemble.yaml";
const PODS = ["zookeeper-0", "zookeeper-1", "zookeeper-2"];
/** The commands of the manual's section "Apply a change". */
const [APPLY, PATCH, REVISIONS, EVICT] = [0, 1, 2, 3];

/** That of 0.11.0, which has Kubernetes' default, a rolling update. */
const earlierManifest = () => execFileSync("git", ["show", `ca0b44e6:${MANIFEST}`], { cwd: repositoryPath() });

function start([command, ...args]: string[], env = {}) {
  const child = new Process(command!, args, { env: { PATH, ...env }, cwd: directory });
  onTestFinished(async () => void (await child.stop("SIGKILL")));
  return child;
}

/** An API server without nodes, which warns of what the "restricted" pod security standard forbids. */
async function startCluster() {
  const [etcd, peer, port] = [
    `http://127.0.0.1:${await freePort()}`,
    `http://127.0.0.1:${await freePort()}`,
    await freePort(),
  ];
  const [pem, root] = [certificate("server.pem"), temporaryDirectory("cluster")];
  const KUBECONFIG = join(root, "config");
  writeFileSync(join(root, "tokens"), "test,test,test,system:masters\n");
  const server = { server: `https://127.0.0.1:${port}`, "certificate-authority": certificate("ca.pem") };
  writeFileSync(
    KUBECONFIG,
    JSON.stringify({
      "current-context": "test",
      clusters: [{ name: "test", cluster: server }],
      users: [{ name: "test", user: { token: "test" } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test", namespace: NAMESPACE } }],
    }),
  );
  const store = start([
    "etcd",
    `--data-dir=${root}/etcd`,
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
    "--disable-admission-plugins=ServiceAccount",
    `--token-auth-file=${root}/tokens`,
    "--service-account-issuer=test",
    ...["tls-cert", "tls-private-key", "service-account-key", "service-account-signing-key"].map(
      (name) => `--${name}-file=${pem}`,
    ),
  ]);
  const env = { PATH, KUBECONFIG, KUBECACHEDIR: join(root, "cache") };
  const kubectl = async (...args: string[]) => {
    const { code, output } = await run("kubectl", ["--warnings-as-errors", ...args], { env });
    expect(code, output + api.output.slice(-500)).toBe(0);
    return output;
  };
  await eventually(() => kubectl("get", "--raw=/readyz"));
  await eventually(() => kubectl("create", "namespace", NAMESPACE));
  await kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/warn=restricted");
  return { root, env, kubectl, stop: () => Promise.all([api.stop("SIGKILL"), store.stop("SIGKILL")]) };
}

/** The objects as the API server stores them. */
async function applyManifests() {
  const { kubectl, stop } = await startCluster();
  const { items } = JSON.parse(
    await kubectl("apply", "--validate=strict", "-o=json", "-f", repositoryPath("deploy/kubernetes")),
  );
  await stop();
  return Object.fromEntries(items.map((item: { kind: string }) => [item.kind, item]));
}

/** A cluster with the controllers of StatefulSets and budgets. The test reports the pods' readiness in place of a kubelet. */
async function startControllers() {
  const { root, env, kubectl } = await startCluster();
  start([
    "kube-controller-manager",
    `--kubeconfig=${env.KUBECONFIG}`,
    "--secure-port=0",
    "--leader-elect=false",
    "--controllers=statefulset,disruption",
  ]);
  const get = async (...names: string[]) => JSON.parse(await kubectl("get", "-o=json", ...names));
  const section = new Section("restartPods");
  mkdirSync(dirname(join(root, MANIFEST)), { recursive: true });
  return {
    kubectl,
    /** The file that the manual's commands apply. */
    manifest: join(root, MANIFEST),
    step: (block: number, POD = "", flags = "") =>
      run("sh", ["-uc", `${section.take(block).trim()} ${flags}`], { env: { ...env, POD }, cwd: root }),
    /** Once the controller has acted on the present template and has made every pod. */
    pods: async (): Promise<{ uid: string; isCurrent: boolean }[]> => {
      let pods;
      await eventually(async () => {
        const { metadata, status } = await get("statefulset", "zookeeper");
        expect(status.observedGeneration).toBe(metadata.generation);
        pods = (await get("pod", ...PODS)).items.map(({ metadata: { uid, labels } }) => ({
          uid,
          isCurrent: labels["controller-revision-hash"] === status.updateRevision,
        }));
      });
      return pods;
    },
    /** Returns once both controllers have seen it. */
    setReady: async (...ready: boolean[]) => {
      for (const [i, pod] of PODS.entries()) {
        const conditions = [
          { type: "Ready", status: ready[i] ? "True" : "False", lastTransitionTime: "2020-01-01T00:00:00Z" },
        ];
        const patch = JSON.stringify({ status: { phase: "Running", conditions } });
        await kubectl("patch", "pod", pod, "--subresource=status", "-p", patch);
      }
      const count = ready.filter(Boolean).length;
      await eventually(async () => {
        const [set, budget] = (await get("statefulset/zookeeper", "poddisruptionbudget/zookeeper")).items;
        expect([set.status.readyReplicas ?? 0, budget.status.currentHealthy]).toEqual([count, count]);
      });
    },
  };
}

test("a change of the manifest of 0.11.0 deletes no pod, and the manual's eviction spares the quorum", async () => {
  const { kubectl, manifest, step, pods, setReady } = await startControllers();
  const expectRefused = async (pod: string) =>
    expect(await step(EVICT, pod)).toEqual({
      code: 1,
      output: expect.stringContaining("would violate the pod's disruption budget"),
    });
  // A pod without a node is replaced at once, and the budget could then count its successor as evicted for minutes.
  const evict = async (pod: string) => {
    const setFinalizers = (finalizers: string[]) =>
      kubectl("patch", "pod", pod, "--type=merge", "-p", JSON.stringify({ metadata: { finalizers } }));
    await setFinalizers(["example.com/stopping"]);
    expect(await step(EVICT, pod)).toMatchObject({ code: 0 });
    const budget = () => kubectl("get", "poddisruptionbudget", "zookeeper", "-o=jsonpath={.status.disruptedPods}");
    await eventually(async () => expect(await budget()).toBe(""));
    await setFinalizers([]);
  };
  const current = async () => (await pods()).map(({ isCurrent }) => isCurrent);

  writeFileSync(manifest, earlierManifest());
  expect(await step(APPLY)).toMatchObject({ code: 0 });
  const outdated = (await pods()).map(({ uid }) => ({ uid, isCurrent: false }));
  // A rolling update would begin with the last pod.
  await setReady(false, true, true);
  writeFileSync(manifest, readPage(MANIFEST));
  expect(await step(APPLY)).toMatchObject({ code: 0 });
  expect(await pods()).toEqual(outdated);
  await kubectl("rollout", "restart", "statefulset", "zookeeper");
  expect(await pods()).toEqual(outdated);

  await expectRefused("zookeeper-2");
  await evict("zookeeper-0");
  expect(await current()).toEqual([true, false, false]);
  await expectRefused("zookeeper-1");
  for (const pod of PODS.slice(1)) {
    await setReady(true, true, true);
    await evict(pod);
    await pods();
    await expectRefused("zookeeper-0");
  }
  expect(await current()).toEqual([true, true, true]);
  const revisions = (await step(REVISIONS)).output.match(/zookeeper-\w{2,}/g)!;
  expect(revisions).toEqual(Array(4).fill(revisions[0]));

  await setReady(false, false, false);
  await expectRefused("zookeeper-0");
});

test("a server-side apply over the manifest of 0.11.0 needs the manual's patch, and deletes no pod", async () => {
  const { manifest, step, pods, setReady } = await startControllers();
  const apply = () => step(APPLY, "", "--server-side");
  writeFileSync(manifest, earlierManifest());
  expect(await apply()).toMatchObject({ code: 0 });
  const outdated = (await pods()).map(({ uid }) => ({ uid, isCurrent: false }));
  await setReady(false, true, true);
  writeFileSync(manifest, readPage(MANIFEST));
  expect(await apply()).toEqual({ code: 1, output: expect.stringContaining("spec.updateStrategy.rollingUpdate") });
  expect(await step(PATCH)).toMatchObject({ code: 0 });
  expect(await apply()).toMatchObject({ code: 0 });
  expect(await pods()).toEqual(outdated);
});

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
