/** `npm run docs:api`: the API reference, built from the published declarations. An undocumented export is an error. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";

const { exports } = JSON.parse(readFileSync("package.json", "utf8"));
const SUBPATHS = "connect client recipes testing testing/fast-check torture sim check scenarios".split(" ");
const declarationOf = (target) => (target.default ?? target).replace(/js$/, "d.ts");
const NAMES = new Map(
  ["", ...SUBPATHS.map((name) => `/${name}`)].map((name) => [declarationOf(exports[`.${name}`]), `vivarium${name}`]),
);

const isInParameter = (one) => one !== undefined && (one.isParameter() || isInParameter(one.parent));

/** A constant such as an error's `name` needs no comment. The fields of an inline type are described on that type. */
function isExempt(one) {
  if (!one.isDeclaration() || one.hasComment() || isInParameter(one)) return false;
  // TypeDoc asks for no comment on a function that an inline function type returns.
  if (one.name === "__type" && one.parent.isSignature() && one.parent.name === "__type") return false;
  return one.parent.name === "__type" || (one.flags.isReadonly && one.type?.type === "literal");
}

const fileOf = ({ name }) => [`./dist/${name}.d.ts`, `./dist/${name}/index.d.ts`].find((file) => NAMES.has(file));

function vivarium(app) {
  app.converter.on("resolveEnd", ({ project }) => {
    for (const module of project.children) module.name = NAMES.get(fileOf(module));
    const exempt = Object.values(project.reflections).filter(isExempt);
    app.options.setValue("intentionallyNotDocumented", [...new Set(exempt.map((one) => one.getFriendlyFullName()))]);
  });
}

export default {
  // With relative paths, TypeDoc fails in a checkout whose own path has parentheses.
  entryPoints: Array.from(NAMES.keys(), (file) => resolve(file).replaceAll("\\", "/")),
  tsconfig: "tsconfig.api.json",
  plugin: [vivarium],
  readme: "none",
  out: "dist/api",
  // The sources are declarations in dist, and a link to them would need a git remote.
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludeProtected: true,
  validation: { notDocumented: true, notExported: false },
  treatWarningsAsErrors: true,
};
