import { expect, onTestFinished, test, vi } from "vitest";
import { addressOf, isAddress, targetsAt } from "../../../cli/status/targets.ts";

test.each([
  ["zk1:2181", true, true],
  ["zk1,zk2/app", true, true],
  ["[::1],[::2]", true, true],
  ["zk1", false, true],
  ["missing.cfg", false, false],
  ["old,new/zoo.cfg", false, false],
  ["conf/missing", false, false],
  [import.meta.filename, false, false],
])("status: whether %s is an address, alone and beside other arguments", (argument, alone, beside) => {
  expect([isAddress(argument, true), isAddress(argument, false)]).toEqual([alone, beside]);
});

test("status: reads a connect string with spaces, IPv6, default ports and a chroot", () => {
  expect(targetsAt("zk1:2182, [::1]:2183 ,zk3,/app")!.map(addressOf)).toEqual(["zk1:2182", "[::1]:2183", "zk3:2181"]);
});

test.each([
  ["zk1:2181,zk2:99999", "not a port"],
  ["zk1:2181,_zookeeper._tcp.example.com", "is an SRV record"],
  ["dns-srv://example.com", "is a URL"],
])("status: refuses %s", (text, message) => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  expect(targetsAt(text)).toBeUndefined();
  expect(write).toHaveBeenCalledWith(expect.stringContaining(message));
});

test("status: warns of servers after the chroot, which it does not ask", () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  expect(targetsAt("zk1:2181/app,zk2:2181/app")).toHaveLength(1);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("Write the chroot once"), expect.anything());
});
