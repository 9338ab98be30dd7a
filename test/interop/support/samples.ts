/** The settings of the sample configurations, read from the manual and from deploy/. */
import { parse, parseAllDocuments } from "yaml";
import type { Topic } from "../../../core/base/manual.ts";
import { blocksOf } from "../../docs/blocks.ts";
import { readPage, sectionOf } from "../../docs/pages.ts";
import type { Settings } from "./servers.ts";

/** A test has its own directories, addresses and ticks. */
const OF_THE_TEST =
  /^(data(Log)?Dir|clientPort|server\.|admin\.server|metricsProvider|quorumListen|tickTime|\w+Limit$)/;

function settingsOf(text: string): Settings {
  const pairs = (text.replaceAll(/^#.*/gm, "").match(/\S+/g) ?? []).map((pair) => pair.split("="));
  return Object.fromEntries(pairs.filter(([key]) => !OF_THE_TEST.test(key!)));
}

function blocks(topic: Topic, language: string): string[] {
  return blocksOf(sectionOf(topic).text).flatMap((block) => (block.language === language ? [block.text] : []));
}

function manifestsSettings(): Settings {
  const documents = parseAllDocuments(readPage("deploy/kubernetes/ensemble.yaml")).map((each) => each.toJS());
  const { env } = documents.find(({ kind }) => kind === "StatefulSet").spec.template.spec.containers[0];
  return settingsOf(env.find(({ name }: { name: string }) => name === "ZOO_CFG_EXTRA").value);
}

const [composeFile, laterVariables] = blocks("containers", "yaml").map((text) => parse(text));

/** What the manual tells the users of containers to set after the first startup. */
export const LATER_VARIABLES: Readonly<Record<string, string>> = laterVariables;
export const LATER: Settings = settingsOf(laterVariables.ZOO_CFG_EXTRA);
export const PRODUCTION: Settings = settingsOf(blocks("sampleConfig", "properties")[0]!);
export const COMPOSE: Settings = settingsOf(composeFile["x-variables"].ZOO_CFG_EXTRA ?? "");
export const KUBERNETES: Settings = manifestsSettings();

/** Whether a first startup with these settings needs the file `initialize`. */
export const needsInitialize = (settings: Settings): boolean => settings["db.autocreate"] === "false";
