/** Asks running validators which blocks and states they have. */
import { type BackupContext, readOutput } from "@coracle/backup";
import { isPodReady, nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { CONTAINER, runningValidators } from "./context.ts";

export interface History {
  readonly pod: string;
  readonly isReady: boolean;
  readonly height: number;
  readonly oldestBlock: number;
  readonly oldestState: number;
}

/** A script, so that it works with the images of all releases. */
const ASK = `
const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_capabilities", params: [] });
const headers = { "content-type": "application/json" };
fetch("http://127.0.0.1:" + process.argv[1], { method: "POST", headers, body, signal: AbortSignal.timeout(10000) })
  .then((response) => response.text()).then(console.log);`;

/** Validators are asked at slightly different moments, while blocks are made and pruned. */
const SLACK_BLOCKS = 16;

/** Leaves out the validators that do not answer. */
export async function historiesOf(context: BackupContext, isWanted = (_pod: string) => true): Promise<History[]> {
  const pods = (await runningValidators(context)).filter((pod) => isWanted(nameOf(pod)));
  return (await Promise.all(pods.map((pod) => historyOf(context, pod).catch(() => [])))).flat();
}

async function historyOf(context: BackupContext, pod: Pod): Promise<History> {
  const ports = pod.spec?.containers.flatMap((container) => container.ports ?? []);
  const command = ["node", "-e", ASK, String(ports?.find(({ name }) => name === "json-rpc")?.containerPort ?? 8545)];
  const { stdout } = await readOutput(context, { name: nameOf(pod), container: CONTAINER }, command);
  const { head, blocks, state } = JSON.parse(stdout).result;
  return {
    pod: nameOf(pod),
    isReady: isPodReady(pod),
    height: Number(head.number),
    oldestBlock: Number(blocks.oldestBlock),
    oldestState: Number(state.oldestBlock),
  };
}

/** Says what only `own` has, if anything. A validator that does not answer may have every block from `firstBlock` on. */
export function onlyCopyOf(
  own: History | undefined,
  others: readonly History[],
  firstBlock: number,
): string | undefined {
  const current = others.filter(({ isReady, height }) => isReady && height >= (own?.height ?? 0));
  if (current.length === 0) return "the newest blocks";
  const oldestBlock = Math.min(...current.map((other) => other.oldestBlock));
  if (oldestBlock > (own?.oldestBlock ?? firstBlock) + SLACK_BLOCKS) return `the blocks before ${oldestBlock}`;
  const oldestState = Math.min(...current.map((other) => other.oldestState));
  return own && oldestState > own.oldestState + SLACK_BLOCKS ? `the states before block ${oldestState}` : undefined;
}
