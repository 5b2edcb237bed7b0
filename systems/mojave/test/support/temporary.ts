/** Things that are removed again. `onEnd` is `afterAll` or `onTestFinished`, which call the last callback first. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Chain, DevelopmentAccount } from "@coracle/evm";
import { afterAll } from "vitest";
import { testChain } from "./term.ts";

export type OnEnd = (callback: () => unknown) => void;

export function tempDir(onEnd: OnEnd = afterAll): string {
  const dir = mkdtempSync(join(tmpdir(), "mojave-"));
  onEnd(() => rmSync(dir, { recursive: true }));
  return dir;
}

/** A chain on which these accounts have coins. */
export async function tempChain(accounts: readonly DevelopmentAccount[] = [], onEnd: OnEnd = afterAll): Promise<Chain> {
  const chain = await testChain(tempDir(onEnd), accounts);
  onEnd(() => chain.close());
  return chain;
}
