# Entry points for building and testing; CI runs the same ones (.ci/run). `make help-all` lists them.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory --no-builtin-rules

# The target directory is outside the checkout, so that a fresh clone reuses compiled dependencies.
export CARGO_TARGET_DIR ?= $(HOME)/.cache/confman/target
# Only `make generate` updates test snapshots.
export INSTA_UPDATE ?= no
export PATH := $(HOME)/.cargo/bin:$(HOME)/.cache/confman/tools/bin:$(PATH):/usr/local/go/bin

EVERYDAY_GOALS := help-all run demo demo-shell demo-down install-plugin build check lint fix test-core test test-all test-long

# Always the whole workspace: building one crate alone would choose other features and build dependencies twice.
BINARIES := $(CARGO_TARGET_DIR)/debug
STEP := e2e/build/step
override WORKSPACE_VERSION := $(shell sed -n 's/^version = "\(.*\)"$$/\1/p' Cargo.toml)
PREFIX ?= $(HOME)/.local
LOAD := $(CARGO_TARGET_DIR)/release/load
TUNING := $(CARGO_TARGET_DIR)/tuning
BASELINE := $(CARGO_TARGET_DIR)/tuning-baseline/confman-node
CONTROLLERS := $(HOME)/.cache/confman/gitops
# Other projects' controllers do little work in a test, and compile faster without optimisation.
BUILD_CONTROLLER := build -gcflags 'all=-N -l -dwarf=false' -ldflags '-s -w' -o "$(CONTROLLERS)/"
BUILT_CONSUL := $(HOME)/.cache/confman/consul/consul
# The nightly suites start at a new seed on each run, and print it. SEED=N repeats a run.
FIRST_SEED := $(or $(SEED),$(shell echo $$((RANDOM * 32768 + RANDOM))))
NEWEST := $(HOME)/.cache/confman/kube/bin/newest

# `make bench NAME=cost` runs the rule bench/cost, and `make suite` works alike. Any other NAME lists the choices.
CHOICES := $(shell grep -oE '^(suite|bench)/[a-z0-9-]+' Makefile)
selected = $(if $(filter-out $(CHOICES),$(NAME:%=$1/%)),,$(NAME:%=$1/%))
define list_choices
{ echo "Choose one with: make $@ NAME=..."; \
awk -F ':.*## ' 'sub(/^$@\//, "") && NF == 2 { sub(/ \(/, sprintf("\n%20s(", ""), $$2); printf "  %-17s %s\n", $$1, $$2 }' Makefile; \
exit 2; } >&2
endef

##@ Getting started

.PHONY: help
help: ## List the everyday targets
	@awk -F ':.*## ' 'index(" $(EVERYDAY_GOALS) ", " " $$1 " ") { printf "  make %-15s %s\n", $$1, $$2 }' Makefile

.PHONY: help-all
help-all: ## List the targets for development, tests, benchmarks and releases
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", (groups++ ? "\n" : ""), substr($$0, 5) } \
	/^[a-z0-9-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' Makefile

.PHONY: run
run: run-build ## Start a node with sample data, no Kubernetes (DATA_DIR=~/.local/share/confman/dev PORT=8080)
	@exec e2e/build/run "$(BINARIES)"

.PHONY: run-build
run-build:
	@e2e/build/prepare node
	@$(STEP) "build the node" cargo build --workspace --locked --bin confman-node

.PHONY: demo
demo: prepare build ## Run the demo on Kubernetes with real pods, and leave it running (CLUSTER=local|kind|current)
	@$(BINARIES)/demo up

.PHONY: demo-shell
demo-shell: ## Open a shell with kubectl configured for the demo cluster
	@$(BINARIES)/demo shell

.PHONY: demo-down
demo-down: ## Remove everything that `make demo` created
	@case $${CLUSTER:-local} in \
	local) e2e/kube/cluster down --name confman-demo ;; \
	*) $(MAKE) build && $(BINARIES)/demo down ;; \
	esac

.PHONY: install-plugin
install-plugin: build ## Install `kubectl confman` with its completion for this user (PREFIX=~/.local)
	@install -d "$(PREFIX)/bin"
	@install $(BINARIES)/kubectl-confman "$(PREFIX)/bin/kubectl-confman"
	@ln -sf kubectl-confman "$(PREFIX)/bin/kubectl_complete-confman"
	@echo "installed to $(PREFIX)/bin, which must be in PATH; try: kubectl confman status"

##@ Development

.PHONY: prepare
prepare: ## Install missing build and test dependencies (Debian as root), or list them
	@e2e/build/prepare

.PHONY: build
build: ## Build all binaries
	@e2e/build/prepare node
	@$(STEP) "build" cargo build --workspace --locked --bins

.PHONY: check
check: ## Quick check: Rust's formatting, clippy, the unit tests and the core's scenarios
	@e2e/build/prepare node
	@e2e/build/lint rust
	@e2e/suites/test-suites scenarios unit

.PHONY: lint
lint: prepare ## Check formatting and run every linter, as CI does first
	@e2e/build/lint

.PHONY: verify
verify: lint ## Check format, lints, links, dependencies, imports and generated files; writes nothing
	@$(STEP) "repository checks and generated files" e2e/suites/test-suites tidy generated -- --quiet

.PHONY: check-macos
check-macos: ## Type-check the workspace and its tests for macOS on Apple silicon, from Linux or a Mac
	@e2e/build/prepare node
	@$(STEP) "type check for macOS" e2e/build/check-macos

# A step of `make lint`.
.PHONY: actionlint
actionlint:
	@$(STEP) "actionlint" e2e/build/tool actionlint -shellcheck "$$(e2e/build/tool --path shellcheck)"

.PHONY: fix
fix: prepare ## Apply formatting and clippy's suggestions, and regenerate files
	@$(STEP) "lints" cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged --quiet
	@$(STEP) "format" cargo fmt --all
	@$(STEP) "format the console" e2e/build/console format
	@$(MAKE) generate

.PHONY: generate
generate: prepare ## Regenerate the generated files (the suite `generated` checks them)
	@cargo update --workspace --quiet
	@$(STEP) "generated files" env CONFMAN_WRITE_GENERATED=1 INSTA_UPDATE=always e2e/suites/test-suites generated -- --quiet
	@$(STEP) "console" e2e/build/console build

.PHONY: plugin-output
plugin-output: prepare build ## Record the sample output in docs/reference/kubectl-confman.md again
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "plugin output" env CONFMAN_WRITE_GENERATED=1 cargo test --workspace --locked --test plugin -- screens

.PHONY: screenshot-canary
screenshot-canary: prepare build ## Take the README's screenshot of a canary again (real pods; as root)
	@$(STEP) "screenshot of a canary" e2e/build/screenshot-canary

##@ Tests

.PHONY: test-core
test-core: ## Run the tests of the governance rules, without the random histories (FILTER=)
	@e2e/suites/test-suites scenarios -- $(FILTER)

.PHONY: test
test: ## Run the node's unit, core, store and smoke tests; or only SUITES="node plugin" FILTER=audit::
	@$(if $(SUITES)$(FILTER),e2e/suites/test-suites $(SUITES) -- $(FILTER),e2e/suites/test-quick)

.PHONY: test-build
test-build:
	@e2e/suites/test-quick --no-run

.PHONY: test-rest
test-rest: ## Run the other tests of CI
	@e2e/suites/test-rest

.PHONY: test-all
test-all: lint ## Run make lint, make test and make test-rest, as CI does
	@$(MAKE) --jobs 1 --keep-going test test-rest

.PHONY: test-long
test-long: ## Run the tests that CI leaves out (AREAS="rules storage api operator console tooling")
	@e2e/suites/test-long $(AREAS)

.PHONY: e2e
e2e: prepare build ## Run only the end-to-end test on real pods
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "end-to-end test on real pods" cargo test --workspace --locked --test e2e -- story:: --ignored --nocapture

.PHONY: test-tutorial
test-tutorial: prepare build ## Run the commands of the README, the tutorial and the ConfigMap guide on real pods (as root)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "the tutorial on real pods" cargo test --workspace --locked --test e2e -- tutorial:: --ignored --nocapture --test-threads=1

.PHONY: github
github: prepare ## Test approval through pull requests against a stand-in that follows GitHub's API description
	@$(STEP) "a stand-in for GitHub" e2e/suites/github

##@ Nightly suites and benchmarks

.PHONY: nightly
nightly: ## Run the suites of e2e/suites/nightly.txt in turn (SUITES="sim chaos" RESUME=1 TIME_LIMIT=8h)
	@exec e2e/suites/nightly

.PHONY: sim
sim: prepare ## Simulate crashes and network faults (SEEDS=5000 SEED=; TRACE=1 prints events)
	@$(STEP) "simulated clusters, SEED=$(FIRST_SEED)" env SEEDS=$${SEEDS:-5000} SEED=$(FIRST_SEED) $${TRACE:+TRACE=$$TRACE} \
	cargo test --workspace --locked --test sim -- whatever_the_seed --nocapture

.PHONY: chaos
chaos: prepare build ## Kill, pause, partition and power off nodes under load (SECONDS=300 SEED= NODES=3; as root)
	@$(STEP) "chaos" $(BINARIES)/chaos --seconds "$(or $(SECONDS),300)" --nodes "$(or $(NODES),3)" --pairs $(if $(SEED),--seed $(SEED))

.PHONY: upgrades
upgrades: prepare ## Upgrade from earlier releases and to the next cluster version, with rollbacks (RELEASES=)
	@e2e/suites/upgrades

.PHONY: histories
histories: prepare build ## Check rules, a node and the rollout planner on random histories (SEEDS=100 SEED=)
	@$(STEP) "random histories, SEED=$(FIRST_SEED)" env SEED=$(FIRST_SEED) \
	$(foreach kind,INHERITANCE PLAIN READER ROLLOUT TWIN UNSETTLED,CONFMAN_$(kind)_SEEDS=$(or $(SEEDS),100)) CONFMAN_FILE_SEEDS=$(or $(SEEDS),200) \
	cargo test --workspace --locked --no-fail-fast --lib --test node -- histories:: plain_law:: rollout::
	@$(STEP) "rules and audit exports, SEED=$(FIRST_SEED)" env SEED=$(FIRST_SEED) CONFMAN_LIVENESS_SEEDS=$(or $(SEEDS),100) \
	cargo test --workspace --locked --no-fail-fast --test core --test audit

.PHONY: manifest-histories
manifest-histories: prepare build ## Check that Ready means what the manifests say, on random commits (SEEDS=500 SEED=)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "random commits, SEED=$(FIRST_SEED)" env SEED=$(FIRST_SEED) CONFMAN_MANIFEST_SEEDS=$(or $(SEEDS),500) \
	cargo test --workspace --locked --test plugin -- laws::random --nocapture

.PHONY: mutation-tests
mutation-tests: prepare ## Expect tests to catch each bug in e2e/mutations (MUTATION= SEED=; chaos needs root)
	@e2e/suites/mutations run $(MUTATION)

.PHONY: schemathesis
schemathesis: build ## Fuzz the HTTP API from its OpenAPI document (EXAMPLES=25 per operation)
	@$(STEP) "schemathesis" e2e/suites/schemathesis

.PHONY: clients
clients: build ## Test real Consul and Azure clients (CASES="azure spring"; needs Go, npm, pip, Maven)
	@$(STEP) "Consul and Azure clients" e2e/suites/clients

.PHONY: spring
spring: build ## Test the real Spring Cloud Config client (CONFIG=DIR of Spring YAML; needs Maven and a JDK)
	@e2e/suites/spring

.PHONY: format-parsers
format-parsers: prepare ## Read dotenv and properties with real parsers (needs npm, pip, dash, a JDK, kubectl, docker)
	@$(STEP) "dotenv and properties parsers" cargo test --workspace --locked --lib -- --include-ignored write::readers::

.PHONY: rollouts
rollouts: prepare build ## Test rollouts, metric checks and automatic undo on real pods (CASES="quota checks"; as root)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "rollouts on real pods" env CONFMAN_ROLLOUT_CASES="$(CASES)" \
	cargo test --workspace --locked --test e2e -- rollouts:: --ignored --nocapture

.PHONY: deployers
deployers: prepare
	@$(STEP) "Argo CD's controller and repository server" e2e/build/go -C e2e/pods $(BUILD_CONTROLLER) ./argocd
	@$(STEP) "Flux's controllers" e2e/build/go -C e2e/pods/flux $(BUILD_CONTROLLER) tool

.PHONY: gitops
gitops: prepare build deployers ## Test Argo CD, Flux, adoption and Gitea's pull requests on real pods (CASES=Example; as root)
	@$(STEP) "health for Argo CD and Flux" e2e/build/go -C e2e/pods test -gcflags 'all=-N -l -dwarf=false' -count=1 .
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "GitOps sync and approval on real pods" env CONFMAN_GITOPS_PROGRAMS="$(CONTROLLERS)" CONFMAN_GITOPS_CASES="$(CASES)" \
	cargo test --workspace --locked --test e2e -- gitops:: --ignored --nocapture

.PHONY: canaries
canaries: prepare build ## Test canaries for mounted files on real pods (CASES=BadFile/redis; as root)
	@$(STEP) "the controller of Argo Rollouts" e2e/build/go -C e2e/pods/argo-rollouts $(BUILD_CONTROLLER) tool
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "canaries on real pods" env CONFMAN_GITOPS_PROGRAMS="$(CONTROLLERS)" CONFMAN_GITOPS_CASES="$(CASES)" \
	cargo test --workspace --locked --test e2e -- canaries:: --ignored --nocapture

.PHONY: twins
twins: prepare build deployers ## Deploy with and without Confman (CASES=Twins/helm4/port KEEP=1 CONFMAN_BINARIES=DIR; as root)
	@$(STEP) "Flux's helm-controller and its Helm" e2e/build/go -C e2e/pods/flux/helm $(BUILD_CONTROLLER) tool
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "twins on real pods" env CONFMAN_GITOPS_PROGRAMS="$(CONTROLLERS)" CONFMAN_GITOPS_CASES="$(CASES)" CONFMAN_GITOPS_KEEP="$(KEEP)" \
	$(if $(CONFMAN_BINARIES),CONFMAN_RELEASED="$(abspath $(CONFMAN_BINARIES))") \
	cargo test --workspace --locked --test e2e -- twins:: --ignored --nocapture

.PHONY: disasters
disasters: prepare build ## Run the recovery runbooks on real pods (CASES=NoBackup KEEP=1 CONFMAN_BINARIES=DIR; as root)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "disasters on real pods" env CONFMAN_GITOPS_CASES="$(CASES)" CONFMAN_GITOPS_KEEP="$(KEEP)" \
	$(if $(CONFMAN_BINARIES),CONFMAN_RELEASED="$(abspath $(CONFMAN_BINARIES))") \
	cargo test --workspace --locked --test e2e -- disasters:: --ignored --nocapture

.PHONY: newest-kube
newest-kube: prepare build ## Run the API server tests on the newest Kubernetes that k8s-openapi supports (builds it)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build newest
	@$(NEWEST)/kube-apiserver --version
	@$(STEP) "admission, controllers, charts" env KUBEBUILDER_ASSETS="$(NEWEST)" \
	cargo test --workspace --locked --no-fail-fast --test admission --test guards --test controllers --test e2e

.PHONY: suite
suite: $(call selected,suite) ## Run another nightly suite, such as NAME=fuzz; without NAME, list them
	@$(if $^,,$(list_choices))

.PHONY: suite/slow-tests
suite/slow-tests: prepare build ## Run the doc tests, and the tests named long_… that no other suite runs
	@$(STEP) "long tests" cargo test --workspace --locked --no-fail-fast -- --ignored ::long_ --skip object_storage:: --skip write::readers::
	@$(STEP) "doc tests" cargo test --workspace --locked --no-fail-fast --doc

.PHONY: suite/rustdoc
suite/rustdoc: prepare ## Build the Rust documentation, and fail on a broken link in a doc comment
	@$(STEP) "documentation" env RUSTDOCFLAGS="-D warnings" cargo doc --workspace --keep-going --no-deps --document-private-items --locked --quiet

.PHONY: suite/advisories
suite/advisories: ## Check the Rust dependencies for security advisories (downloads the RustSec database)
	@$(STEP) "cargo-deny: advisories" e2e/build/tool cargo-deny --all-features --locked check advisories

.PHONY: suite/lifecycle
suite/lifecycle: prepare build ## Test an upgrade, failover, volume loss and restore from 0.10.0, and a cold start from 0.9.0 and 0.3.0 (RELEASES=; real pods; builds each release once)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@for version in $${RELEASES:-0.10.0 0.9.0 0.3.0}; do released=$$(e2e/suites/released "$$version"); \
	$(STEP) "lifecycle from $$version on real pods" env CONFMAN_RELEASED="$$released" \
	cargo test --workspace --locked --test e2e -- lifecycle:: --ignored --nocapture; done

.PHONY: suite/maintenance
suite/maintenance: prepare build ## Test drains, restarts, admin changes and lost stamp keys on real pods (CASES=Evictions selects; CONFMAN_BINARIES=DIR tests a release; as root)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@$(STEP) "maintenance on real pods" env CONFMAN_GITOPS_CASES="$(CASES)" \
	$(if $(CONFMAN_BINARIES),CONFMAN_RELEASED="$(abspath $(CONFMAN_BINARIES))") \
	cargo test --workspace --locked --test e2e -- maintenance:: --ignored --nocapture

.PHONY: suite/test-install
suite/test-install: prepare build ## Install from archives, Cargo, Helm 3 and Helm 4, and publish a value (METHODS="archives cargo helm3 helm4-wait"; Helm needs root)
	@$(STEP) "packages" env REGISTRY=localhost e2e/release/dist "$(BINARIES)" "$(BINARIES)/dist"
	@$(STEP) "installations" e2e/suites/test-install "$(BINARIES)/dist" $(METHODS)

.PHONY: suite/rehearse-release
suite/rehearse-release: $(if $(CONFMAN_BINARIES),,prepare build) ## Push, sign, verify and install with a registry on loopback (debug build, or CONFMAN_BINARIES=DIR; as root)
	@$(STEP) "release rehearsal" e2e/release/rehearse-release "$(or $(CONFMAN_BINARIES),$(BINARIES))" $(METHODS)

.PHONY: suite/power-cuts
suite/power-cuts: prepare build ## Simulate repeated power loss of one node and of all, and check for data loss (CUTS=100 SEED=, as root)
	@$(STEP) "power cuts" $(BINARIES)/chaos --kinds power-cut-of-all,power-cut-of-leader --rounds "$$((($(or $(CUTS),100) + 1) / 2))" $(if $(SEED),--seed $(SEED))

.PHONY: suite/small-volumes
suite/small-volumes: prepare build ## Test erasure, re-encryption and retention at five fill levels of small volumes (needs user namespaces)
	@$(STEP) "maintenance on small volumes" cargo test --workspace --locked --test node -- sweeps::small_volumes:: --ignored --nocapture

.PHONY: suite/corruption
suite/corruption: prepare ## Corrupt a volume with bit flips and truncated files, and check that it is detected (FLIPS=10000 SEED=)
	@$(STEP) "corrupted volumes, SEED=$(FIRST_SEED)" env FLIPS=$${FLIPS:-10000} SEED=$(FIRST_SEED) \
	cargo test --workspace --locked --test store -- flips:: --nocapture

.PHONY: suite/fuzz
suite/fuzz: prepare ## Fuzz the parsers (SECONDS=60 per target, TARGETS="path body")
	@$(STEP) "fuzz targets" node/fuzz/run "$(or $(SECONDS),60)" $(TARGETS)

.PHONY: suite/model-check
suite/model-check: prepare ## Check a million random workflows, and every ordering of six commands (WORKFLOWS= SEED=; tuning build)
	@$(STEP) "random workflows, checked against their audit export, SEED=$(FIRST_SEED)" env SEED=$(FIRST_SEED) CONFMAN_WORKFLOWS=$${WORKFLOWS:-1000000} \
	cargo test --workspace --locked --profile tuning --test audit -- random_workflows_never_break_audit_rules --nocapture
	@$(STEP) "all orderings of commands, SEED=$(FIRST_SEED)" env SEED=$(FIRST_SEED) CONFMAN_MODEL_DEPTH=6 \
	cargo test --workspace --locked --profile tuning --test core -- model:: --nocapture

.PHONY: suite/azure-backups
suite/azure-backups: prepare ## Back up to, prune and restore from Azurite, with an account key and with workload identity (needs npm)
	@$(STEP) "Azure Blob Storage" cargo test --workspace --locked --test node -- --ignored object_storage::long_

.PHONY: bench
bench: $(call selected,bench) ## Run a benchmark, such as NAME=cost; without NAME, list them
	@$(if $^,,$(list_choices))

.PHONY: bench/load
bench/load: prepare etcd $(if $(CONSUL),,consul) ## Benchmark writes, reads, growth, views and memory, with etcd and Consul for comparison (CONSUL=PATH; 70 minutes, after a release build)
	@$(STEP) "release build" e2e/release/release build load
	@$(LOAD) compare --report docs/reference/benchmarks
	@$(LOAD) growth
	@$(LOAD) change-sets
	@$(LOAD) activity
	@$(LOAD) views
	@$(LOAD) rollouts
	@ulimit -n hard; $(LOAD) pods
	@ulimit -n hard; $(LOAD) consul --consul "$(or $(CONSUL),$(BUILT_CONSUL))"
	@$(LOAD) large-reads
	@if command -v valgrind >/dev/null; then $(LOAD) instructions; else echo "skipped, needs valgrind: load instructions"; fi
	@$(LOAD) memory
	@$(LOAD) memory --nodes 3
	@if [[ $$EUID -eq 0 ]]; then $(LOAD) memory --cgroup-mib 512; else echo "skipped, needs root: load memory --cgroup-mib 512"; fi
	@if [[ $$EUID -eq 0 ]]; then $(LOAD) limits --cgroup-mib 256 && $(LOAD) limits --cgroup-mib 512; else $(LOAD) limits; fi

.PHONY: bench/instructions
bench/instructions: prepare ## Count a node's instructions per write and read with valgrind (KEEP=DIR keeps the profiles; release build)
	@$(STEP) "release build" e2e/release/release build load
	@$(LOAD) instructions $(if $(KEEP),--keep "$(KEEP)")

.PHONY: bench/node
bench/node: prepare ## Benchmark validation, authorization, paging and watches on one node (release build)
	@$(STEP) "release build" e2e/release/release build load
	@$(STEP) "validation and authorization" e2e/release/release bench --quiet --bench goals
	@$(STEP) "stale reads of one node" $(LOAD) reads --nodes 1 --clients 64,256
	@$(STEP) "stale reads of three nodes" $(LOAD) reads --nodes 3 --clients 64,256
	@$(STEP) "pages of 100,000 keys" $(LOAD) pages
	@$(STEP) "10,000 watches" $(LOAD) watches

.PHONY: bench/retention
bench/retention: prepare ## Compare a history of publish requests with a tenth of it, with retention on (REQUESTS=1000000; release build)
	@$(STEP) "release build" e2e/release/release build load
	@$(LOAD) retention --requests $(or $(REQUESTS),1000000)

.PHONY: bench/fanout
bench/fanout: prepare ## Measure one publish to many ConfigMaps, and many new namespaces (COUNT=1000; release build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "release build" e2e/release/release build confman-operator)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@CONFMAN_BINARIES="$(abspath $(or $(CONFMAN_BINARIES),$(CARGO_TARGET_DIR)/release))" COUNT=$(or $(COUNT),1000) \
	cargo test --workspace --locked --quiet --test admission -- --ignored --nocapture bench_fanout

.PHONY: bench/approval
bench/approval: prepare ## Time an approval until a watch has it, against a plain ConfigMap and, as root, its mounted file (ROUNDS=51; release build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "release build" e2e/release/release build confman-operator)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@CONFMAN_BINARIES="$(abspath $(or $(CONFMAN_BINARIES),$(CARGO_TARGET_DIR)/release))" \
	cargo test --workspace --locked --quiet --test admission -- --ignored --nocapture bench_approval
	@if [[ $$EUID -eq 0 ]]; then $(STEP) "a mounted file on real pods" e2e/bench/mounted-file; \
	else echo "skipped, needs root: e2e/bench/mounted-file"; fi

.PHONY: bench/cost
bench/cost: prepare ## Measure idle API calls, pod creation, undo time and memory (SIZES=20,200 IDLE_SECONDS=120; tuning build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "tuning build" cargo build --workspace --profile tuning --locked --bin confman-node --bin confman-operator)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@CONFMAN_BINARIES="$(abspath $(or $(CONFMAN_BINARIES),$(TUNING)))" \
	cargo test --workspace --locked --quiet --test admission -- --ignored --nocapture bench_cost

.PHONY: bench/history
bench/history: prepare ## Measure what finished requests and an outage cost the operator (TEAMS=1000 REQUESTS=50000; tuning build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "tuning build" cargo build --workspace --profile tuning --locked --bin confman-node --bin confman-operator)
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@CONFMAN_BINARIES="$(abspath $(or $(CONFMAN_BINARIES),$(TUNING)))" \
	cargo test --workspace --locked --quiet --test admission -- --ignored --nocapture bench_history

.PHONY: bench/sweep
bench/sweep: prepare ## Compare the CPU time of one team's jobs in a usual and a tenfold company (SIZES=200,2000 ONLY=SUBSTRING,... KEEP=DIR; tuning build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "tuning build" cargo build --workspace --profile tuning --locked --bin confman-node)
	@e2e/bench/sweep.py "$(or $(CONFMAN_BINARIES),$(TUNING))/confman-node" \
	$(if $(SIZES),--sizes "$(SIZES)") $(if $(ONLY),--only "$(ONLY)") $(if $(KEEP),--keep "$(KEEP)")

.PHONY: bench/round-trips
bench/round-trips: $(if $(CONFMAN_BINARIES),,prepare build) ## Count each plugin command's round trips, and find timers that delay manifests (SIZES=20,200 ONLY=SUBSTRING,... KEEP=DIR PLUGIN=FILE; debug build, or CONFMAN_BINARIES=DIR)
	@e2e/bench/trips.py "$(or $(CONFMAN_BINARIES),$(BINARIES))" $(if $(PLUGIN),--plugin "$(PLUGIN)") \
	$(if $(SIZES),--sizes "$(SIZES)") $(if $(ONLY),--only "$(ONLY)") $(if $(KEEP),--keep "$(KEEP)")

.PHONY: bench/validate
bench/validate: prepare ## Time offline validation of 1,000 and 4,000 ConfigSets (release build, or CONFMAN_BINARIES=DIR)
	@$(if $(CONFMAN_BINARIES),,$(STEP) "release build" cargo build --workspace --release --locked --bin kubectl-confman)
	@e2e/bench/validate "$(or $(CONFMAN_BINARIES),$(CARGO_TARGET_DIR)/release)/kubectl-confman"

.PHONY: bench/console
bench/console: prepare ## Measure the console's first load, a namespace of 10,000 keys and a diff of 1,000 (release build)
	@$(STEP) "release build" e2e/release/release build
	@$(STEP) "console" env CONFMAN_BINARIES="$(CARGO_TARGET_DIR)/release" e2e/build/console bench

.PHONY: bench/failover
bench/failover: prepare build ## Measure write downtime after a leader crash and a leadership transfer (TIMES=50 of each, as root)
	@# Separate runs, or the downtime after a kill would also count for the transfer just before it.
	@for kind in kill-leader handover; do \
	$(STEP) "$$kind" $(BINARIES)/chaos --kinds $$kind --rounds "$(or $(TIMES),50)" $(if $(SEED),--seed $(SEED)); done

.PHONY: bench/large-state
bench/large-state: prepare ## Take snapshots of 1 GiB and replace a member that has it, under 1,000 writes a second (MIB=1024 RATE=1000; release build)
	@$(STEP) "release build" e2e/release/release build large-state
	@$(STEP) "large state" $(CARGO_TARGET_DIR)/release/large-state --mib "$(or $(MIB),1024)" --rate "$(or $(RATE),1000)"

.PHONY: bench/many-requests
bench/many-requests: prepare ## Decide many PublishRequests at once; measure time, memory and API calls (REQUESTS="100 1000 10000"; release build)
	@$(STEP) "release build" e2e/release/release build
	@$(STEP) "Kubernetes binaries" e2e/kube/cluster build
	@for count in $(or $(REQUESTS),100 1000 10000); do \
	$(STEP) "$$count requests" env REQUESTS=$$count \
	e2e/release/release test --test controllers -- --ignored --nocapture many_requests_at_once; done

# The systems that `load` compares with.
.PHONY: etcd consul
etcd consul:
	@$(STEP) "$@" e2e/build/go -C e2e/bench/$@ build -ldflags "-s -w" -o "$(HOME)/.cache/confman/$@/$@" tool

.PHONY: tuning-build
tuning-build:
	@e2e/build/prepare node
	@$(STEP) "tuning build" cargo build --workspace --profile tuning --locked --bin confman-node --bin load

.PHONY: tune-baseline
tune-baseline: tuning-build ## Build the node without LTO or PGO, and keep it as the baseline of make tune
	@install -D "$(TUNING)/confman-node" "$(BASELINE)"

.PHONY: tune
tune: ## Compare instruction counts with the baseline (OPERATIONS=write KEEP=DIR; needs valgrind)
	@[[ -x "$(BASELINE)" ]] || { echo "There is no baseline at $(BASELINE): run 'make tune-baseline' without your change." >&2; exit 1; }
	@$(MAKE) tuning-build
	@"$(TUNING)/load" instructions "$(BASELINE)" "$(TUNING)/confman-node" \
	$(if $(OPERATIONS),--operations "$(OPERATIONS)") $(if $(KEEP),--keep "$(KEEP)")

##@ Release

.PHONY: record-replay
record-replay: prepare ## Record this version's answers and writes for the core tests' logs, in e2e/testdata/VERSION
	@captured=$$(mktemp); trap 'rm -f "$$captured"' EXIT; export CONFMAN_CAPTURE_LOGS=$$captured; \
	$(STEP) "the core's tests" cargo test --workspace --locked --quiet --test core; \
	$(STEP) "recording" cargo test --workspace --locked --quiet --test store -- --ignored replay::record::

.PHONY: check-release
check-release:
	@$(STEP) "release checks" e2e/release/check-release

.PHONY: release
release: override OUT = target/release-$(WORKSPACE_VERSION)$(if $(filter 1,$(DRY_RUN)),-dry-run)
release: check-release ## Check, and write images and dist to target/release-VERSION (REGISTRY= DOWNLOAD_URL= DRY_RUN=1)
	@rm -rf "$(OUT)"
	@# In this order, so that the checksums cover the images.
	@$(MAKE) --jobs 1 images dist OUT="$(OUT)" PROFILE="$(or $(PROFILE),release)"
	@$(if $(filter 1,$(DRY_RUN)),echo "This was a dry run: do not publish $(OUT).",echo "To publish $(OUT): docs/development/releasing.md")

.PHONY: release-plugin
release-plugin: ## Write only the plugin and its krew manifest to target/release-VERSION (DOWNLOAD_URL=)
ifeq ($(CONFMAN_BINARIES),)
	@e2e/build/prepare node
	@$(STEP) "release build" cargo build --workspace --release --locked --bin kubectl-confman
endif
	@$(STEP) "packages" e2e/release/dist "$(or $(CONFMAN_BINARIES),$(CARGO_TARGET_DIR)/release)" target/release-$(WORKSPACE_VERSION) krew

.PHONY: publish
publish: ## Push and sign target/platforms/OS-ARCH, and write target/downloads (REGISTRY= SIGNING_KEY=)
	@rm -rf target/downloads
	@$(STEP) "merge the platforms" e2e/release/merge-platforms target/platforms target/downloads
	@$(STEP) "push, sign and verify" e2e/release/publish target/platforms target/downloads

# What `images` and `dist` package: what is in CONFMAN_BINARIES, or else a build with PROFILE.
PACKAGED_PROFILE = $(or $(PROFILE),optimised)
PACKAGED = $(or $(CONFMAN_BINARIES),$(CARGO_TARGET_DIR)/$(PACKAGED_PROFILE))
build_packaged = $(if $(CONFMAN_BINARIES),,e2e/release/build "$(PACKAGED_PROFILE)" $1)

.PHONY: images
images: OUT = target/images
images: ## Write images and SBOMs to target/images without Docker (REGISTRY=localhost TAG= PROFILE=debug|release)
	@$(call build_packaged,confman-operator)
	@$(STEP) "images" e2e/release/images "$(PACKAGED)" "$(OUT)"

.PHONY: dist
dist: OUT = target/dist
dist: ## Write archives, charts and manifests to target/dist (REGISTRY= DOWNLOAD_URL= PROFILE=debug|release)
	@$(call build_packaged,confman-operator kubectl-confman)
	@$(STEP) "packages" e2e/release/dist "$(PACKAGED)" "$(OUT)"

.PHONY: krew
krew: build ## Package the plugin for krew, for this platform
	@e2e/release/dist "$(BINARIES)" "$(BINARIES)/krew" krew

# For .github/workflows.
.PHONY: ci ci-container ci-suites ci-destinations ci-login ci-release
ci:
	@.ci/run
ci-container ci-suites ci-destinations ci-login ci-release:
	@e2e/build/github-actions $(@:ci-%=%)
