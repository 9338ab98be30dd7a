/** `npm run docs:api`: the API reference, built from the published declarations. An undocumented export is an error. */
import { readFileSync } from "node:fs";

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
  return one.parent.name === "__type" || (one.flags.isReadonly && one.type?.type === "literal");
}

function vivarium(app) {
  app.converter.on("resolveEnd", ({ project }) => {
    for (const module of project.children)
      module.name = NAMES.get(`./dist/${module.name}.d.ts`) ?? NAMES.get(`./dist/${module.name}/index.d.ts`);
    const exempt = Object.values(project.reflections).filter(isExempt);
    app.options.setValue("intentionallyNotDocumented", [...new Set(exempt.map((one) => one.getFriendlyFullName()))]);
  });
}

export default {
  entryPoints: [...NAMES.keys()],
  tsconfig: "tsconfig.api.json",
  plugin: [vivarium],
  readme: "none",
  out: "dist/api",
  excludeExternals: true,
  excludeInternal: true,
  validation: { notDocumented: true, notExported: false },
  treatWarningsAsErrors: true,
};
