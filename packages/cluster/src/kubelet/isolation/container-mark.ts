/**
 * The environment variable that marks the processes of a container, so that they can be found even if they left its
 * process group.
 */
export const containerMark = "CORACLE_CONTAINER_ID";
