/**
 * Compares the checker of permissions with a model that knows no ranges: it checks for each key whether some permission
 * covers it.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { PermissionChecker } from "../../src/accounts/access.ts";
import { Accounts } from "../../src/accounts/accounts.ts";

const letters = ["\0", "a", "b"];
const longer = (words) => words.flatMap((word) => letters.map((letter) => word + letter));
const [one, two] = [letters, longer(letters)];
/** Every gap between ranges begins with one of these keys: it is at most one letter longer than the ranges' ends. */
const keys = [...one, ...two, ...longer(two)];
const end = fc.constantFrom("", "\0", ...one, ...two);
const range = fc.record({ key: fc.constantFrom(...one, ...two), rangeEnd: end });
const permission = fc
  .record({ range, permType: fc.nat(2) })
  .map((each) => ({ ...each.range, permType: each.permType }));

const has = ({ key, rangeEnd }, each) => {
  if (rangeEnd === "") return each === key;
  return each >= key && (rangeEnd === "\0" || each < rangeEnd);
};

function isAllowed(run) {
  try {
    run();
    return true;
  } catch (error) {
    expect(error.refusal).toBe("permission-denied");
    return false;
  }
}

it("a range is allowed exactly if every key in it is covered by some permission", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(permission, { maxLength: 4 }), { maxLength: 3 }), range, (roles, asked) => {
      const accounts = new Accounts();
      accounts.isEnabled = true;
      for (const [at, keyPermission] of roles.entries()) accounts.roles.set(`${at}`, { name: `${at}`, keyPermission });
      const names = [...accounts.roles.keys()];
      accounts.users.set("u", { name: "u", password: new Uint8Array(), roles: names, options: undefined });
      const access = new PermissionChecker(accounts, { user: "u", revision: accounts.revision });
      const wanted = keys.filter((key) => has(asked, key));
      // For a range that contains none of these keys, etcd checks the first key that it could contain.
      if (wanted.length === 0) wanted.push(asked.key);
      const given = (types) =>
        wanted.every((key) => roles.flat().some((each) => types.includes(each.permType) && has(each, key)));
      expect([
        isAllowed(() => access.read(asked.key, asked.rangeEnd)),
        isAllowed(() => access.write(asked.key, asked.rangeEnd)),
      ]).toEqual([given([0, 2]), given([1, 2])]);
    }),
    { numRuns: 5000 },
  );
});
