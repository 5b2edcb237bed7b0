/** Validation of a webhook's `clientConfig`: its URL or Service. */
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "./field-error.ts";
import { portNumber, present } from "./rules.ts";

export function validateClientConfig(path: string, { url, service }: ApiObject = {}): FieldError[] {
  if ((url === undefined) === (service === undefined))
    return [required(path, "exactly one of url or service is required")];
  if (service)
    return [
      ...present(`${path}.service.name`, service.name),
      ...present(`${path}.service.namespace`, service.namespace),
      ...portNumber(`${path}.service.port`, service.port),
    ];
  if (URL.canParse(url) && new URL(url).protocol === "https:") return [];
  return [invalid(`${path}.url`, url, "'https' is the only allowed URL scheme; desired format: https://host[/path]")];
}
