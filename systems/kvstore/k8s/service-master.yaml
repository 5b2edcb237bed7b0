apiVersion: v1
kind: Service
metadata:
  name: kvstore-master
  namespace: kvstore
  labels:
    app: kvstore
  # Without a password, only private networks should reach the store. So these annotations ask clouds for an internal
  # load balancer. The guide "Installing on a real cluster" says how to open it.
  annotations:
    networking.gke.io/load-balancer-type: "Internal"
    service.beta.kubernetes.io/aws-load-balancer-scheme: "internal"
    service.beta.kubernetes.io/aws-load-balancer-internal: "true"
    service.beta.kubernetes.io/azure-load-balancer-internal: "true"
    service.beta.kubernetes.io/alibaba-cloud-loadbalancer-address-type: "intranet"
    service.beta.kubernetes.io/do-loadbalancer-network: "INTERNAL"
    service.beta.kubernetes.io/oci-load-balancer-internal: "true"
    service.beta.kubernetes.io/openstack-internal-load-balancer: "true"
    service.kubernetes.io/ibm-load-balancer-cloud-provider-ip-type: "private"
    load-balancer.hetzner.cloud/disable-public-network: "true"
spec:
  type: LoadBalancer
  # Without a password, the server refuses public addresses. `Cluster` would hide them behind a node's address.
  externalTrafficPolicy: Local
  # These ranges apply to the load balancer, but not to its node port.
  loadBalancerSourceRanges: ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"]
  # The role label already selects the primary. Waiting for readiness would only add a pause. After a long outage of the
  # API all pods count as not ready for a while, and new connections would be refused.
  publishNotReadyAddresses: true
  # The primary sets this label on its own pod. With shards, every primary that has slots does.
  selector:
    app: kvstore
    role: master
  ports:
    - name: client
      port: 5555
      targetPort: client
