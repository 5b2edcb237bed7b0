/**
 * Encodes the two messages of grpc.health.v1 as protobuf, each with gRPC's five-byte frame header.
 * https://github.com/grpc/grpc/blob/master/doc/health-checking.md
 */

const statuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"] as const;

export type HealthStatus = (typeof statuses)[number];

const FRAME_HEADER_BYTES = 5;
const SERVICE_TAG = 0x0a;
const STATUS_TAG = 0x08;

/** A HealthCheckRequest. The name of the service can have at most 127 bytes. */
export function encodeHealthRequest(service: string): Buffer {
  const name = Buffer.from(service).subarray(0, 127);
  const message = name.length > 0 ? Buffer.concat([Buffer.from([SERVICE_TAG, name.length]), name]) : Buffer.alloc(0);
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

/** The `status` of a HealthCheckResponse. UNKNOWN if it can't be decoded. */
export function decodeHealth(frame: Buffer): HealthStatus {
  const message = frame.subarray(FRAME_HEADER_BYTES);
  return (message[0] === STATUS_TAG ? statuses[message[1] ?? 0] : undefined) ?? "UNKNOWN";
}
