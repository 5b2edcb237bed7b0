/** Asks several signers without their token. Some of them may be down, or lie. */
import { setImmediate } from "node:timers/promises";
import { jsonRpc } from "@coracle/base/json-rpc";
import type { Bytes } from "@coracle/evm";
import type { Quorum, Vault } from "../bridge/ledger/vaults.ts";
import { collect, type Signatures } from "../custody/collect.ts";
import { MAX_ANSWER_BYTES, printable } from "../custody/protocol.ts";
import { parseCustody } from "../custody/setting.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { EXIT_METHODS, type ExitInfo, type ExitService } from "./protocol.ts";

export interface ExitSigner {
  /** For messages. */
  readonly name: string;
  call(method: keyof ExitService, params: readonly unknown[], signal?: AbortSignal): Promise<unknown>;
}

export type Multisig = Vault & { readonly quorum: Quorum };

const TIMEOUT_MS = 30_000;

export function connectExitSigner(url: string): ExitSigner {
  const client = jsonRpc(url, { timeoutMs: TIMEOUT_MS, maxResponseBytes: MAX_ANSWER_BYTES });
  return { name: url, call: (method, params, signal) => client.call(EXIT_METHODS[method], params, signal) };
}

/** The answers that are no refusals, unchecked, and a line for each refusal. */
export async function askAll<Answer>(
  signers: readonly ExitSigner[],
  method: keyof ExitService,
  params: readonly unknown[] = [],
) {
  const ask = async (signer: ExitSigner) => {
    const answer = await signer.call(method, params).catch((error) => ({ refusal: messageOf(error) }));
    const { refusal } = (answer && typeof answer === "object" ? answer : { refusal: "no answer" }) as {
      refusal?: unknown;
    };
    return refusal === undefined
      ? (answer as Answer & object)
      : `\n  ${signer.name}: ${printable(JSON.stringify(refusal).slice(1, -1))}`;
  };
  const results = await Promise.all(signers.map(ask));
  const answers = results.filter((result) => typeof result !== "string");
  const reasons = results.filter((result) => typeof result === "string").join("");
  return { answers, reasons };
}

export const allRefuse = (reasons: string): MojaveError =>
  new MojaveError("refused", `Nothing was sent. The signers say:${reasons}`);

/** What more than half of the signers that answer say. `chain` is the name of Bitcoin's chain. */
export async function agreedInfo(signers: readonly ExitSigner[], chain: string) {
  const { answers, reasons } = await askAll<ExitInfo>(signers, "info");
  if (answers.length === 0) throw allRefuse(reasons);
  const texts = answers.map((answer) => JSON.stringify(answer));
  const info = answers.find((_, index) => 2 * texts.filter((text) => text === texts[index]).length > texts.length);
  if (!info)
    throw new MojaveError(
      "refused",
      `Nothing was sent: the signers differ about the rollup or its vault. Try again, or name only those that you trust.${reasons}`,
    );
  return { ...info, vault: parseCustody(String(info.vault), chain).vaults.at(-1) as Multisig };
}

/** Resolves once k keys of the vault have signed all hashes. Rejects with `refused`, and each signer's reason. */
export function signaturesOf(
  signers: readonly ExitSigner[],
  method: keyof ExitService,
  params: readonly unknown[],
  vault: Multisig,
  hashes: readonly Bytes[],
): Promise<Signatures> {
  const remotes = signers.map((signer) => ({
    name: signer.name,
    sign: (request: readonly unknown[], signal: AbortSignal) => signer.call(method, request, signal),
  }));
  const options = {
    signers: remotes,
    timeoutMs: TIMEOUT_MS,
    yieldNow: () => setImmediate(),
    signal: new AbortController().signal,
  };
  return collect(
    options,
    params,
    hashes.map((hash) => ({ vault, hash })),
  );
}
