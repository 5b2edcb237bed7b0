/** What a node is opened with. */
import { resolve } from "node:path";
import type { Pace } from "@coracle/base/integrity";
import type { Logger, PodIdentity } from "@coracle/pod";
import type { Registry } from "prom-client";
import type { DamageOptions } from "../chain/store/database.ts";
import type { Chain } from "../chain/types.ts";
import type { Wallets } from "../wallet/api.ts";
import type { NodeSettings } from "./settings.ts";
import type { NodeTuning } from "./tuning.ts";

/** What a node has open on its disk. */
export interface NodeData {
  readonly chain: Chain;
  readonly wallets: Wallets;
  /** Checks the databases of the chain and of its filters. Rejects with `damaged`. */
  scrub(pace: Pace): Promise<void>;
}

/** Keeps a node that lacks data from mining and from serving clients, while it fetches blocks from its peers. */
export interface ClientGate {
  /** Undefined once the node may serve. */
  whyClosed(): string | undefined;
  /** If it rejects, the node closes its data again. */
  untilOpen(data: NodeData): Promise<void>;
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
