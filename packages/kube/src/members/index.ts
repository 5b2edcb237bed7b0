/** What it takes to replace a member's disk: finding the members with the same data, and renewing its claims. */
export { claimsOfPod, deleteClaims } from "./claims.ts";
export { copiesOf, membersLike } from "./copies.ts";
