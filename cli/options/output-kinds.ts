/** The reports and histories that commands write, and what distinguishes them from those of other programs. */
import type { OutputKind } from "../../net/system/output-file.ts";

export const RUN_PAGE: OutputKind = {
  name: "an HTML page that Vivarium wrote",
  head: /^<!doctype html>\n<html lang="en">\n<meta charset="utf-8">\n<meta http-equiv=.*\n(?:<.*\n)*<title>Vivarium</,
};

const JSON_HISTORY = /\{"model":"zookeeper","pipelined":true\}\n(?:$|\{"process":"(?:client\d+|servers)","called":)/;
const EDN_HISTORY =
  /\{:process \d+, :type :invoke, :f :(?:(?:create|delete|setData), :value \{:path |closeSession, :value \{:session |multi, :value \{:operations )/;

export const HISTORY: OutputKind = {
  name: "a history that replay wrote",
  head: new RegExp(`^(?:${JSON_HISTORY.source}|${EDN_HISTORY.source})`),
};

export function junitReportOf(command: "chaos" | "explore" | "replay"): OutputKind {
  return {
    name: `a JUnit report of vivarium ${command}`,
    head: new RegExp(`^.*\\n<testsuites>\\s+<testsuite name="vivarium ${command}"`),
  };
}
