import { expect, test } from "vitest";
import { decodeInstance, encodeInstance } from "../../recipes/membership/service-instance.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each([
  // Written by Curator's JsonInstanceSerializer.
  '{"name":"web","id":"1","address":"10.0.0.1","port":80,"sslPort":443,"payload":"hi","registrationTimeUTC":5,' +
    '"serviceType":"DYNAMIC","uriSpec":{"parts":[{"value":"scheme","variable":true},{"value":"://","variable":false}]}}',
  '{"name":"web","id":"x","address":null,"port":null,"sslPort":null,"payload":{"@class":"java.util.TreeMap","zone":1},' +
    '"registrationTimeUTC":1700000000000,"serviceType":"DYNAMIC","uriSpec":null}',
])("a service instance in Curator's JSON decodes, and encodes to the same text", (json) => {
  expect(encodeInstance(decodeInstance(bytes(json))!)).toBe(json);
});

test("decoding a service instance skips invalid data, and ignores unknown fields", () => {
  for (const text of ["", "null", "{}", "[1]", '{"name":"web"}', "not JSON"]) {
    expect(decodeInstance(bytes(text))).toBe(undefined);
  }
  expect(decodeInstance(null)).toBe(undefined);
  expect(decodeInstance(bytes('{"name":"web","id":"1","enabled":true}'))).toMatchObject({ name: "web", port: null });
});

test("service discovery omits an instance that a Java process has disabled", () => {
  expect(decodeInstance(bytes('{"name":"web","id":"1","address":"10.0.0.1","enabled":false}'))).toBe(undefined);
});
