# The images of `make images`, for hosts that are not Linux:
#   docker build -f Containerfile --target node -t localhost/confman-node:VERSION .
#   docker build -f Containerfile --target operator -t localhost/confman-operator:VERSION .
# Untested: CI has no container engine.

FROM rust:1.100-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends clang libclang-dev
WORKDIR /source
COPY . .
ENV CARGO_TARGET_DIR=/target
RUN cargo build --workspace --locked --profile optimised --bin confman-node --bin confman-operator
# One root filesystem for each binary, with the same files as e2e/kube/local/image.go writes.
RUN set -eu; for binary in confman-node confman-operator; do \
        rootfs=/rootfs/$binary; \
        mkdir -p $rootfs/etc; \
        strip -o $rootfs/$binary /target/optimised/$binary; \
        cp --parents --dereference /etc/ssl/certs/ca-certificates.crt $(ldd /target/optimised/$binary | grep -o '/[^ ]*') $rootfs; \
        echo 'nobody:x:65532:65532::/:/sbin/nologin' >$rootfs/etc/passwd; \
    done

FROM scratch AS runtime
USER 65532:65532
WORKDIR /
ENV PATH=/

FROM runtime AS operator
COPY --from=build /rootfs/confman-operator /
ENTRYPOINT ["/confman-operator"]

FROM runtime AS node
COPY --from=build /rootfs/confman-node /
ENTRYPOINT ["/confman-node"]
