/** Where a webhook is: at a URL, or behind a Service. */
import { StatusError } from "../errors.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject } from "../types.ts";
import type { Destination } from "./call.ts";

const MS_PER_SECOND = 1000;

/** Reads a `clientConfig`. Throws InternalError if it names a Service that does not exist. */
export function destinationOf(storage: Storage, clientConfig: ApiObject, timeoutSeconds: number): Destination {
  const timeoutMs = timeoutSeconds * MS_PER_SECOND;
  const ca = clientConfig.caBundle ? Buffer.from(clientConfig.caBundle, "base64").toString("utf8") : undefined;
  if (clientConfig.url !== undefined) return { url: withTimeout(clientConfig.url, timeoutSeconds), ca, timeoutMs };
  const { name, namespace, path = "/", port = 443 } = clientConfig.service ?? {};
  const service = storage.latest("services", namespace, name);
  if (!service)
    throw new StatusError("InternalError", `failed to call webhook: service ${JSON.stringify(name)} not found`);
  const url = withTimeout(`https://${name}.${namespace}.svc:${port}${path}`, timeoutSeconds);
  return { url, address: service.spec?.clusterIP, ca, timeoutMs };
}

function withTimeout(address: string, seconds: number): URL {
  const url = new URL(address);
  url.searchParams.set("timeout", `${seconds}s`);
  return url;
}
