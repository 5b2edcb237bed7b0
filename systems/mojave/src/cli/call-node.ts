/** How commands ask a running node of the rollup. */
import { encodeRequest, jsonRpc } from "@coracle/base/json-rpc";
import { MojaveError, messageOf } from "../errors.ts";

export const LOCAL_NODE = "http://127.0.0.1:8545";
/** JSON-RPC's error code for a block that was pruned (EIP-4444). */
const PRUNED_HISTORY = 4444;

/** `block` is a height in hexadecimal, or a tag. */
function prunedError(url: string, block: string): MojaveError {
  const name = block.startsWith("0x") ? `block ${BigInt(block)}` : `its ${block} block`;
  return new MojaveError(
    "missing",
    `The node at ${url} has pruned ${name}, so it can't be compared with Bitcoin. Wait for a newer commitment, or give --node one that keeps more blocks.`,
  );
}

export async function callNode(url: string, method: string, params: readonly unknown[]): Promise<unknown> {
  const answer = await jsonRpc(url)
    .send(encodeRequest(method, params))
    .catch((cause: unknown) => {
      throw new MojaveError("unreachable", `No node of the rollup answers at ${url}: ${messageOf(cause)}`, { cause });
    });
  if (answer.error?.code === PRUNED_HISTORY) throw prunedError(url, String(params[0]));
  if (answer.error) throw new MojaveError("refused", `The node at ${url} says: ${answer.error.message}`);
  return answer.result;
}
