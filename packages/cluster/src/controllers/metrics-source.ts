/** The source of the pods' CPU and memory usage, such as the kubelet. */
export interface MetricsSource {
  /** The usage of a running pod's containers. Undefined if the pod is not running. */
  usage(pod: { readonly namespace: string; readonly name: string }): Promise<readonly ContainerUsage[] | undefined>;
}

export interface ContainerUsage {
  readonly name: string;
  readonly cpuNanoCores: number;
  readonly memoryBytes: number;
}
