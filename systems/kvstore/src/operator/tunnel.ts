/** Connects to a kvstore's members through the API server's port-forwards. */
import type { BackupContext } from "@coracle/backup";
import { ifFound, resources } from "@coracle/kube";
import type { Target, Tunnel } from "../client/client.ts";
import { credentialsFrom } from "../client/secrets.ts";
import { KvStoreError } from "../errors.ts";
import { parsePodName } from "../node/sharding/pod-names.ts";
import { ownName, readyPods } from "./store-pods.ts";

const PORT = 5555;
const TIMEOUT_MS = 60_000;

/** The target stands for any ready member, like a Service. A pod's name as its `host` stands for that pod. */
export async function withTunnel<T>(context: BackupContext, work: (target: Target) => Promise<T>): Promise<T> {
  const { kube, namespace, forwardPort } = context;
  if (!forwardPort) throw new KvStoreError("bad-config", "This needs port-forwards. In a pod, use `kvstore` itself.");
  const store = ownName(context, "kvstore");
  const credentials = await credentialsFrom(async (name, key) => {
    if (context.readSecret) return context.readSecret(name, key);
    const value = (await kube.get(resources.secrets, ownName(context, name), { namespace }).catch(ifFound))?.data?.[
      key
    ];
    return value ? Buffer.from(value, "base64").toString() : undefined;
  });
  const forwards = new Map<string, ReturnType<typeof forwardPort>>();
  const tunnel: Tunnel = {
    members: () => readyPods(context),
    async open(host) {
      const [name = ""] = host.split(".");
      const [pod] = parsePodName(store, name) === undefined ? await readyPods(context) : [name];
      if (pod === undefined) throw new KvStoreError("connection", `No pod of ${store} is ready in ${namespace}.`);
      const forward = forwards.get(pod) ?? forwardPort(pod, PORT);
      forwards.set(pod, forward);
      return forward;
    },
  };
  try {
    return await work({ host: store, port: PORT, timeoutMs: TIMEOUT_MS, tunnel, ...credentials });
  } finally {
    await Promise.allSettled([...forwards.values()].map(async (forward) => (await forward).stop()));
  }
}
