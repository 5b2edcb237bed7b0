/**
 * Why a member's disk can never join the store that serves.
 *
 * - `other-store`: it has the data of another store, such as the one from before a restore.
 * - `other-member`: it is a copy of the disk of another member that runs.
 * - `other-layout`: it is of a store whose shards have another size, or other StatefulSets.
 * - `other-history`: it has gone on in a history that the others have given up.
 * - `ahead`: it has acknowledged writes that the primary has lost.
 */
export type DiskCode = (typeof DISK_CODES)[number];

const DISK_CODES = ["other-store", "other-member", "other-layout", "other-history", "ahead"] as const;

/** For what a pod has answered. */
export const isDiskCode = (value: unknown): value is DiskCode => DISK_CODES.some((code) => code === value);
