# Values of the charts 0.1.0, and their present names.
values:
  image.pullSecrets: imagePullSecrets
  storageClassName: persistence.storageClass
