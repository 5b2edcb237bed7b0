/**
 * The versions that the server reports. `redis` is the version whose commands and replies kvstore follows. Clients use
 * it to decide which commands they can send.
 */
export const VERSION = { kvstore: "0.1.0", redis: "7.4.1" } as const;
