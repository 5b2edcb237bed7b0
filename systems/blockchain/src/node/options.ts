/** What a node is opened with. */
import { resolve } from "node:path";
import type { Logger, PodIdentity } from "@coracle/pod";
import type { Registry } from "prom-client";
import type { DamageOptions } from "../chain/store/database.ts";
import type { Chain } from "../chain/types.ts";
import type { NodeSettings } from "./settings.ts";
import type { NodeTuning } from "./tuning.ts";

/** Keeps a node that lacks data from mining and from serving clients, while it fetches blocks from its peers. */
export interface ClientGate {
  /** Undefined once the node may serve. */
  whyClosed(): string | undefined;
  /** Called when the chain and the wallets are open. If it rejects, the node closes them again. */
  untilOpen(chain: Chain): Promise<void>;
}

export interface OpenNodeOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly identity: PodIdentity;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly metrics?: Registry | undefined;
  readonly tuning?: NodeTuning;
  readonly damage?: DamageOptions;
  readonly gate?: ClientGate | undefined;
  /** Called by the JSON-RPC method `stop`. */
  readonly onStop: () => void;
}

export const nodeDir = ({ settings }: Pick<OpenNodeOptions, "settings">): string =>
  resolve(settings.treeDir, settings.blocksTree);

export const chainFolderOf = ({ tuning }: OpenNodeOptions): string => tuning?.chainFolder ?? "chain";
