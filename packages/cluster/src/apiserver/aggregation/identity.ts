/** The `X-Remote-*` headers that tell an aggregated API server which user makes a proxied request. Pure. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import { withoutToken } from "../auth/authenticate.ts";
import type { UserInfo } from "../auth/user.ts";

/** The names of these headers, as the ConfigMap `extension-apiserver-authentication` publishes them. */
export const identityNames = {
  user: "X-Remote-User",
  uid: "X-Remote-Uid",
  group: "X-Remote-Group",
  extraPrefix: "X-Remote-Extra-",
} as const;

export function identityHeaders({ username, uid, groups, extra = {} }: UserInfo): OutgoingHttpHeaders {
  const { user, group, extraPrefix } = identityNames;
  return {
    [user]: asHeader(username),
    ...(uid && { [identityNames.uid]: asHeader(uid) }),
    [group]: groups.map(asHeader),
    ...Object.fromEntries(
      Object.entries(extra).map(([key, values]) => [`${extraPrefix}${encodeURIComponent(key)}`, values.map(asHeader)]),
    ),
  };
}

/** Node writes headers in Latin-1. This way, the bytes are those of UTF-8, as in Go. */
const asHeader = (text: string): string => Buffer.from(text, "utf8").toString("latin1");

/** Headers that are stripped from a client's request: the aggregated server trusts them to name the user. */
const IDENTITY_HEADER = /^(host|impersonate-.*|x-remote-.*)$/;

export const withoutIdentity = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  Object.fromEntries(Object.entries(withoutToken(headers)).filter(([name]) => !IDENTITY_HEADER.test(name)));
