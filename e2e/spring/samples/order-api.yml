server:
  port: 8080
hosts: [x]
optional:
empty: []
greeting: "Grüße 🙂 from ${spring.application.name}"
ratio: 0.25
id: 9007199254740993
enabled: on
routes:
  - id: orders
    predicates: [Path=/orders/**, Method=GET]
cors:
  "[/**]":
    max-age: 30
annotations:
  kubernetes.io/name: orders
---
spring.config.activate.on-profile: default
server.port: 8000
local: true
---
spring.config.activate.on-profile: EU
region: eu
---
spring.config.activate.on-profile: prod
pool:
  maxSize: 50
region: none
