// Module hooks that apply one bug of bugs.json to the built core while it loads. No file is changed.
let edits = [];
/** Shared memory: 1 for each edit that was applied. */
let applied;

export function initialize(data) {
  ({ edits, applied } = data);
}

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  let source;
  for (const [i, { file, find, replace }] of edits.entries()) {
    if (!url.endsWith(`/dist/${file}`)) continue;
    const parts = (source ?? String(loaded.source)).split(find);
    if (parts.length !== 2) throw new Error(`the text to replace occurs ${parts.length - 1} times in ${file}: ${find}`);
    source = parts.join(replace);
    applied[i] = 1;
  }
  return source === undefined ? loaded : { ...loaded, source };
}
