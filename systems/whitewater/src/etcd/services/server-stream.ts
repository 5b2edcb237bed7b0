/** Server-streaming gRPC methods, with backpressure: responses are sent only as fast as the client reads them. */

import { noBytes } from "../../proto/fields.ts";
import type { Message } from "../../proto/message.ts";
import { grpc } from "../../refusals.ts";
import { refuseCall, type Streaming, streaming } from "../grpc.ts";

/** Encodes each answer that `run` yields. The signal aborts when the client no longer waits. */
export const serverStream = <Q, A>(
  request: Message<Q>,
  answer: Message<A>,
  onFault: (error: unknown) => void,
  run: (request: Q, signal: AbortSignal) => AsyncIterable<Buffer>,
): Streaming =>
  streaming(request, answer, (call) => {
    const controller = new AbortController();
    let requestBytes: Buffer = noBytes;
    let resumeSending = (): void => {};
    const send = async (): Promise<void> => {
      for await (const message of run(request.decode(requestBytes), controller.signal)) {
        if (controller.signal.aborted) return;
        const hasRoom = call.send(message);
        if (!hasRoom)
          await new Promise<void>((resolve) => {
            resumeSending = resolve;
          });
      }
    };
    return {
      message(body) {
        requestBytes = body;
      },
      ended() {
        send().then(
          () => call.end(grpc.ok, ""),
          (error: unknown) => {
            if (!controller.signal.aborted) refuseCall(call, error, onFault);
          },
        );
      },
      drained: () => resumeSending(),
      closed() {
        controller.abort();
        resumeSending();
      },
    };
  });
