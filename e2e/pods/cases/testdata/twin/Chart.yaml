apiVersion: v2
name: twin
description: nginx or Traefik behind a Service, with a file that must fit the pod's port and image.
version: 1.0.0
