/**
 * The version of etcd whose API this is. Clients use it to decide which features exist, and some parse it as three
 * numbers.
 */
export const API_VERSION = "3.5.21";
export const CLUSTER_VERSION = "3.5.0";
