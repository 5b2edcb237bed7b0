/** The environment variable by which a container's processes are found, even if they left its process group. */
export const CONTAINER_MARK = "CORACLE_CONTAINER_ID";
