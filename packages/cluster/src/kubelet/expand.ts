/**
 * Replaces `$(NAME)` by the value of the variable. As in Kubernetes, unknown names stay as they are, and `$$` becomes a
 * single dollar. https://kubernetes.io/docs/tasks/inject-data-application/define-interdependent-environment-variables/
 */
export const expand = (text: string, variables: Readonly<Record<string, string>>): string =>
  text.replace(/\$\$|\$\(([^()]*)\)/g, (whole, name: string | undefined) =>
    name === undefined ? "$" : (own(variables, name) ?? whole),
  );

const own = (variables: Readonly<Record<string, string>>, name: string): string | undefined =>
  Object.hasOwn(variables, name) ? variables[name] : undefined;
