/** Metrics of the bridge, as this node sees it. Amounts are in BTC. */
import { bridgeGauges } from "@coracle/bridge";
import { Gauge, type Registry } from "prom-client";
import type { MezoNode } from "./open.ts";

type Node = Pick<MezoNode, "bridge" | "surplus">;
type Status = ReturnType<Node["bridge"]["status"]>;

const btcOf = (amount: bigint): number => Number(amount) / 1e18;

const VALUES: Readonly<Record<string, readonly [help: string, value: (status: Status, node: Node) => number]>> = {
  locked_sequence: [
    "Sequence number of the last minted deposit from Ethereum",
    ({ lastDeposit }) => Number(lastDeposit),
  ],
  unlocked_sequence: ["Number of the last withdrawal to Ethereum", ({ lastWithdrawal }) => Number(lastWithdrawal)],
  minted_btc: ["All BTC that came over the bridge", ({ minted }) => btcOf(minted)],
  burnt_btc: ["All BTC burnt for withdrawals", ({ withdrawn }) => btcOf(withdrawn)],
  pending_locks: ["Deposits that the sidecar reports but are not minted yet, up to 100", ({ pending }) => pending],
  sidecar_failing: [
    "1 while the Ethereum sidecar's answers can't be used",
    ({ lockFailure }) => Number(lockFailure !== undefined),
  ],
  attestation_failing: [
    "1 while signatures for withdrawals can't be handed over",
    ({ withdrawalFailure }) => Number(withdrawalFailure !== undefined),
  ],
  surplus_btc: [
    "Coins that blocks made out of nothing, or lost; 0 unless there is a fault",
    (_, node) => btcOf(node.surplus()),
  ],
};

export function registerBridgeMetrics(registry: Registry, node: () => Node | undefined): void {
  const gauge = (name: string, help: string, value: (opened: Node | undefined) => number) =>
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(value(node()));
      },
    });
  for (const [name, [help, value]] of Object.entries(VALUES))
    gauge(`mezo_bridge_${name}`, help, (opened) => (opened ? value(opened.bridge.status(), opened) : 0));
  for (const [name, [help, value]] of Object.entries(bridgeGauges))
    gauge(`mezo_${name}`, help, (opened) => value(opened?.bridge.health() ?? { waiting: 0, problems: [] }, Date.now()));
}
