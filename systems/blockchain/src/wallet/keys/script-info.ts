import type { ScriptInfo } from "../types.ts";
import { descriptorOf } from "./derived-descriptor.ts";
import { type OwnedScript, solutionOf } from "./key-pool.ts";

export const scriptInfo = (owned: OwnedScript, network: Parameters<typeof descriptorOf>[1]): ScriptInfo => ({
  parent: owned.branch.text,
  timestamp: owned.branch.timestamp,
  // Getters, because each costs a key derivation, and long lists need only `parent`.
  get descriptor() {
    return descriptorOf(owned, network);
  },
  get solution() {
    return solutionOf(owned);
  },
});
