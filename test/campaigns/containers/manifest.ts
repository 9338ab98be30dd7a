/** Reads the StatefulSet of deploy/kubernetes/ensemble.yaml, and turns its container into arguments of `podman run`. */
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { repositoryPath } from "../../interop/support/servers.ts";

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly fsGroup?: number;
  readonly allowPrivilegeEscalation?: boolean;
  readonly readOnlyRootFilesystem?: boolean;
  readonly capabilities?: { readonly drop: readonly string[] };
}

interface Container {
  readonly image: string;
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef?: { fieldPath: string } } }[];
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly resources?: { readonly limits?: { readonly memory?: string } };
  readonly securityContext: SecurityContext;
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
}

export interface StatefulSet {
  readonly name: string;
  readonly serviceName: string;
  readonly replicas: number;
  /** The volumes that outlive a container's pod. */
  readonly claims: readonly string[];
  readonly container: Container;
  readonly security: SecurityContext;
}

/** The fields that are applied here, or that concern only the scheduler and the API server. */
const POD_FIELDS = "containers securityContext volumes automountServiceAccountToken topologySpreadConstraints";
const CONTAINER_FIELDS =
  "name image command args env ports startupProbe livenessProbe readinessProbe resources securityContext volumeMounts";

function unsupported(what: string): never {
  throw new Error(`ensemble.yaml has ${what}, which test/campaigns/containers does not apply yet`);
}

export function readStatefulSet(): StatefulSet {
  const documents = parseAllDocuments(readFileSync(repositoryPath("deploy/kubernetes/ensemble.yaml"), "utf8"));
  const { metadata, spec } = documents.map((each) => each.toJS()).find(({ kind }) => kind === "StatefulSet");
  const pod = spec.template.spec;
  const [container, second] = pod.containers;
  for (const key of Object.keys(pod)) if (!POD_FIELDS.split(" ").includes(key)) unsupported(key);
  for (const key of Object.keys(container)) if (!CONTAINER_FIELDS.split(" ").includes(key)) unsupported(key);
  for (const volume of pod.volumes ?? []) if (!("emptyDir" in volume)) unsupported(`the volume ${volume.name}`);
  if (second !== undefined) unsupported("a second container");
  if (spec.podManagementPolicy !== "Parallel") unsupported("an ordered start");
  return {
    name: metadata.name,
    serviceName: spec.serviceName,
    replicas: spec.replicas,
    claims: spec.volumeClaimTemplates.map((claim: { metadata: { name: string } }) => claim.metadata.name),
    container,
    security: { ...pod.securityContext, ...container.securityContext },
  };
}

/** `volumes` has a directory for each volume. podman's default seccomp profile stands for RuntimeDefault. */
export function runArguments({ container, security }: StatefulSet, podName: string, volumes: string): string[] {
  const { runAsUser, runAsGroup, fsGroup } = security;
  const memory = container.resources?.limits?.memory;
  const valueOf = ({ name, value, valueFrom }: Container["env"][number]): string =>
    value ?? (valueFrom?.fieldRef?.fieldPath === "metadata.name" ? podName : unsupported(`the source of ${name}`));
  return [
    ...container.env.map((variable) => `--env=${variable.name}=${valueOf(variable)}`),
    ...container.volumeMounts.map(({ name, mountPath }) => `--volume=${volumes}/${name}:${mountPath}`),
    ...(security.capabilities?.drop ?? []).map((capability) => `--cap-drop=${capability}`),
    runAsUser !== undefined && `--user=${runAsUser}:${runAsGroup ?? 0}`,
    fsGroup !== undefined && `--group-add=${fsGroup}`,
    security.allowPrivilegeEscalation === false && "--security-opt=no-new-privileges",
    security.readOnlyRootFilesystem === true && "--read-only",
    "--read-only-tmpfs=false",
    memory !== undefined && `--memory=${memory.replace(/i$/, "")}`,
    `--entrypoint=${JSON.stringify(container.command)}`,
    container.image,
    ...(container.args ?? []),
  ].filter((argument) => argument !== false);
}
