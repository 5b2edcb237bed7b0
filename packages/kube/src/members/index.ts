/** What it takes to replace a member's disk: finding and asking the members with the same data, and renewing its claims. */
export { askPod } from "./ask.ts";
export { claimsOfPod, deleteClaims } from "./claims.ts";
export { copiesOf, hasReadyCopy, membersLike } from "./copies.ts";
