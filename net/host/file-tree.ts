/**
 * The names of a user's actor, below one directory, with the results that the simulated disk gives. Directories are made
 * on demand. A server has no such tree, because a missing directory tells it that its data was removed.
 */
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { describeConflict } from "../../core/file-names.ts";
import type { Listed } from "./disk-calls.ts";
import { listOnce, moveFile, removeFile, syncDirectoryLater, unlessGone } from "./disk-calls.ts";

const LEADING_DOT = /^\.(?=\/|$)/;
/** In the simulator, `data/a`, `./data/a` and `/data/a` are three files. */
const DOT_DIRECTORY = ".vivarium.dot";
const ROOT_DIRECTORY = ".vivarium.root";

/** Its methods take names that `checkName` has accepted. */
export class FileTree {
  readonly #root: string;
  /** The directories that are known to survive a power loss. */
  readonly #durable: Set<string> = new Set([""]);

  constructor(root: string) {
    this.#root = root;
  }

  pathOf(name: string): string {
    if (name.startsWith("/")) return path.join(this.#root, ROOT_DIRECTORY, name);
    return path.join(this.#root, name.replace(LEADING_DOT, DOT_DIRECTORY));
  }

  /** Makes the directories above a file that is about to be created. */
  async prepareFile(name: string): Promise<void> {
    await this.#makeDirectory(parentOf(name));
    if ((await this.#kindOf(name)) === "directory") throw new Error(describeConflict(name));
  }

  /** Rejects with ENOENT unless this is a file. Systems differ in their errors for a directory. */
  async requireFile(name: string): Promise<void> {
    if ((await this.#kindOf(name)) === "file") return;
    throw Object.assign(new Error(`there is no file ${name}`), { code: "ENOENT" });
  }

  /** Where a file has the name, the directory is missing, and so empty. */
  list(name: string, then: Listed): void {
    listOnce(this.pathOf(name), (error, files) => then(error?.code === "ENOTDIR" ? undefined : error, files));
  }

  async rename(from: string, to: string): Promise<void> {
    await this.requireFile(from);
    await this.prepareFile(to);
    await promisify(moveFile)(this.pathOf(from), this.pathOf(to));
  }

  async remove(name: string): Promise<void> {
    await this.requireFile(name);
    await promisify(removeFile)(this.pathOf(name));
  }

  async syncDirectory(name: string): Promise<void> {
    await this.#makeDirectory(name);
    await promisify(syncDirectoryLater)(this.pathOf(name));
  }

  /** Syncs the parent of an existing directory too: whoever made it may not have done so yet, or may have crashed. */
  async #makeDirectory(name: string): Promise<void> {
    if (this.#durable.has(name)) return;
    const parent = parentOf(name);
    await this.#makeDirectory(parent);
    try {
      await fs.promises.mkdir(this.pathOf(name));
    } catch (error) {
      const kind = await this.#kindOf(name);
      if (kind === "file") throw new Error(describeConflict(name), { cause: error });
      if (kind === "missing") throw error;
    }
    await promisify(syncDirectoryLater)(this.pathOf(parent));
    this.#durable.add(name);
  }

  async #kindOf(name: string): Promise<"file" | "directory" | "missing"> {
    const stat = await fs.promises.stat(this.pathOf(name)).catch(unlessGone);
    if (stat === undefined) return "missing";
    return stat.isDirectory() ? "directory" : "file";
  }
}

/** Empty for the actor's directory, which also contains `/`. */
function parentOf(name: string): string {
  const parent = path.posix.dirname(name);
  return name.includes("/") && name !== "/" ? parent : "";
}
