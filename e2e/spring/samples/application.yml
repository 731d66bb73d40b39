server:
  port: 0
  shutdown: graceful
hosts: [a, b, c]
pool.max-size: 10
optional: shared
---
spring.config.activate.on-profile: prod
logging.level.com.example: WARN
