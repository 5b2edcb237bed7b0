/** The versions that the server reports. Clients use `redis` to decide which commands they can send. */
export const VERSION = { kvstore: "0.1.0", redis: "7.4.1" } as const;
