/** Gives the servers of a scenario other ids, in every fault and step. */
import type { Scenario } from "./scenario.ts";

/** A session id begins with its server's id. With extended types, 255 there marks a TTL node. */
export function serverIdMax({ config }: Scenario): number {
  return config.extendedTypesEnabled === true ? 254 : 255;
}

export function withFirstId({ firstId: before = 1, ...scenario }: Scenario, firstId: number): Scenario {
  const shift = (id: string): string => String(Number(id) + firstId - before);
  const renumber = <T>(value: T, key?: string): T => {
    if (typeof value === "string") return value.replace(key === "leaving" ? /\d+/g : /(?<=server\.?)\d+/g, shift) as T;
    if (key === "id") return Number(shift(String(value))) as T;
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return value.map((one: unknown) => renumber(one)) as T;
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, renumber(one, name)])) as T;
  };
  const { clients, faults } = scenario;
  return { ...scenario, ...renumber({ clients, faults }), ...(firstId !== 1 && { firstId }) };
}
