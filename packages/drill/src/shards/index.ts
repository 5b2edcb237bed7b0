/** Re-exported from `@coracle/kube/shards`. */
export {
  askForShards,
  knowsShards,
  laterStatefulSets,
  readShards,
  type ShardsReport,
  type ShardsRule,
  shardOfPod,
  statefulSetOfShard,
} from "@coracle/kube/shards";
