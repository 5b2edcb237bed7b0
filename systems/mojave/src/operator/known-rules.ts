/** Asks the programs that a rollup can't do without which rules they have. */
import { encodeRequest, jsonRpc } from "@coracle/base/json-rpc";
import { bearerHeader, readSecret } from "../options/token.ts";
import { ProverPool, proverAddresses } from "../prover/provers.ts";
import { KNOWN_RULES_METHOD } from "../rules/rules.ts";
import type { SequencerSettings } from "../sequencer/settings.ts";

export interface KnownRules {
  readonly role: "sequencer" | "prover" | "signer";
  readonly name: string;
  /** Undefined if it gave no answer. */
  readonly rules: readonly string[] | undefined;
}

const METHOD_NOT_FOUND = -32601;
const LIMITS = { timeoutMs: 5_000, maxResponseBytes: 16 << 10 };

/** `sequencers` has the JSON-RPC addresses of the other sequencers, by their names. */
export async function askKnownRules(
  sequencers: ReadonlyMap<string, string | undefined>,
  settings: Pick<SequencerSettings, "prover.address" | "signer.urls">,
): Promise<readonly KnownRules[]> {
  const provers = await Promise.all(proverAddresses(settings["prover.address"]).map(proversAt));
  return Promise.all([
    ...Array.from(sequencers, async ([name, url]) => ({ role: "sequencer" as const, name, rules: await ask(url) })),
    ...provers.flat().map((url) => askWithToken("prover", url, readSecret("PROVER_TOKEN"))),
    ...(settings["signer.urls"] ?? []).map((url) => askWithToken("signer", url, readSecret("SIGNER_TOKEN"))),
  ]);
}

/** A name without addresses stays in the list, as a prover that does not answer. */
async function proversAt(url: URL): Promise<readonly string[]> {
  const found = await new ProverPool([url]).resolveAll();
  return found.length > 0 ? found : [url.href];
}

const askWithToken = async (role: KnownRules["role"], url: string, token: string | undefined): Promise<KnownRules> => ({
  role,
  name: new URL(url).host,
  rules: await ask(url, token),
});

async function ask(url: string | undefined, token?: string): Promise<KnownRules["rules"]> {
  if (url === undefined) return undefined;
  const client = jsonRpc(url, { ...LIMITS, headers: bearerHeader(token) });
  const response = await client.send(encodeRequest(KNOWN_RULES_METHOD)).catch(() => undefined);
  if (response?.error?.code === METHOD_NOT_FOUND) return [];
  return Array.isArray(response?.result) ? response.result : undefined;
}
