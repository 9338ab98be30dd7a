/** An instance of a service, in the JSON form of Curator's ServiceInstance. */
export interface ServiceInstance<Payload = unknown> {
  /** The service's name. */
  readonly name: string;
  /** Unique among the service's instances. */
  readonly id: string;
  /** Its host name or IP address. */
  readonly address: string | null;
  /** Its plaintext port. */
  readonly port: number | null;
  /** Its TLS port. */
  readonly sslPort: number | null;
  /** Any JSON value except an array. Java reads an object as a map, unless `@class` names a class. */
  readonly payload: Payload | null;
  /** Milliseconds since 1970. */
  readonly registrationTimeUTC: number;
  /** `PERMANENT` and `STATIC` ones outlive their processes. */
  readonly serviceType: "DYNAMIC" | "STATIC" | "PERMANENT" | "DYNAMIC_SEQUENTIAL";
  /** A template for the instance's URI. */
  readonly uriSpec: UriSpec | null;
}

/** Curator's URI template, such as `{scheme}://{address}:{port}`. */
export interface UriSpec {
  /** The template in order: literal text, or the name of a field if `variable` is set. */
  readonly parts: readonly { readonly value: string; readonly variable: boolean }[];
}

export function encodeInstance(instance: ServiceInstance): string {
  const { address, port, sslPort, payload, registrationTimeUTC, serviceType, uriSpec } = instance;
  // A caller without a type checker may pass a number, such as a process id.
  const [name, id] = [instance.name, instance.id].map(String);
  // Only the fields that old Curator clients know: they refuse others.
  return JSON.stringify({ name, id, address, port, sslPort, payload, registrationTimeUTC, serviceType, uriSpec });
}

/** Undefined for other data, and for a disabled instance, which Curator's ServiceProvider skips too. */
export function decodeInstance(data: Uint8Array | null): ServiceInstance | undefined {
  try {
    const json = JSON.parse(new TextDecoder().decode(data ?? undefined)) as
      | (Partial<ServiceInstance> & { readonly enabled?: boolean })
      | null;
    if (typeof json?.name !== "string" || typeof json.id !== "string" || json.enabled === false) return undefined;
    return {
      name: json.name,
      id: json.id,
      address: json.address ?? null,
      port: json.port ?? null,
      sslPort: json.sslPort ?? null,
      payload: json.payload ?? null,
      registrationTimeUTC: json.registrationTimeUTC ?? 0,
      serviceType: json.serviceType ?? "DYNAMIC",
      uriSpec: json.uriSpec ?? null,
    };
  } catch {
    return undefined;
  }
}

export function copyOfInstance(instance: ServiceInstance): ServiceInstance {
  return { ...instance, payload: copyOfJson(instance.payload), uriSpec: copyOfJson(instance.uriSpec) };
}

function copyOfJson<T>(value: T): T {
  return typeof value === "object" && value !== null ? (JSON.parse(JSON.stringify(value)) as T) : value;
}
