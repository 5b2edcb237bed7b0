/** What the error replies mean that programs act on. An error reply begins with its code. */

/** These have no code of their own, and released clients know them by these words. So the words must not change. */
export const WRITE_ENDED = "ERR the write was ended";
export const OLDER_VERSION = "ERR older version";
export const IMPORT_UNDER_WAY = "LOADING kvstore is importing";
export const UPLOAD_INTERRUPTED = "GONE this upload was interrupted";
export const FREEZE_ENDED = "GONE the safety copy may lack writes";
export const TOO_LARGE_FOR_LOG = "ERR the command is too large";
export const OVER_LIMIT = "ERR the command needs more than";
export const TOO_MANY_MEMBERS = "ERR this would touch more than";

/**
 * - `transient`: the member's state usually passes, so the command may be sent again.
 * - `of-member`: the member would have refused any write, so an import does not blame the command.
 * - `importing`: it lasts until somebody ends the migration.
 * - `resumable`: a restore can go on, but not by repeating this command.
 * - `too-large`: the same work would succeed in parts.
 */
export type ReplyTrait = "transient" | "of-member" | "importing" | "resumable" | "too-large";

const TRAITS: Readonly<Record<string, readonly ReplyTrait[]>> = {
  MOVED: ["transient", "of-member"],
  CLUSTERDOWN: ["transient", "of-member"],
  NOREPLICAS: ["transient", "of-member"],
  TRYAGAIN: ["transient", "of-member"],
  [WRITE_ENDED]: ["transient", "of-member"],
  MASTERDOWN: ["transient"],
  LOADING: ["transient"],
  READONLY: ["transient"],
  UNCERTAIN: ["transient"],
  BUSY: ["transient"],
  CLOSED: ["of-member"],
  MISCONF: ["of-member"],
  NOIMPORT: ["of-member"],
  [OLDER_VERSION]: ["of-member"],
  [IMPORT_UNDER_WAY]: ["importing"],
  [UPLOAD_INTERRUPTED]: ["resumable"],
  [FREEZE_ENDED]: ["resumable"],
  [TOO_LARGE_FOR_LOG]: ["too-large"],
  [OVER_LIMIT]: ["too-large"],
  [TOO_MANY_MEMBERS]: ["too-large"],
};

/** A code counts only as a whole word: BUSYKEY is not BUSY. */
export const replyIs = (trait: ReplyTrait, { message }: { readonly message: string }): boolean =>
  Object.entries(TRAITS).some(
    ([code, traits]) => traits.includes(trait) && message.startsWith(code) && !/\w/.test(message.charAt(code.length)),
  );
