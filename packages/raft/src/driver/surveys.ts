/**
 * Carries the core's surveys (`core/survey.ts`) as requests. So an answer is always newer than its question, and a
 * member of an earlier version refuses the request, where an unknown message would end its connection.
 */
import type { WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import type { PeerReport } from "../core/types.ts";
import { fromWireError } from "./remote-errors.ts";
import { decodeJson, encodeJson } from "./requests.ts";
import type { Stepper } from "./stepper.ts";

export class Surveys {
  readonly #core: Core;
  readonly #stepper: Stepper;
  readonly #endpoint: WireEndpoint;
  readonly #asked = new Set<string>();

  constructor({ core, stepper, endpoint }: { core: Core; stepper: Stepper; endpoint: WireEndpoint }) {
    this.#core = core;
    this.#stepper = stepper;
    this.#endpoint = endpoint;
  }

  /** Never rejects: the core asks again. */
  async ask(id: string): Promise<void> {
    if (this.#asked.has(id) || !this.#endpoint.isConnected(id)) return;
    this.#asked.add(id);
    const hasLoss = this.#core.state.recovery?.loss !== undefined;
    try {
      const report = decodeJson<PeerReport>(await this.#endpoint.request(id, "survey", encodeJson({ hasLoss })));
      this.#stepper.submit({ type: "report", from: id, report });
    } catch (error) {
      const isOlder = fromWireError(error, "failed").code === "invalid";
      if (isOlder) this.#stepper.submit({ type: "report", from: id, report: undefined });
    } finally {
      this.#asked.delete(id);
    }
  }

  answer(from: string, payload: Buffer): Promise<Uint8Array> {
    const { hasLoss } = decodeJson<{ hasLoss: boolean }>(payload);
    return new Promise((resolve) => {
      this.#stepper.submit({ type: "survey", from, hasLoss }, ({ report }) => resolve(encodeJson(report)));
    });
  }
}
