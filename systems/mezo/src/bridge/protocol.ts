/**
 * Messages and methods of `mezo.ethereum_sidecar.v1.EthereumSidecar`. They are documented in
 * proto/ethereum_sidecar.proto.
 */
import protobuf from "protobufjs";

const { root } = protobuf.parse(
  `syntax = "proto3";
  message AssetsLockedEventsRequest { string sequence_start = 1; string sequence_end = 2; }
  message AssetsLockedEvent { string sequence = 1; string recipient = 2; string amount = 3; }
  message AssetsLockedEventsResponse { repeated AssetsLockedEvent events = 1; }
  message ContractRequest {}
  message ContractResponse { string chain_id = 1; string token = 2; string bridge = 3; string mezo_chain_id = 4; }
  message AttestAssetsUnlockedRequest { string unlock_sequence = 1; bytes recipient = 2; string amount = 3; bytes signature = 4; }
  message AttestAssetsUnlockedResponse { bool is_confirmed = 1; }
  message Handover { repeated string accounts = 1; string as_of = 2; bytes signature = 3; }
  message PayoutsRequest { string signer = 1; repeated string validators = 2; repeated AttestAssetsUnlockedRequest withdrawals = 3; Handover handover = 4; }
  message PayoutStatus { string state = 1; string waits_for = 2; bool needs_signature = 3; bool is_spent = 4; }
  message Signers { repeated string accounts = 1; uint32 threshold = 2; string as_of = 3; }
  message PayoutsResponse { repeated PayoutStatus statuses = 1; Signers signers = 2; Signers final_signers = 3; repeated string problems = 4; repeated string active = 5; repeated string silent = 6; }
  message VersionRequest {}
  message VersionResponse { string version = 1; }`,
  { keepCase: true },
);

const method = (name: string) => {
  const request = root.lookupType(`${name}Request`);
  const response = root.lookupType(`${name}Response`);
  return {
    path: `/mezo.ethereum_sidecar.v1.EthereumSidecar/${name}`,
    requestStream: false,
    responseStream: false,
    requestSerialize: (value: object) => Buffer.from(request.encode(value).finish()),
    requestDeserialize: (bytes: Buffer) => request.decode(bytes),
    responseSerialize: (value: object) => Buffer.from(response.encode(value).finish()),
    responseDeserialize: (bytes: Buffer) => response.decode(bytes),
  };
};

export const METHODS = {
  AssetsLockedEvents: method("AssetsLockedEvents"),
  Contract: method("Contract"),
  AttestAssetsUnlocked: method("AttestAssetsUnlocked"),
  Payouts: method("Payouts"),
  Version: method("Version"),
} as const;
