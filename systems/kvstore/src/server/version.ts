import { packageVersion } from "@coracle/base/cli";

/** The versions that the server reports. Clients use `redis` to decide which commands they can send. */
export const VERSION = { kvstore: packageVersion("../../package.json", import.meta.url), redis: "7.4.1" } as const;
