/** The calls and leases of a dialog in etcd's protocol. */
import { DrillError } from "../../../errors.ts";
import type { EtcdChannel, OpenCall } from "../../etcd.ts";
import type { Method, Request, Response } from "../../etcd-messages.ts";
import type { Call } from "../client.ts";
import type { Check, Dialog, Stage } from "./dialog.ts";

/** Far longer than a dialog. */
const LEASE_SECONDS = 180;

/** A call with one reply, which its client may cancel. */
export interface Pending<M extends Method> {
  readonly reply: Promise<Response<M>>;
  hasSucceeded: boolean;
  cancel(): void;
}

export class EtcdStage implements Stage {
  readonly dialog: Dialog;
  readonly etcd: EtcdChannel;
  /** Set if the service may be etcd itself, and so have its open bugs. */
  readonly mayBeEtcd: boolean;
  readonly isEmbedded: boolean;
  /** Those that are not revoked. */
  readonly #leases = new Set<string>();
  readonly #lines: string[];

  constructor(dialog: Dialog, { link, access, sent }: Call<EtcdChannel>, mayBeEtcd: boolean) {
    this.dialog = dialog;
    this.etcd = link.channel;
    this.etcd.delivery = dialog.drawDelivery();
    this.mayBeEtcd = mayBeEtcd;
    this.isEmbedded = access.isEmbedded === true;
    this.#lines = sent.commands;
    this.note(`dialog with the seed ${dialog.input.seed}`);
  }

  probe = () => this.etcd.call("KV/Put", { key: this.dialog.key("~probe") });

  /** Every member's answers count, whatever its role. */
  confirm = async () => this.dialog.deviation?.needsRepeat && this.probe();

  cleanUp = () => Promise.all([...this.#leases].map((id) => this.revoke(id)));

  note(remark: string): void {
    this.#lines.push(`# ${remark}`);
  }

  /** Each has another time to live. */
  async grant(): Promise<{ readonly id: string; readonly ttl: number }> {
    const { id, ttl } = await this.etcd.call("Lease/LeaseGrant", { ttl: LEASE_SECONDS + this.#leases.size });
    this.#leases.add(id);
    return { id, ttl };
  }

  revoke(id: string): Promise<Response<"Lease/LeaseRevoke">> {
    this.#leases.delete(id);
    return this.etcd.call("Lease/LeaseRevoke", { id });
  }

  /** Another connection to the member, until the dialog's end. */
  connect(): EtcdChannel {
    this.dialog.ended.throwIfAborted();
    const channel = Object.assign(this.etcd.sibling(), { onRequest: this.etcd.onRequest });
    this.dialog.ended.addEventListener("abort", () => channel.close());
    return channel;
  }

  /** It is canceled at the dialog's end. */
  open<M extends Method>(method: M, channel = this.etcd, deadlineMs?: number): OpenCall<M> {
    const call = channel.open(method, deadlineMs);
    this.dialog.ended.addEventListener("abort", call.cancel);
    return call;
  }

  begin<M extends Method>(method: M, request: Request<M>, channel = this.etcd, deadlineMs?: number): Pending<M> {
    const call = this.open(method, channel, deadlineMs);
    call.send(request);
    call.end();
    const read = async (): Promise<Response<M>> => {
      let reply: Response<M> | undefined;
      for await (const each of call.replies) reply = each;
      if (!reply) throw new DrillError("not-settled", `${method} has ended without a reply`);
      pending.hasSucceeded = true;
      return reply;
    };
    const pending = { reply: read(), hasSucceeded: false, cancel: call.cancel };
    pending.reply.catch(() => {});
    return pending;
  }

  /** A stream that ends breaks the rule only if it does so again, while the member serves. */
  async nextOf<M extends Method>(call: OpenCall<M>, check: Check, what: string): Promise<Response<M>> {
    const next = call.replies.next().catch((failure: unknown) => ({ failure }));
    const arrival = await this.dialog.inTime(this, check, what, next);
    if ("value" in arrival && !arrival.done) return arrival.value;
    const failure = "failure" in arrival ? arrival.failure : new DrillError("not-settled", "the stream ended");
    const isExplained =
      !(failure instanceof DrillError) || failure.code === "impossible" || EXPLAINED.test(failure.message);
    if (!isExplained)
      this.dialog.expect(
        { broken: check.broken, needsRepeat: true },
        "the next message",
        what,
        "the end of the stream",
      );
    throw failure;
  }

  /** Resolves with the minor version of etcd 3 that the member is, or is like. */
  async minorVersion(): Promise<number> {
    const [major, minor] = (await this.etcd.call("Maintenance/Status", {})).version.split(".").map(Number);
    return major === 3 ? (minor ?? 0) : Infinity;
  }
}

/** Load, elections and logins may end any stream. */
const EXPLAINED = /leader|timed out|deadline|too many|stopp|auth|token|space|unavailable|closed|shut|no gRPC status/i;
