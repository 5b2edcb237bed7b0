/** The parameters that several kinds of faults share, and the values to choose from. */
import { integer, number, text, texts } from "./parameter.ts";

export const apiVerbs: readonly string[] = [
  "get",
  "list",
  "watch",
  "create",
  "update",
  "patch",
  "delete",
  "deletecollection",
];

/** The parameters of all faults that affect pods. */
export const podParameters = {
  namespace: text('the namespace of the pods (default "default")'),
  pods: texts("names of pods"),
  selector: text("a label selector instead of names; pods that come later are hit too, where the effect lasts"),
};

export const budgetParameters = {
  count: integer("strike this often at most (default: always)", { min: 1, max: 1_000_000 }),
  probability: number("strike with this probability (default 1)", { min: 0, max: 1 }),
  seed: integer("makes `probability` strike the same calls again (default 1)", { min: 0, max: 0xffff_ffff }),
};

/** The parameters of all faults that affect clients of the API. Without them, all clients are affected. */
export const clientParameters = {
  ...podParameters,
  user: text("a user name, such as kubernetes-admin"),
  serviceAccount: text("a service account: its name in `namespace`, or namespace/name"),
  userAgent: text("how the client's User-Agent begins"),
  verbs: texts(`only these verbs: ${apiVerbs.join(", ")}`),
  resources: texts("only these resources, by plural, such as leases"),
  ...budgetParameters,
};

export const errorCodes = [409, 410, 429, 500, 503, 504] as const;

/** The parameters of all DNS faults. Without them, all clients and all names are affected. */
export const dnsParameters = {
  ...podParameters,
  names: texts("only these names: the whole name, its first labels (web.demo) or a domain that it lies in"),
};

export const diskCodes = ["EIO", "ENOSPC", "EROFS"] as const;

export const dnsCodes = ["SERVFAIL", "NXDOMAIN", "REFUSED"] as const;
