/** The cookie file's name. It is in the folder of the node's databases. */
export const COOKIE_NAME = ".cookie";
