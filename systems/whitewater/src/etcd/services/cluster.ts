/** etcdserverpb.Cluster. The members are those of Raft. etcd's peer URLs are `http://` followed by our addresses. */
import { randomBytes } from "node:crypto";
import { isIP } from "node:net";
import { type MemberChange, RaftError } from "@coracle/raft";
import { WhitewaterError } from "../../errors.ts";
import { throwClientError, toClientError } from "../../kv/failure.ts";
import * as messages from "../../proto/cluster.ts";
import { refuse } from "../../refusals.ts";
import { type EtcdContext, hexOf, idOf } from "../context.ts";
import { type Service, service, unary } from "../grpc.ts";

export function clusterMethods(context: EtcdContext): Service {
  const { raft, header, clientUrls } = context;

  const members = () =>
    raft.status().members.map((member) => ({
      id: idOf(member.id),
      name: member.name,
      peerUrls: [`http://${member.address}`],
      clientUrls: clientUrls(member),
      isLearner: member.isLearner,
    }));
  const find = (id: bigint) => {
    const found = raft.status().members.find((member) => member.id === hexOf(id));
    if (found === undefined) throw refuse("member-not-found");
    return found;
  };
  const change = async (wanted: MemberChange) => {
    await raft.changeMembers(wanted).catch((error: unknown) => {
      throw changeFailure(error, wanted);
    });
    return { header: header(), members: members() };
  };

  return service("etcdserverpb.Cluster", {
    MemberList: unary(messages.memberListRequest, messages.memberListResponse, async ({ linearizable }) => {
      if (linearizable) await raft.readBarrier().catch(throwClientError);
      return { header: header(), members: members() };
    }),
    // Every new member begins as a learner, even if the request says otherwise. It is promoted once it has the log,
    // so that adding a member never costs the quorum.
    MemberAdd: unary(messages.memberAddRequest, messages.memberAddResponse, async ({ peerUrls }) => {
      const address = addressOf(peerUrls);
      if (raft.status().members.some((member) => member.address === address)) throw refuse("peer-url-exists");
      const id = randomBytes(8).toString("hex");
      const host = address.slice(0, address.lastIndexOf(":"));
      // A pod's host name begins with the pod's name. An IP address contains no name.
      const name = isIP(host.replace(/^\[|\]$/g, "")) === 0 ? (host.split(".")[0] ?? host) : address;
      const answer = await change({ kind: "add-learner", member: { id, name, address } });
      return { ...answer, member: answer.members.find((member) => member.id === idOf(id)) };
    }),
    MemberRemove: unary(messages.memberRemoveRequest, messages.memberRemoveResponse, async ({ id }) =>
      change({ kind: "remove", id: find(id).id }),
    ),
    MemberUpdate: unary(messages.memberUpdateRequest, messages.memberUpdateResponse, async ({ id, peerUrls }) => {
      const { id: hex, name } = find(id);
      return change({ kind: "update", id: hex, name, address: addressOf(peerUrls) });
    }),
    MemberPromote: unary(messages.memberPromoteRequest, messages.memberPromoteResponse, async ({ id }) => {
      const { id: hex, isLearner } = find(id);
      if (!isLearner) throw refuse("member-not-learner");
      return change({ kind: "promote", id: hex });
    }),
  });
}

/** Returns `host:port` of the first URL. Throws `member-bad-urls`. */
function addressOf(urls: readonly string[]): string {
  const [first] = urls;
  if (first === undefined || !URL.canParse(first)) throw refuse("member-bad-urls");
  const { protocol, hostname, port: otherPort, pathname } = new URL(first);
  // `URL` drops a port that is the scheme's default. etcd wants a port, and takes those too.
  const port = otherPort || (/:(80|443)\/?$/.exec(first)?.[1] ?? "");
  if (!/^https?:$/.test(protocol) || hostname === "" || port === "" || pathname !== "/")
    throw refuse("member-bad-urls");
  return `${hostname}:${port}`;
}

function changeFailure(cause: unknown, { kind }: MemberChange): unknown {
  if (cause instanceof RaftError && cause.code === "unsafe")
    return refuse(kind === "promote" ? "learner-not-ready" : "member-not-enough-started", { cause });
  if (cause instanceof RaftError && cause.code === "invalid")
    return kind === "remove"
      ? refuse("member-not-enough-started", { cause })
      : new WhitewaterError("member-exists", `whitewater: ${cause.message}`, { cause });
  return toClientError(cause);
}
