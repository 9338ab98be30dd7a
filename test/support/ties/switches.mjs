// Module hooks that plant all bugs in the built code while it loads. Each is active only while `globalThis.plantedBug`
// has its name, so that one process, with code that is already compiled, can try them in turn. No file is changed.
let edits = [];
/** Shared memory: how often the text of each edit occurs. */
let counts;

export function initialize(data) {
  ({ edits, counts } = data);
}

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  if (!edits.some(({ file }) => url.endsWith(`/dist/${file}`))) return loaded;
  const source = String(loaded.source);
  const insertions = [];
  for (const [i, { name, file, find, replace }] of edits.entries()) {
    if (!url.endsWith(`/dist/${file}`)) continue;
    const [before, expression, after] = find.includes("«") ? find.split(/[«»]/) : ["", find, ""];
    const parts = source.split(before + expression + after);
    counts[i] = parts.length - 1;
    if (counts[i] !== 1) continue;
    const start = parts[0].length + before.length;
    insertions.push([start, `(globalThis.plantedBug === ${JSON.stringify(name)} ? (${replace}) : (`]);
    insertions.push([start + expression.length, "))"]);
  }
  const insert = (text, [at, inserted]) => text.slice(0, at) + inserted + text.slice(at);
  return { ...loaded, source: insertions.toSorted(([a], [b]) => b - a).reduce(insert, source) };
}
