# What holds for every team: cleo asks, dan approves, and the teams below inherit values and roles.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata:
  name: teams
  namespace: confman-demo
spec:
  clusterRef:
    name: demo
  path: /teams
  displayName: All teams
  owner: platform@example.com
  roles:
    viewer: ["key:reader"]
    editor: ["user:cleo"]
    publisher: ["user:dan"]
---
# Another team, where ada and bob have changed places: bob asks, ada approves.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata:
  name: shop
  namespace: confman-demo
spec:
  clusterRef:
    name: demo
  path: /teams/shop
  displayName: Shop
  owner: shop@example.com
  roles:
    editor: ["user:bob"]
    publisher: ["user:ada"]
