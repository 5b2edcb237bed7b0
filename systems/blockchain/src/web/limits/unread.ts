/** Disconnects the slowest readers when large responses that clients have not read take too much memory. */
import type { FastifyInstance } from "fastify";
import { BufferBudget } from "../../limits/buffer-budget.ts";

/** Responses up to this size fit into the socket's send buffer, and are not counted. */
const SMALL_BYTES = 16 * 1024;

export function limitUnread(server: FastifyInstance, maxBytes: number): void {
  const budget = new BufferBudget(maxBytes);
  server.addHook("onSend", async ({ raw: { socket } }, { raw }, payload) => {
    const { length } = typeof payload === "string" || Buffer.isBuffer(payload) ? payload : "";
    if (length <= SMALL_BYTES || socket.destroyed) return;
    const reservation = budget.open();
    reservation.add(length);
    reservation.waitForClient(() => socket.destroy());
    raw.once("close", reservation.release);
  });
}
