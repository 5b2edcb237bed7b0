/** Users and roles in snapshots and backups. */
import { bool, int, many, one } from "../proto/fields.ts";
import { message } from "../proto/message.ts";
import type { Accounts } from "./accounts.ts";
import type { AccountEvents } from "./changes.ts";
import { ROOT, type Role, roleRecord, type User, userRecord } from "./records.ts";

export interface AccountRows {
  /** Whether authentication is on, and the auth revision. Undefined if users and roles were never used. */
  readonly accounts: { readonly isEnabled: boolean; readonly revision: number } | undefined;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

const accountTotals = message("whitewater.AccountTotals", { isEnabled: bool(1), revision: int(2) });

/** The fields that messages use for users and roles. */
export const accountFields = {
  accounts: one(20, () => accountTotals),
  users: many(21, () => userRecord),
  roles: many(22, () => roleRecord),
} as const;

/** Adds the rows. Copies the passwords' hashes, because the decoded ones are views of the snapshot's memory. */
export function loadAccounts(into: Accounts, { accounts, users, roles }: AccountRows): void {
  if (accounts !== undefined) Object.assign(into, accounts);
  for (const user of users) into.users.set(user.name, { ...user, password: Buffer.from(user.password) });
  for (const role of roles) into.roles.set(role.name, role);
  into.invalidatePermissions();
}

/** Whether someone could still administer a store with these users. */
export const hasRootUser = ({ accounts, users }: AccountRows): boolean =>
  accounts?.isEnabled !== true || users.some(({ name, roles }) => name === ROOT && roles.includes(ROOT));

/**
 * Replaces all users and roles with those of a backup. Does nothing if authentication is on here but off in the backup,
 * because the store would then be open to everyone.
 */
export function replaceAccounts(accounts: Accounts, rows: AccountRows, events: AccountEvents): void {
  if (rows.accounts === undefined || (accounts.isEnabled && !rows.accounts.isEnabled)) return;
  const revision = Math.max(accounts.revision, rows.accounts.revision) + 1;
  accounts.users.clear();
  accounts.roles.clear();
  loadAccounts(accounts, { ...rows, accounts: { ...rows.accounts, revision } });
  events.signedOut();
  events.permissionsChanged();
}
