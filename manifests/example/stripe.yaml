# A team with a group for each of the four roles, and a schema for its values.
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: stripe, namespace: config}
spec:
  clusterRef: {name: demo}
  path: /teams/payments/stripe
  owner: payments-team
  roles:
    admin: ["group:payments-leads"]
    publisher: ["group:payments-oncall"]
    editor: ["group:payments-devs"]
    viewer: ["group:all-engineers"]
  schema:
    inline: |
      {
        "type": "object",
        "properties": {
          "api-version": {"type": "string", "pattern": "^\\d{4}-\\d{2}-\\d{2}$"},
          "webhook-secret": {"type": "string", "x-confman-encrypted": true, "x-confman-rotation-days": 90}
        },
        "required": ["api-version"]
      }
