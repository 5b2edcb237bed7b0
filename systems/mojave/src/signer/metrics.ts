/** The Prometheus metrics of a signer of the bridge's multisig. */
import { Counter, type Registry } from "prom-client";
import type { SignerStatus } from "../custody/client.ts";
import type { SignAnswer } from "../custody/protocol.ts";
import { addGauges, type GaugeTable } from "../gauges.ts";

const SATOSHIS_PER_BTC = 1e8;

const GAUGES: GaugeTable<SignerStatus> = {
  is_on: ["1 if CUSTODY is set", ({ custody }) => Number(custody !== undefined)],
  can_sign: [
    "1 if this signer has a key of the vault and is able to sign",
    ({ vault, problem }) => Number(vault?.isMember === true && problem === undefined),
  ],
  height: ["Last block that this signer derived from Bitcoin and verified", ({ height = 0 }) => height],
  vault_btc: ["The vault's coins; NaN until known", ({ vault }) => Number(vault?.held) / SATOSHIS_PER_BTC],
  shortfall_btc: [
    "What the vault lacks to cover the rollup's coins; NaN until known",
    ({ vault }) => Number(vault?.shortfall) / SATOSHIS_PER_BTC,
  ],
};

/** Returns a function that counts answers. */
export function registerSignerMetrics(registry: Registry, status: () => SignerStatus): (answer: SignAnswer) => void {
  addGauges(registry, "mojave_signer_", GAUGES, status);
  const requests = new Counter({
    name: "mojave_signer_requests_total",
    help: "Requests that were signed, and those that were refused",
    labelNames: ["result"],
    registers: [registry],
  });
  for (const result of ["signed", "refused"]) requests.inc({ result }, 0);
  return (answer) => requests.inc({ result: "refusal" in answer ? "refused" : "signed" });
}
