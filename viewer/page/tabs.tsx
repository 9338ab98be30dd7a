/** A list of tabs: one stop for the Tab key, in which the arrow keys, Home and End choose. */
import type { ComponentChildren, VNode } from "preact";

interface Props<Name> {
  readonly label: string;
  readonly names: readonly Name[];
  readonly chosen: Name;
  readonly onChoose: (name: Name) => void;
  /** Shown after a tab's name. */
  readonly suffixOf: (name: Name) => ComponentChildren;
}

export function Tabs<Name extends string>({ label, names, chosen, onChoose, suffixOf }: Props<Name>): VNode {
  const onKeyDown = (event: KeyboardEvent): void => {
    const index = names.indexOf(chosen);
    const target = { ArrowLeft: index - 1, ArrowRight: index + 1, Home: 0, End: -1 }[event.key];
    if (target === undefined || hasModifier(event)) return;
    event.preventDefault();
    const next = (target + names.length) % names.length;
    onChoose(names[next]!);
    ((event.currentTarget as HTMLElement).children[next] as HTMLElement).focus();
  };
  return (
    <div role="tablist" aria-label={label} onKeyDown={onKeyDown}>
      {names.map((name) => (
        <button
          key={name}
          role="tab"
          aria-selected={name === chosen}
          tabIndex={name === chosen ? 0 : -1}
          onClick={() => onChoose(name)}
        >
          {name}
          {suffixOf(name)}
        </button>
      ))}
    </div>
  );
}

/** Such keys belong to the browser. */
export function hasModifier({ ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  return ctrlKey || metaKey || altKey;
}
