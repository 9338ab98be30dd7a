/** Polls the admin command `status`: of the page's own server or, while that does not answer, of the other members. */
import { useEffect, useState } from "preact/hooks";

export interface Member {
  readonly id: number;
  readonly address: string;
  readonly voting: boolean;
  /** The address of its status page. */
  readonly page?: string;
  readonly state?: string;
  readonly lag?: number;
}

/** The reply of net/http/status-page.ts. */
export interface Status {
  readonly server_id: number;
  readonly server_state: string;
  readonly version: string;
  readonly last_zxid?: string;
  readonly leader_id?: number;
  readonly waiting?: { readonly name?: string; readonly reason: string; readonly command: string };
  readonly members: readonly Member[];
  readonly metrics: Readonly<Record<string, number>>;
}

export interface Sample {
  /** Unix time in seconds. */
  readonly at: number;
  /** Undefined if no server answered. */
  readonly status: Status | undefined;
  /** The last reply of the page's own server. */
  readonly own: Status | undefined;
}

const POLL_MS = 1000;
const SAMPLES_MAX = 300;

export function useSamples(): readonly Sample[] {
  const [samples, setSamples] = useState<readonly Sample[]>([]);
  useEffect(() => {
    let own: Status | undefined;
    const poll = async (): Promise<void> => {
      const reply = await fetchStatus(location.href).catch(() => undefined);
      own = reply ?? own;
      const status = reply ?? (own && (await askOthers(own)));
      const sample = { at: Date.now() / 1000, status, own };
      setSamples((before) => [...before.slice(1 - SAMPLES_MAX), sample]);
      setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
  }, []);
  return samples;
}

async function fetchStatus(page: string): Promise<Status> {
  const url = new URL(document.querySelector("data")!.value, page);
  const response = await fetch(url, { signal: AbortSignal.timeout(3 * POLL_MS) });
  const status = (await response.json()) as Status;
  // A proxy in front of a dead server may answer with JSON of its own.
  if (!Array.isArray(status.members)) throw new Error("not a server's status");
  return status;
}

/** The leader's status, or else that of any member that answers. */
async function askOthers({ members, server_id: self }: Status): Promise<Status | undefined> {
  const pages = members.flatMap(({ id, page }) => (id === self || page === undefined ? [] : [page]));
  const replies = await Promise.all(pages.map((page) => fetchStatus(page).catch(() => undefined)));
  return replies.find((reply) => reply?.server_state === "leader") ?? replies.find((reply) => reply !== undefined);
}
