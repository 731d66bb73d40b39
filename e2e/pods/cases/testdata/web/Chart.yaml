apiVersion: v2
name: web
description: nginx with a mounted file and variables, and a CronJob that shares the variables.
version: 1.0.0
