/** The drill's module for the service as a counter. */
export { add, count as read, isLeader } from "./client.ts";
