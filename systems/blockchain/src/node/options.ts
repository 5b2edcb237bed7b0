/** What a node is opened with. */
import { resolve } from "node:path";
import type { Logger, PodIdentity } from "@coracle/pod";
import type { Registry } from "prom-client";
import type { DamageOptions } from "../chain/store/database.ts";
import type { NodeSettings } from "./settings.ts";
import type { NodeTuning } from "./tuning.ts";

export interface OpenNodeOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly identity: PodIdentity;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly metrics?: Registry | undefined;
  readonly tuning?: NodeTuning;
  readonly damage?: DamageOptions;
  /** Called by the JSON-RPC method `stop`. */
  readonly onStop: () => void;
}

export const nodeDir = ({ settings }: OpenNodeOptions): string => resolve(settings.treeDir, settings.blocksTree);

export const chainFolderOf = ({ tuning }: OpenNodeOptions): string => tuning?.chainFolder ?? "chain";
