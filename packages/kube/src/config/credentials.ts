/** Sources of the `Authorization` header for the Kubernetes API server. */
import { followFile } from "./followed-file.ts";
import type { Credentials } from "./types.ts";

/** Credentials that never change. */
export const fixedCredentials = (authorization: string | undefined): Credentials => ({
  authorization: async () => authorization,
  refresh() {},
});

/** A bearer token in a file that is replaced from time to time, like that of a service account. */
export function tokenFileCredentials(path: string, now?: () => number): Credentials {
  const file = followFile(path, "the service-account token", now);
  return { authorization: async () => `Bearer ${await file.read()}`, refresh: () => file.refresh() };
}
