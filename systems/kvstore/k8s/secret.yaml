# Members recognize each other by this Secret. The first pod fills in a random `secret`. Applying this file again does
# not change it. docs/operate/security.md says how to set or change it.
apiVersion: v1
kind: Secret
metadata:
  name: kvstore-members
  namespace: kvstore
  labels:
    app: kvstore
type: Opaque
