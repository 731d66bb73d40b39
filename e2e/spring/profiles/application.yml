# The profiles override each setting in another spelling.
app:
  db:
    port: 1
    user: local
  pool: {max_size: 10, min-size: 1}
  hosts: [a, b, c]
  zones: [a, b]
  routes: [{id: a, uri: one}, {id: b, uri: two}]
  codes: {"[404]": missing}
app.db.host: localhost
app.tags[0]: a
app.tags[1]: b
---
spring.config.activate.on-profile: prod
app:
  db:
    host: db.prod
  pool: {maxSize: 50}
  tags: [x]
  codes: {"[500]": broken}
app.db.user: prod
app.hosts: x,y
app.routes[0].id: x
---
spring:
  config:
    activate:
      on-profile: [eu, uk]
app:
  db:
  pool: {}
  hosts: [eu]
app.zones: []
