apiVersion: v2
name: program
description: nginx, Traefik or Redis with one mounted file, as any kind of workload.
version: 1.0.0
