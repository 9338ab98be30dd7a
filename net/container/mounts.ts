/** What a container's file system shows about its volumes. */
import fs from "node:fs";
import path from "node:path";
import { FILE_NAMES } from "../../core/storage/startup/stray-files.ts";
import { parseMountInfo, readMountInfo } from "../system/mount-table.ts";

/** A container's file system. */
export interface FileSystem {
  /** Where its `/` is. */
  readonly root: string;
  /** The text of Linux's mountinfo. */
  readonly mounts: string;
}

/** An engine makes such a volume for each `VOLUME` of the image at which nothing is mounted. */
const ANONYMOUS = /\/[0-9a-f]{64}(\/_data)?$/;
/** The Dockerfile's `VOLUME`s. An anonymous volume at any other place is one that the user has mounted. */
const IMAGE_VOLUMES = ["/data", "/datalog", "/logs"];
/** A volume at one of these says nothing about the directory that it is meant for. */
const GENERAL = ["/var", "/var/lib"];

export function ownFileSystem(): FileSystem {
  return { root: "/", mounts: readMountInfo() };
}

export function isWithin(file: string, directory: string): boolean {
  return path.join(file, "/").startsWith(path.join(directory, "/"));
}

export class Mounts {
  readonly #root: string;
  /** Those of the user's named volumes and bind mounts. */
  readonly #named: readonly string[];
  /** Those of all mounts that the user has asked for. */
  readonly #all: readonly string[];

  constructor({ root, mounts }: FileSystem) {
    this.#root = root;
    const rows = parseMountInfo(mounts).flatMap(({ root: source, point: target }) =>
      target === "/" ? [] : [{ target, isAnonymous: ANONYMOUS.test(source) }],
    );
    const targets = (chosen: typeof rows): string[] => chosen.map(({ target }) => target);
    this.#named = targets(rows.filter(({ target, isAnonymous }) => !isAnonymous && !GENERAL.includes(target)));
    this.#all = targets(rows.filter(({ target, isAnonymous }) => !isAnonymous || !IMAGE_VOLUMES.includes(target)));
  }

  isMountPoint(file: string): boolean {
    return this.#named.includes(file);
  }

  /** Whether the user has mounted a volume for this directory. */
  isMounted(directory: string): boolean {
    return this.#named.some((each) => isWithin(directory, each));
  }

  /** Whether a new container finds what a server has stored in this directory. */
  outlivesContainer(directory: string): boolean {
    const stored = path.join(directory, "version-2");
    return [stored, this.#resolved(stored)].some((file) => this.#all.some((each) => isWithin(file, each)));
  }

  /** A volume that this user cannot search counts too, so that the start names its owner. */
  holdsData(directory: string): boolean {
    try {
      fs.accessSync(path.join(this.#root, directory, "version-2"));
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === "EACCES" && this.isMounted(directory);
    }
  }

  /** Even a start that fails leaves an empty `version-2`, so only files show where the logs are. */
  holdsLogs(directory: string): boolean {
    return this.list(path.join(directory, "version-2"))?.some((name) => FILE_NAMES.log.test(name)) ?? false;
  }

  /** Whether no server has stored a file here. A first start may have ended after it made `version-2`. */
  isUnused(directory: string): boolean {
    return !this.holdsData(directory) || this.list(path.join(directory, "version-2"))?.length === 0;
  }

  /** A standalone server writes no epoch. */
  holdsEnsembleData(directory: string): boolean {
    return fs.existsSync(path.join(this.#root, directory, "version-2", "currentEpoch"));
  }

  /** Undefined if the directory cannot be read. */
  list(directory: string): string[] | undefined {
    try {
      return fs.readdirSync(path.join(this.#root, directory));
    } catch {
      return undefined;
    }
  }

  /** Follows the symbolic links in the part of the path that exists. */
  #resolved(file: string): string {
    const parent = path.dirname(file);
    if (parent === file) return file;
    try {
      return path.join("/", path.relative(fs.realpathSync(this.#root), fs.realpathSync(path.join(this.#root, file))));
    } catch {
      return path.join(this.#resolved(parent), path.basename(file));
    }
  }
}
