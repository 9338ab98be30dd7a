/** `npm run docs:api`: the API reference, built from the published declarations. An undocumented export is an error. */
import { readFileSync } from "node:fs";

const { exports } = JSON.parse(readFileSync("package.json", "utf8"));
const SUBPATHS = "connect client recipes testing testing/fast-check torture sim check scenarios".split(" ");
const declarationOf = (target) => (target.default ?? target).replace(/js$/, "d.ts");
const NAMES = new Map(
  ["", ...SUBPATHS.map((name) => `/${name}`)].map((name) => [declarationOf(exports[`.${name}`]), `vivarium${name}`]),
);

function plugin(app) {
  app.converter.on("resolveEnd", ({ project }) => {
    for (const [file, name] of NAMES)
      project.children.find(
        (one) => file.endsWith(`/${one.sources[0].fileName}`) && !one.name.startsWith("vivarium"),
      ).name = name;
    // The fields of an inline type, such as a union's `kind`, are described in the comment on that type.
    const inline = Object.values(project.reflections).filter(({ parent }) => parent?.name === "__type");
    app.options.setValue(
      "intentionallyNotDocumented",
      inline.filter((one) => one.isDeclaration() && !one.hasComment()).map((one) => one.getFriendlyFullName()),
    );
  });
}

export default {
  entryPoints: [...NAMES.keys()],
  tsconfig: "tsconfig.api.json",
  plugin: [plugin],
  readme: "none",
  out: "dist/api",
  excludeExternals: true,
  excludeInternal: true,
  validation: { notDocumented: true, notExported: false },
  treatWarningsAsErrors: true,
};
