/** What commands need to know of a sharded system, without loading the drills. */
export { askForShards, knowsShards, readShards, type ShardsReport, type ShardsRule, shardOfPod } from "./report.ts";
export { laterStatefulSets, statefulSetOfShard } from "./statefulsets.ts";
