/**
 * @format blockchain: `last-tip.json`
 * Records the chain's tip outside the database, so that a repair never accepts a shorter chain.
 * @since 0.2.0: the file, which older releases ignore.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import type { Logger } from "@coracle/pod";
import type { Chain, ChainEntry } from "../../chain/types.ts";

export const LAST_TIP_FILE = "last-tip.json";
/** After a crash, the note may be this old. */
const INTERVAL_MS = 10_000;

export type LastTip = Pick<ChainEntry, "height" | "work">;

/** Undefined if there is no readable note. */
export async function readLastTip(dir: string): Promise<LastTip | undefined> {
  try {
    const { height, work } = parseCheckedJson(await readFile(join(dir, LAST_TIP_FILE), "utf8"), LAST_TIP_FILE);
    return { height: Number(height), work: BigInt(String(work)) };
  } catch {
    return undefined;
  }
}

/** Returns a function that writes the note a last time. */
export function keepLastTip(dir: string, chain: Pick<Chain, "tip">, logger: Logger): () => Promise<void> {
  let noted: ChainEntry | undefined;
  let writing = Promise.resolve();
  const write = (): Promise<void> => {
    if (noted === chain.tip) return writing;
    noted = chain.tip;
    const text = checkedJson({ height: noted.height, work: String(noted.work) });
    writing = replaceFile(join(dir, LAST_TIP_FILE), text).catch((error) =>
      logger.warn("the tip could not be noted", { error }),
    );
    return writing;
  };
  void write();
  const timer = setInterval(write, INTERVAL_MS);
  return () => {
    clearInterval(timer);
    return write();
  };
}
