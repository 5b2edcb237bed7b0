/**
 * Converts the genesis file to CometBFT's format: moves the consensus parameters to the top level and leaves the rest
 * as it is.
 */
import { readJson } from "../files.ts";
import type { Genesis } from "../genesis/types.ts";

export class GenesisDocument {
  readonly #path: string;
  #read: Promise<{ readonly text: Buffer; readonly params: object }> | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the document as JSON in UTF-8. */
  async text(): Promise<Buffer> {
    return (await this.#document()).text;
  }

  async consensusParams(): Promise<object> {
    return (await this.#document()).params;
  }

  /** Reads the file only on the first request, because it can have a hundred megabytes. */
  #document() {
    this.#read ??= readJson(this.#path).then((json) => {
      const { genesis_time, chain_id, initial_height, app_hash, app_state, consensus } = json as Genesis;
      const document = {
        genesis_time,
        chain_id,
        initial_height: String(initial_height ?? 1),
        consensus_params: consensus.params,
        app_hash: app_hash ?? "",
        app_state,
      };
      return { text: Buffer.from(JSON.stringify(document)), params: consensus.params };
    });
    return this.#read;
  }
}
