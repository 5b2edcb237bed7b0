/**
 * Members that share one log. Each applies it only when it proposes something or has to catch up, so a test can keep
 * one behind for as long as it likes.
 */
import { type AuthOptions, createAuth } from "../../src/auth/auth.ts";
import { createKv } from "../../src/kv/kv.ts";
import { createStore } from "../../src/store/store.ts";
import { localRaft } from "../kv/local-raft.ts";

export function groupWith(options: Partial<AuthOptions> = {}) {
  const log: Uint8Array[] = [];
  const ends: (() => Promise<void>)[] = [];

  function member() {
    const store = createStore();
    const catchUp = async (): Promise<readonly unknown[]> => {
      const from = store.applied();
      return store.apply(log.slice(from).map((command, at) => ({ index: from + at + 1, term: 1, command })));
    };
    const raft = {
      ...localRaft().raft,
      propose: async (command: Uint8Array) => {
        log.push(command);
        return (await catchUp()).at(-1);
      },
      readBarrier: async () => void (await catchUp()),
    };
    const kv = createKv({ raft, store });
    const auth = createAuth({ kv, store, raft, bcryptCost: 4, wait: async () => undefined, ...options });
    ends.push(async () => {
      await auth.stop();
      kv.stop();
    });
    const as = (token?: string) => auth.servicesFor("content", { token, commonName: undefined, address: "here" });
    const login = (name: string, password = "secret"): Promise<string> => auth.authenticate(name, password, "here");
    return { store, kv, auth, as, login };
  }

  return { log, member, stop: async () => void (await Promise.all(ends.map((end) => end()))) };
}

type Member = ReturnType<ReturnType<typeof groupWith>["member"]>;

/** Creates root, and ann, who may read `a` to `c` and write `b`. Both have the password "secret". */
export async function enable({ as }: Member): Promise<void> {
  const { administration } = await as();
  for (const name of ["root", "ann", "ben"]) await administration.addUser(name, "secret");
  await administration.change("userGrantRole", { user: "root", role: "root" });
  await administration.change("roleAdd", { name: "some" });
  await administration.change("userGrantRole", { user: "ann", role: "some" });
  await administration.change("roleGrantPermission", { name: "some", perm: { key: "a", rangeEnd: "d", permType: 0 } });
  await administration.change("roleGrantPermission", { name: "some", perm: { key: "b", permType: 2 } });
  await administration.change("authEnable", {});
}
