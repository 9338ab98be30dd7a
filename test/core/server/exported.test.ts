import { expect, test } from "vitest";
import { Peer } from "../../../core/index.ts";
import { settledEnsemble } from "../../support/simulated.ts";

test("the roles and the election call the methods that a subclass of Peer overrides", () => {
  const calls = new Set();
  class Observed extends Peer {
    onElected(cx, vote) {
      calls.add("onElected");
      super.onElected(cx, vote);
    }
    serve(cx) {
      calls.add("serve");
      super.serve(cx);
    }
  }
  settledEnsemble({ boot: (config, seed) => new Observed(config, seed) });
  expect([...calls]).toEqual(["onElected", "serve"]);
});

test("Peer has the members that were fields in earlier releases", () => {
  const peer = settledEnsemble().host("server1").actor;
  const fields = ["config", "ensemble", "myId", "replies", "epochs", "lineage", "disk", "repair", "restore"];
  expect(fields.filter((field) => peer[field] === undefined)).toEqual([]);
});
