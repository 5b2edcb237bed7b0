/** The Prometheus metrics of a signer of the bridge's multisig. */
import { Counter, Gauge, type Registry } from "prom-client";
import type { SignerStatus } from "../custody/client.ts";
import type { SignAnswer } from "../custody/protocol.ts";

const SATOSHIS = 1e8;

/** Values that are read when Prometheus asks. */
const GAUGES: Readonly<Record<string, readonly [help: string, value: (status: SignerStatus) => number]>> = {
  mojave_signer_is_on: ["1 if CUSTODY is set", ({ custody }) => Number(custody !== undefined)],
  mojave_signer_can_sign: [
    "1 if its key is one of the vault's, and nothing keeps it from signing",
    ({ vault, problem }) => Number(vault?.isMember === true && problem === undefined),
  ],
  mojave_signer_height: ["The last block that it has derived from Bitcoin and verified", ({ height = 0 }) => height],
  mojave_signer_vault_btc: ["The vault's coins; NaN until known", ({ vault }) => Number(vault?.held) / SATOSHIS],
  mojave_signer_shortfall_btc: [
    "What the vault lacks to cover the rollup's coins; NaN until known",
    ({ vault }) => Number(vault?.shortfall) / SATOSHIS,
  ],
};

/** Returns a function that counts answers. */
export function registerSignerMetrics(registry: Registry, status: () => SignerStatus): (answer: SignAnswer) => void {
  const registers = [registry];
  for (const [name, [help, value]] of Object.entries(GAUGES))
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(value(status()));
      },
    });
  const requests = new Counter({
    name: "mojave_signer_requests_total",
    help: "Requests that were signed, and those that were refused",
    labelNames: ["result"],
    registers,
  });
  for (const result of ["signed", "refused"]) requests.inc({ result }, 0);
  return (answer) => requests.inc({ result: "refusal" in answer ? "refused" : "signed" });
}
