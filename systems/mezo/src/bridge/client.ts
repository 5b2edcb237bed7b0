/**
 * A validator's gRPC client for the sidecar, the process that reads the bridge's deposits ("locks") from Ethereum. The
 * answers become part of votes, so everything that can be checked is checked.
 */
import { Client, credentials, type ServiceError, status } from "@grpc/grpc-js";
import { MezoError } from "../errors.ts";
import { addressOf } from "../keys/bech32.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import type { PayoutContract } from "./attestation.ts";
import { callError } from "./grpc-errors.ts";
import type { PayoutsReport, PayoutsRequest } from "./payout-report.ts";
import { type ReportMessage, reportOf, requestMessage, withdrawalMessage } from "./payout-wire.ts";
import { METHODS } from "./protocol.ts";
import { type ReaderClient, readerClient } from "./reader.ts";

export interface Lock {
  readonly sequence: bigint;
  readonly recipient: Uint8Array;
  /** In 1e-18 BTC. */
  readonly amount: bigint;
}

/** Methods reject with MezoError `unreachable` on a timeout, and `invalid` if the answer does not fit the request. */
export interface SidecarClient extends ReaderClient {
  /**
   * Returns the locks from number `first` on, at most `max`. Empty if there are none yet. If this fails, the chain
   * continues without them.
   */
  locksFrom(first: bigint, max: number): Promise<readonly Lock[]>;
  /** Returns which contract pays out withdrawals. */
  payer(): Promise<PayoutContract>;
  /** Sends this validator's signature for a withdrawal. Resolves with whether its payout is final. */
  attest(withdrawal: Withdrawal, signature: Uint8Array): Promise<boolean>;
  /** Sends signatures, and resolves with the withdrawals' status. Undefined if the sidecar is too old for this call. */
  payouts(request: PayoutsRequest): Promise<PayoutsReport | undefined>;
  close(): void;
}

/** The arguments are `ethereum-sidecar.client.server-address` and `request-timeout` of app.toml. */
export function connectSidecar(address: string, timeoutMs: number): SidecarClient {
  const client = new Client(address, credentials.createInsecure(), {
    "grpc.max_receive_message_length": 1024 * 1024,
    // gRPC's default backoff grows to two minutes, which would delay transfers after the sidecar is back.
    "grpc.max_reconnect_backoff_ms": 3000,
  });
  const call = <T>(name: keyof typeof METHODS, request: object): Promise<T> =>
    new Promise((resolve, reject) => {
      const { path, requestSerialize, responseDeserialize } = METHODS[name];
      const options = { deadline: Date.now() + timeoutMs };
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, (error, value) => {
        if (value) resolve(value as T);
        else reject(callError(error, address));
      });
    });
  return {
    ...readerClient(client, address, timeoutMs),
    async locksFrom(first, max) {
      const request = { sequence_start: String(first), sequence_end: String(first + BigInt(max)) };
      const { events } = await call<{ readonly events: readonly LockMessage[] }>("AssetsLockedEvents", request);
      return locksOf(events, first, max);
    },
    async payer() {
      const { chain_id, token, bridge, mezo_chain_id } = await call<ContractMessage>("Contract", {});
      if (!/^\d{1,78}$/.test(chain_id) || !/^\d{0,77}$/.test(mezo_chain_id))
        throw new MezoError("invalid", "The Ethereum sidecar named no chain.");
      return {
        chainId: BigInt(chain_id),
        token: addressOf(token),
        ...(bridge && { bridge: addressOf(bridge) }),
        ...(mezo_chain_id && { mezoChainId: BigInt(mezo_chain_id) }),
      };
    },
    async attest(withdrawal, signature) {
      const request = withdrawalMessage(withdrawal, signature);
      return (await call<{ readonly is_confirmed: boolean }>("AttestAssetsUnlocked", request)).is_confirmed;
    },
    async payouts(request) {
      try {
        return reportOf(await call<ReportMessage>("Payouts", requestMessage(request)), request.withdrawals.length);
      } catch (error) {
        if ((error as { cause?: ServiceError }).cause?.code === status.UNIMPLEMENTED) return undefined;
        throw error;
      }
    },
    close: () => client.close(),
  };
}

type ContractMessage = Readonly<Record<"chain_id" | "token" | "bridge" | "mezo_chain_id", string>>;

interface LockMessage {
  readonly sequence: string;
  readonly recipient: string;
  readonly amount: string;
}

/** Throws MezoError `invalid` unless the locks begin with number `first`, and are in order without a gap. */
function locksOf(events: readonly LockMessage[], first: bigint, max: number): readonly Lock[] {
  const isExpected = ({ sequence, amount }: LockMessage, index: number): boolean =>
    sequence === String(first + BigInt(index)) && /^[1-9]\d{0,77}$/.test(amount);
  if (events.length > max || !events.every(isExpected)) {
    throw new MezoError("invalid", `The Ethereum sidecar did not return the requested ${max} locks from ${first} on.`);
  }
  return events.map(({ sequence, recipient, amount }) => ({
    sequence: BigInt(sequence),
    recipient: addressOf(recipient),
    amount: BigInt(amount),
  }));
}
