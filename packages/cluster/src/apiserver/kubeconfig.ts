export interface KubeconfigOptions {
  readonly url: string;
  readonly caPem: string;
  readonly token: string;
  /** The name of the cluster, the user and the context; default `coracle`. */
  readonly name?: string;
  /** The default namespace of the context. */
  readonly namespace?: string;
}

/** The text of a kubeconfig with one cluster, one user and one context, which is the current one. */
export function kubeconfig({ url, caPem, token, name = "coracle", namespace }: KubeconfigOptions): string {
  // Every JSON string is also a valid YAML string.
  const [server, authority, quotedToken, quotedName] = [url, Buffer.from(caPem).toString("base64"), token, name].map(
    (text) => JSON.stringify(text),
  );
  const namespaceLine = namespace === undefined ? "" : `\n    namespace: ${JSON.stringify(namespace)}`;
  return `apiVersion: v1
kind: Config
clusters:
- name: ${quotedName}
  cluster:
    server: ${server}
    certificate-authority-data: ${authority}
users:
- name: ${quotedName}
  user:
    token: ${quotedToken}
contexts:
- name: ${quotedName}
  context:
    cluster: ${quotedName}
    user: ${quotedName}${namespaceLine}
current-context: ${quotedName}
preferences: {}
`;
}
