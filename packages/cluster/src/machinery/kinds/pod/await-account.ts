/** Waits for the service-account controller, since a pod may be created just before the account of its namespace. */
import type { Storage } from "../../storage/storage.ts";
import type { Clock } from "../../types.ts";

const TIMEOUT_MS = 1000;
const ACCOUNTS = "serviceaccounts";

/** Resolves when the namespace has the account, and after a second at the latest. */
export function awaitAccount(storage: Storage, clock: Clock, namespace: string, name: string): Promise<void> {
  if (storage.latest(ACCOUNTS, namespace, name)) return Promise.resolve();
  return new Promise((resolve) => {
    const done = () => {
      cancel();
      unlisten();
      resolve();
    };
    const cancel = clock.after(TIMEOUT_MS, done);
    const unlisten = storage.listen(ACCOUNTS, ({ type, object: { metadata } }) => {
      if (type === "ADDED" && metadata.namespace === namespace && metadata.name === name) done();
    });
  });
}
