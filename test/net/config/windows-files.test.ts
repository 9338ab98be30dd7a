/** Configuration files as people and programs write them on Windows. */
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { parseConfig, readConfigFile } from "../../../net/config/file.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { Site } from "../site.ts";

const THREE = ["server.1=a:2888:3888", "server.2=b:2888:3888", "server.3=c:2888:3888"];
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, "utf16le");
const parse = (line: string): unknown =>
  parseConfig(`dataDir=d\r\nclientPort=1\r\n${line}\r\n`, "zoo.cfg", undefined, { strict: true });

test.each([
  String.raw`dataDir=C:\My Data\zk`,
  String.raw`dataLogDir=C:\temp\new`,
  String.raw`dataDir=.\data`,
  String.raw`dataDir=\\nas\Überblick`,
  String.raw`ssl.keyStore.location=C:\\keys\1.pem`,
])("backslashes: %s fails a strict check", (line) => {
  expect(() => parse(line)).toThrow(/zoo\.cfg:3: \S+: is read as .*, because a backslash is an escape .* move any/);
});

test.each([
  String.raw`dataDir=C:\\My Data\\zk`,
  String.raw`dataDir=C\:\\My\ Data\\Zo\u00eb`,
  String.raw`dataDir=\\\\nas\\zk`,
  String.raw`ssl.keyStore.password=a\b`,
])("backslashes: %s passes a strict check", (line) => {
  expect(() => parse(line)).not.toThrow();
});

test.each([
  ["cmd.exe", Buffer.from("2 \r\n")],
  ["Notepad", Buffer.from("\uFEFF2")],
  ["Windows PowerShell", utf16("2\r\n")],
])("encodings: myid from %s is read", (_, bytes) => {
  const site = new Site(...THREE);
  site.write("data/myid", bytes);
  expect(readConfigFile(site.file).server.serverId).toBe(2);
});

test("encodings: a dynamic configuration file may be in UTF-16", () => {
  const site = new Site("dynamicConfigFile=zoo.cfg.dynamic").withId(2);
  site.write("zoo.cfg.dynamic", utf16(THREE.join("\r\n")));
  expect(readConfigFile(site.file).server.ensemble?.members).toContain("server.3=c:");
});

test("encodings: with reconfigEnabled, a zoo.cfg that the rewrite would damage is refused", () => {
  const site = new Site(...THREE, "reconfigEnabled=true").withId(2);
  const text = `# café\n${fs.readFileSync(site.file, "utf8")}`;
  const read = (name: string, bytes: Buffer) => (): unknown => readConfigFile(site.write(name, bytes));
  const latin1Comment = Buffer.concat([Buffer.from("# café\n", "latin1"), fs.readFileSync(site.file)]);
  expect(read("zoo.cfg", utf16(text))).toThrow("save it as UTF-8");
  expect(read("Zoë/zoo.cfg", latin1Comment)).not.toThrow();
  expect(read("Zoë/zoo.cfg", Buffer.from(`\uFEFF${text}`))).not.toThrow();
  expect(read("zoo.cfg", utf16(text.replace("reconfigEnabled=true", "")))).not.toThrow();
});

test("encodings: a Latin-1 byte changes nothing in a comment, and is refused in a value, with a working escape", () => {
  const site = new Site();
  const read = (text) => readConfigFile(site.write("zoo.cfg", Buffer.from(text, "latin1")));
  const utf8 = Buffer.from("café").toString("latin1");
  const clean = read(`dataDir=${utf8}\nclientPort=0`);
  expect(clean.dataDir).toMatch(/café$/);
  expect(read(`# café\ndataDir=${utf8}\nclientPort=0`).dataDir).toBe(clean.dataDir);
  expect(() => read("# café\ndataDir=café\nclientPort=0")).toThrow(/zoo\.cfg:2: a value has U\+FFFD.*\\u00e9 for é/);
  expect(read("dataDir=caf\\u00e9\nclientPort=0").dataDir).toBe(clean.dataDir);
});

test("doctor: ends if the drive of dataDir does not exist", async () => {
  const { file } = new Site();
  const spy = vi.spyOn(fs, "existsSync").mockImplementation(() => {
    if (spy.mock.calls.length > 1000) throw new Error("doctor looks for ever");
    return false;
  });
  onTestFinished(() => spy.mockRestore());
  const { findings } = await diagnose(file, {});
  expect(findings.map(({ message }) => message)).toContainEqual(expect.stringContaining("version-2 does not exist"));
});

test.each(["dataDir", "dataLogDir"])("encodings: data under the Latin-1 reading of %s is not left behind", (key) => {
  // A relative name, because the temporary directory's own name may not be ASCII.
  const site = new Site(`${key}=données`);
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(site.root);
  onTestFinished(() => cwd.mockRestore());
  expect(readConfigFile(site.file)[key]).toBe(site.path("données"));
  site.write("donnÃ©es/version-2/log.1", "");
  let advice;
  try {
    readConfigFile(site.file);
  } catch (error) {
    advice = /Latin-1 .* write (.*)/.exec(error.message)[1];
  }
  site.write("données/version-2/log.1", "");
  expect(readConfigFile(site.file)[key]).toBe(site.path("données"));
  site.add(`${key}=`).write("zoo.cfg", `${fs.readFileSync(site.file, "utf8").trimEnd()}${advice}`);
  expect(readConfigFile(site.file)[key]).toBe(site.path("donnÃ©es"));
});

test("encodings: UTF-16 without a mark is named as the cause, also beside a character that is not ASCII", () => {
  const site = new Site();
  site.write("zoo.cfg", Buffer.from("dataDir=données\n", "utf16le"));
  expect(() => readConfigFile(site.file)).toThrow("UTF-16 without a byte order mark");
});
