/**
 * The environment variable that marks the processes of a container, so that they can be found even if they left its
 * process group.
 */
export const CONTAINER_MARK = "CORACLE_CONTAINER_ID";
