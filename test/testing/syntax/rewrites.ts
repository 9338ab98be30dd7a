/** Rewrites of a test program that keep its meaning. They can be applied in this order. */
import { transformSync } from "esbuild";
import { createInstrumenter } from "istanbul-lib-instrument";
import { nameOf, nodesIn, parseFile } from "../../../testing/syntax/parse.ts";

/** `wrap` returns a node with the text to put before and after it. */
function surround(source, wrap) {
  const insertions = nodesIn(parseFile("program.js", source)).flatMap((node) => {
    const [before, inner, after] = wrap(node) || [];
    return inner === undefined
      ? []
      : [
          [inner.start, before],
          [inner.end, after],
        ];
  });
  return insertions
    .sort(([a], [b]) => b - a)
    .reduce((text, [at, added]) => text.slice(0, at) + added + text.slice(at), source);
}
const isCallOf = (node, ...names) => "callee" in node && names.includes(nameOf(node.callee));

export const REWRITES = {
  "another language": (source) =>
    source
      .replaceAll("the lock was lost", "die Sperre ist weg")
      .replaceAll("timed out", "délai dépassé")
      .replaceAll("charged twice", "二重請求"),
  "misleading text": (source) =>
    surround(
      source,
      (node) =>
        node.type === "BlockStatement" &&
        node.body.length > 0 && ['String("return x; expect(assert) throw //");', node.body[0], ""],
    ),
  async: (source) =>
    surround(
      source,
      (node) => isCallOf(node, "eventually") && !node.arguments[2].async && ["async ", node.arguments[2], ""],
    ),
  braces: (source) =>
    surround(
      source,
      (node) =>
        node.type === "ArrowFunctionExpression" &&
        node.body.type !== "BlockStatement" && ["{ return ", node.body, "; }"],
    ),
  "an extracted function": (source) =>
    surround(
      source,
      (node) =>
        isCallOf(node, "always", "never", "eventually") && ["((shared) => () => shared())(", node.arguments[2], ")"],
    ),
  instrumented: (source) => createInstrumenter({ coverageVariable: "rewritten" }).instrumentSync(source, "program.js"),
  minified: (source) => transformSync(source, { minify: true }).code,
};
