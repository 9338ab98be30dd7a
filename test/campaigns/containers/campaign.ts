/**
 * Builds deploy/Dockerfile, and runs the pods of deploy/kubernetes/ensemble.yaml as containers through faults. buildah
 * needs no image registry: the base is made by debootstrap, with Node from conda-forge, and stays in
 * ~/.cache/vivarium. podman runs the image alone, and then as three pods with the manifest's command,
 * environment, security context, volumes and probes. dnsmasq serves their names. The campaign fails if the pod or its
 * container has a field that it does not know. Then podman runs the services of the manual's compose file and of twelve
 * public files that were written for other images. The manual's ensemble loses two volumes, starts in each order,
 * and is recovered by the runbook. Last, a tree outgrows its container's memory limit.
 */
import { join } from "node:path";
import { temporaryDirectory } from "../../interop/support/processes.ts";
import { execute, requireNamespaces, runIsolated } from "../network/isolated.ts";
import { whole } from "../../../cli/options/integer.ts";
import type { Campaign } from "../runner.ts";
import type { Report } from "./steps.ts";

const BUILD_TIMEOUT = 1_200_000;

export const campaign: Campaign<{ tries: number }> = {
  about: "builds the image, runs the manifest's pods through faults, and runs compose files of other images",
  options: (command) => command.option("--tries <n>", "losses of two volumes for each start order", whole(1), 2),
  async run({ tries }, runner) {
    await requireNamespaces("debootstrap", "buildah", "podman", "runc", "dnsmasq");
    const store = temporaryDirectory("images");
    const build = ["bash", join(import.meta.dirname, "build-image.sh"), store];
    await execute(["unshare", "--mount", ...build], { timeout: BUILD_TIMEOUT });
    console.log(`the image is built after ${Math.round(runner.seconds)} s`);
    const { lines, writes } = await runIsolated<Report>(new URL("steps.ts", import.meta.url), store);
    for (const line of lines) console.log(line);
    console.log(`${writes} writes acknowledged, none lost, and the history is linearizable`);
    for (const line of await runIsolated<string[]>(new URL("deployments.ts", import.meta.url), store))
      console.log(line);
    for (let attempt = 0; attempt < tries; attempt++)
      console.log(await runIsolated<string>(new URL("lost-volumes.ts", import.meta.url), { store, attempt }));
    console.log(await runIsolated<string>(new URL("memory-limit.ts", import.meta.url), store));
    return { writes };
  },
};
