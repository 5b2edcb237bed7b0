import { isKubeError } from "@coracle/kube";

/** What only a file system answers. A connection fails with other codes. */
const FILE_ERRORS = ["ENOSPC", "EDQUOT", "EFBIG", "EROFS", "EACCES", "EPERM", "EIO", "EMFILE", "ENOTDIR", "EEXIST"];

/** Whether a copy has failed for this machine's disk or this user's rights. The members' data may be intact then. */
export function isLocalFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code = "", cause } = error as NodeJS.ErrnoException;
  return FILE_ERRORS.includes(code) || isLocalFailure(cause) || isKubeError(error, "forbidden");
}
