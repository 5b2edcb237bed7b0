/**
 * In a pod, 127.0.0.1 is the pod itself. This name leads to the machine's own 127.0.0.1, as `host.docker.internal` does.
 * Its address belongs to no cluster's network.
 */
export const HOST = { name: "host.coracle.internal", address: "127.0.0.254" } as const;
