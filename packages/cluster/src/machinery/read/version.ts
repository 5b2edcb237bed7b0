/** Parses and checks the `resourceVersion` of list and watch requests. */
import { StatusError } from "../errors.ts";
import { badRequest } from "../resources/errors.ts";

/** Throws BadRequest if the text is not a version. */
export function parseVersion(text: string): number {
  if (!/^\d{1,15}$/.test(text))
    throw badRequest(`resourceVersion: Invalid value: ${JSON.stringify(text)}: must be a number`);
  return Number(text);
}

/**
 * Throws Timeout (retry after a second) if this registry has not reached the version yet. That happens after a cluster was
 * reset, for example.
 */
export function checkNotFuture(version: number, current: number): void {
  if (version <= current) return;
  const message = `Too large resource version: ${version}, current: ${current}`;
  const causes = [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }];
  throw new StatusError("Timeout", message, { causes, retryAfterSeconds: 1 });
}
