# Each kind of empty value, in the places where it means something to Traefik.
http:
  routers:
    secure: &router
      entryPoints: [web]
      rule: Host(`secure.example`)
      service: ping@internal
      tls: {}
    plain: {<<: *router, rule: Host(`plain.example`), tls: null, middlewares: [], priority: null}
    hollow: {<<: *router, rule: Host(`hollow.example`), tls: {certResolver: null}}
    strict: {<<: *router, rule: Host(`strict.example`), tls: {options: modern, domains: []}}
    packed: {<<: *router, rule: Host(`packed.example`), tls: null, middlewares: [mark, gzip], priority: 7}
    named: {<<: *router, rule: Host(`named.example`), tls: {domains: [{main: named.example, sans: [a.example, b.example]}]}}
  middlewares:
    gzip:
      compress: {}
    mark:
      headers:
        frameDeny: true
        allowedHosts: []
        customResponseHeaders: {X-Mark: "a, b", X-Removed: "", X-Unset: null}
  services:
    app:
      loadBalancer:
        passHostHeader: false
        healthCheck:
        sticky:
          cookie: {}
        servers: []
tcp:
  routers:
    database: {entryPoints: [web], rule: HostSNI(`db.example`), service: database, tls: {}}
  services:
    database:
      loadBalancer:
        servers: []
udp:
tls:
  options:
    modern: {minVersion: VersionTLS13, cipherSuites: []}
