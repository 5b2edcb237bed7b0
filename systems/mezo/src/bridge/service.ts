/** The sidecar's gRPC service for validators: `mezo.ethereum_sidecar.v1.EthereumSidecar` (ethereum_sidecar.proto). */
import { toHex } from "@coracle/evm";
import { Server, ServerCredentials } from "@grpc/grpc-js";
import { hex } from "@scure/base";
import { MezoError, refuse } from "../errors.ts";
import { accountBech32 } from "../keys/bech32.ts";
import type { LockedEvents } from "./events.ts";
import { unaryHandler } from "./grpc-errors.ts";
import { type RequestMessage, reportMessage, requestOf, type WithdrawalMessage, withdrawalOf } from "./payout-wire.ts";
import type { Payouts } from "./payouts.ts";
import { METHODS } from "./protocol.ts";
import { addReader, type EthereumReader } from "./reader.ts";

/**
 * The maximum number of events in an answer. They take about 1 MB, while gRPC clients accept 4 MB. To get more, clients
 * ask again from the last event on.
 */
const MAX_EVENTS = 10_000;
/** Enough for a page of signed withdrawals, and hundreds of accounts. */
const MAX_REQUEST_BYTES = 256 * 1024;

interface RangeRequest {
  readonly sequence_start: string;
  readonly sequence_end: string;
}

export interface ServiceOptions {
  readonly events: Pick<LockedEvents, "range">;
  /** Returns why deposits from this sequence number on can't be served yet, or undefined if they can. */
  readonly notReady: (first: bigint | undefined) => string | undefined;
  readonly payouts: Pick<Payouts, "contract" | "attest" | "exchange">;
  readonly reader?: EthereumReader;
  readonly version: string;
  /** `host:port`. Port 0 chooses a free port. */
  readonly address: string;
}

export interface SidecarService {
  readonly port: number;
  stop(): Promise<void>;
}

/** Rejects with MezoError `config` if it can't listen on the address. */
export async function serveSidecar(options: ServiceOptions): Promise<SidecarService> {
  const { events, payouts, notReady, reader, version, address } = options;
  const server = new Server({
    "grpc.max_receive_message_length": MAX_REQUEST_BYTES,
    "grpc.max_concurrent_streams": 100,
  });
  const assetsLocked = unaryHandler(async (request: RangeRequest) => {
    const range = rangeOf(request);
    const reason = notReady(range[0]);
    if (reason !== undefined) throw new MezoError("unreachable", reason);
    return {
      events: events.range(...range, MAX_EVENTS).map(({ sequence, recipient, amount }) => ({
        sequence: String(sequence),
        recipient: accountBech32(hex.decode(recipient)),
        amount: String(amount),
      })),
    };
  });
  const contract = unaryHandler(async () => {
    const { chainId, token, bridge, mezoChainId = "" } = await payouts.contract();
    const addresses = { token: toHex(token), bridge: bridge && toHex(bridge) };
    return { chain_id: String(chainId), ...addresses, mezo_chain_id: String(mezoChainId) };
  });
  const attest = unaryHandler(async (request: WithdrawalMessage) => ({
    is_confirmed: await payouts.attest(withdrawalOf(request), request.signature),
  }));
  const exchange = unaryHandler(async (request: RequestMessage) => reportMessage(payouts.exchange(requestOf(request))));
  server.addService(METHODS, {
    AssetsLockedEvents: assetsLocked,
    Contract: contract,
    AttestAssetsUnlocked: attest,
    Payouts: exchange,
    Version: unaryHandler(async () => ({ version })),
  });
  if (reader) addReader(server, reader);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(address, ServerCredentials.createInsecure(), (error, bound) => {
      if (error)
        reject(new MezoError("config", `The sidecar can't listen on ${address}: ${error.message}`, { cause: error }));
      else resolve(bound);
    });
  });
  return { port, stop: () => stopGracefully(server) };
}

/** Stops the server, but gives pending answers up to a second to finish. */
const stopGracefully = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    const force = setTimeout(() => server.forceShutdown(), 1000);
    server.tryShutdown(() => {
      clearTimeout(force);
      resolve();
    });
  });

/** If an end is not set, that side is open. Throws MezoError `invalid`. */
function rangeOf({ sequence_start, sequence_end }: RangeRequest): readonly [bigint | undefined, bigint | undefined] {
  const texts = [sequence_start, sequence_end];
  if (!texts.every((text) => text === "" || /^\d{1,78}$/.test(text))) refuse("a sequence number is a text of digits");
  const [start, end] = texts.map((text) => (text === "" ? undefined : BigInt(text)));
  if (start === 0n || end === 0n) refuse("sequence numbers begin with 1");
  if (start !== undefined && end !== undefined && start >= end)
    refuse("sequence_start must be below sequence_end, which is not part of the range");
  return [start, end];
}
